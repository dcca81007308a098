import TandemBroker
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

extension CompactionTests {
    func testErasureLeavesNoCopyOfADeletedMessageInTheLog() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try send(20, to: "audit")
        guard case .committed(let ids, _, _) = try send(to: "secret name") else { return XCTFail("refused") }
        try run(for: 60)
        XCTAssertEqual(broker.compaction.erasureIndex, 0, "nothing was removed yet")
        try perform(.deleteMessage(ids.lowerBound))
        try run(for: 40)
        for name in try replica.disk.list("log") {
            let text = String(decoding: replica.disk.bytes(of: "log/" + name) ?? [], as: UTF8.self)
            XCTAssertFalse(text.contains("secret name"), name)
        }
        XCTAssertEqual(try stored().count, 20)
        let last = broker.appliedIndex
        try run(for: 120, step: 10)
        XCTAssertEqual(broker.appliedIndex, last)
    }

    /// The node does not trust a clock that keeps jumping.
    private func runWithJumpingClock(for seconds: Int) throws {
        for _ in 0..<seconds {
            replica.wallOffset += 3_600_000_000
            try run(for: 1, step: 1)
            XCTAssertNil(replica.core.clock.retentionTime)
        }
    }

    func testErasureWaitsForATrustedClockInsteadOfRepeating() throws {
        try send(to: "chat")
        try run(for: 20)
        try send(60, to: "audit")
        try run(for: 2)
        try runWithJumpingClock(for: 1)
        try setRule("chat") { $0.limits.maxAge = 10_000 }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 6000)))
        try runWithJumpingClock(for: 10)
        let erasure = broker.compaction.erasureIndex
        XCTAssertGreaterThan(erasure, 0)
        try runWithJumpingClock(for: 30)
        XCTAssertEqual(broker.compaction.erasureIndex, erasure)
        XCTAssertEqual(try stored("chat").count, 1)

        try perform(.deleteMessage(stored("audit")[30].id))
        try runWithJumpingClock(for: 10)
        XCTAssertEqual(try stored("audit").count, 59, "a deletion needs no clock")

        try run(for: 60)
        XCTAssertEqual(try stored("chat").count, 0)
    }

    func testPendingErasureOutlastsAShortTimeWithoutATrustedClock() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try send(200, to: "audit")
        let draft = Draft(sender: "alice", recipient: "chat", content: "", expires: .after(.seconds(85)))
        let payloads = Command.unstampedPayloads(of: [draft])
        replica.turn(.write(.init(MessageProposal(payloads, copies: 1), holdUntil: replica.now) { _ in }))
        try run(for: 100, step: 1)
        XCTAssertGreaterThan(broker.compaction.erasureIndex, 0)
        XCTAssertEqual(try stored("chat").count, 1, "the first erasure was within the grace period")

        try runWithJumpingClock(for: 1)
        try createQueue("other", keep: false)
        try runWithJumpingClock(for: 2)
        try run(for: 20, step: 1)
        XCTAssertEqual(try stored("chat").count, 0)
    }

    func testErasureBeginsAlthoughARuleChangesDuringEveryStepOfTheCleaner() throws {
        try skipUnlessExhaustive()
        try start { $0.readBytes = 4000 }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try send(60, to: "audit")
        try perform(.deleteMessage(stored()[30].id))
        var rule = RetentionRule(name: "other", recipient: "other", isPrefix: false)
        for limit in 1...UInt64(60) {
            rule.limits.maxMessages = limit
            try change(.setRule(rule), settles: false)
            replica.turn(after: .milliseconds(300))
            for _ in replica.shell.work.indices {
                replica.turn(.diskWork(replica.shell.work.removeFirst().run(in: replica.directory) {}))
            }
        }
        XCTAssertGreaterThan(broker.compaction.erasureIndex, 0)
    }

    func testCutoffOutlastsOnlyChangesOfOtherRules() throws {
        try setRule("chat") { $0.limits.maxMessages = 5 }
        var cutoffs = Cutoffs(settings: RetentionSettings(broker))
        cutoffs[.rule("chat")] = 7
        cutoffs[.policy] = 3
        try setRule("other")
        XCTAssertEqual(cutoffs.valid(under: RetentionSettings(broker))[.rule("chat")], 7)
        XCTAssertEqual(cutoffs.valid(under: RetentionSettings(broker))[.policy], 0)
        try setRule("chat") { $0.limits.maxMessages = 50 }
        XCTAssertEqual(cutoffs.valid(under: RetentionSettings(broker))[.rule("chat")], 0)
    }

    func testErasureRemovesASingleMessageBeyondALargeLimit() throws {
        try skipUnlessExhaustive()
        try start(segmentBytes: 1 << 20) { $0.blockBytes = 16 << 10 }
        try send(1101, to: "chat")
        try send(1101, to: "news")
        let all = try stored().map(\.id)
        try setRule("chat") { $0.limits.maxMessages = 1100 }
        try change(.policy(RetentionPolicy(maxMessages: 1100), RetentionOptions(eraseWithin: 60_000)))
        try run(for: 40, step: 10)
        XCTAssertEqual(Set(all).subtracting(try stored().map(\.id)), [all[0], all[1101]])
    }

    func testErasureKeepsUnhandledJobsAmongTheHandledOnesBeyondALimit() throws {
        try createQueue("jobs")
        try send(10, to: "jobs")
        let leases = try lease(10, from: "jobs")
        try perform(.consumer("jobs", .ack(Array(leases[3...]))))
        try setRule("jobs") { $0.limits.maxMessages = 2 }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        try run(for: 24)
        XCTAssertEqual(try stored("jobs").map(\.id), (leases.prefix(3) + leases.suffix(2)).map(\.id))
    }

    func testFrequentDeletionsShareOneErasurePerThirdOfTheErasureDeadline() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 900_000)))
        try send(40, to: "audit")
        var erasures: Set<UInt64> = []
        for message in try stored().prefix(11) {
            try perform(.deleteMessage(message.id))
            try run(for: 30, step: 10)
            erasures.insert(broker.compaction.erasureIndex)
        }
        XCTAssertEqual(erasures.count, 2)
    }
}
