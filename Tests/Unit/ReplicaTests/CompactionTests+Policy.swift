import TandemBroker
import TandemRaft
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The cluster's policy.
extension CompactionTests {
    /// A carry is larger than these messages, so each removal could make the log exceed its limit again.
    func testIdleLogAtItsSizeLimitStopsShrinking() throws {
        let payloads = Command.unstampedPayloads(of: [Draft(sender: "a", recipient: "b", content: "")])
        for _ in 0..<400 {
            replica.turn(.write(.init(MessageProposal(payloads, copies: 1), holdUntil: .zero) { _ in }))
        }
        try change(.policy(RetentionPolicy(maxBytes: 10_000)))
        try run(for: 6)
        XCTAssertTrue((9500...10_000).contains(replica.directory.log.uncutBytes(of: broker)))
        let last = broker.appliedIndex
        try run(for: 60)
        XCTAssertEqual(broker.appliedIndex, last)
    }

    func testMessagesThatAnEarlierReleaseRemovedStayAGapAfterTheFirstCarry() throws {
        try change(.policy(RetentionPolicy(maxMessages: 100)))
        try setRule("audit")
        try send(5, to: "audit")
        let ids = try stored().map(\.id)
        replica.core.retention.propose(.forget(through: ids[1]), for: ReplicaContext.ownTicket)
        try send(5, to: "chat")
        try change(.policy(RetentionPolicy(maxMessages: 1)))
        try run(for: 10)
        XCTAssertTrue(LogContents(broker).isCompacted)
        XCTAssertEqual(try stored("audit").map(\.id), Array(ids[2...]))
        XCTAssertEqual(LogContents(broker).lastRemoved(for: "audit"), ids[1])
    }

    /// `retain` is how version 0.2.0 has stored the policy.
    func testUnhandledJobRetainsAllLaterMessagesAfterUpgradeUntilTheOperatorOptsIn() throws {
        try createQueue("jobs")
        try send(to: "jobs")
        let policy = RetentionPolicy(maxMessages: 5)
        replica.core.retention.propose(.retain(policy), for: ReplicaContext.ownTicket)
        try send(30, to: "chat")
        try change(.policy(policy))
        try run(for: 24)
        XCTAssertEqual(try stored().count, 31)
        try change(.policy(policy, RetentionOptions(keepsPerMessage: true)))
        try run(for: 2)
        XCTAssertEqual(try stored().map(\.recipient), ["jobs"] + Array(repeating: "chat", count: 5))
    }
}
