import TandemBroker
import TandemConsumers
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// Erasure of the groups, reasons and settings in the consumer state.
extension CompactionTests {
    /// Sends two jobs of the group "secret" to an ordered consumer, and leases the first.
    private func leaseFirstOfTwoJobs(expires: Expiry? = nil) throws -> (ids: [UInt64], leases: [Lease]) {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        var settings = ConsumerSettings(recipient: "q")
        settings.ordered = true
        settings.lease = .seconds(3600)
        try perform(.consumer("q", .put(settings)))
        var draft = Draft(sender: "s", recipient: "q", content: "job", expires: expires)
        draft.group = "secret"
        let payloads = Command.unstampedPayloads(of: [draft, draft])
        replica.turn(.write(ClientWrite(MessageProposal(payloads, copies: 1), holdUntil: replica.now) { _ in }))
        try run(for: 2)
        guard case .leased(let leased)? = try perform(.consumer("q", .lease(max: 1))) else { return ([], []) }
        XCTAssertEqual(try filesWithSecret().contains("state"), true)
        return (try stored().map(\.id), leased.map(\.lease))
    }

    /// The current state counts as a file, because checkpoints and backups copy it.
    private func filesWithSecret() throws -> [String] {
        let paths = try replica.disk.list("log").map { "log/" + $0 } + ["base", "checkpoint"]
        let files = paths.map { ($0, replica.disk.bytes(of: $0) ?? []) }
        let all = files + [("state", replica.core.applier.consumers.encoded)]
        return all.filter { String(decoding: $0.1, as: UTF8.self).contains("secret") }.map { $0.0 }
    }

    private func assertErased(within seconds: Int = 60, line: UInt = #line) throws {
        try run(for: seconds)
        XCTAssertEqual(try filesWithSecret(), [], line: line)
        try run(for: 60, step: 10)
        let last = broker.appliedIndex
        try run(for: 120, step: 10)
        XCTAssertEqual(broker.appliedIndex, last, "erasures keep following each other", line: line)
    }

    func testErasureRemovesTheGroupOfDeletedJobsWithoutAWorker() throws {
        for id in try leaseFirstOfTwoJobs().ids { try perform(.deleteMessage(id)) }
        try assertErased()
    }

    func testErasureRemovesTheGroupAndReasonOfExpiredJobsThatAreLeasedOrUnread() throws {
        let leases = try leaseFirstOfTwoJobs(expires: .after(.seconds(10))).leases
        try perform(.consumer("q", .nack(leases, delay: .zero, reason: "secret reason", detail: "secret detail")))
        try perform(.consumer("q", .lease(max: 1, worker: "secret host")))
        try assertErased(within: 68)
    }

    func testErasureKeepsTheCursorOfAGroupThatStillHasAJob() throws {
        let (ids, _) = try leaseFirstOfTwoJobs()
        try perform(.deleteMessage(ids[0]))
        try run(for: 60)
        guard case .leased(let leased)? = try perform(.consumer("q", .lease(max: 9))) else { return XCTFail("refused") }
        XCTAssertEqual(leased.map(\.lease.id), [ids[1]])
    }

    func testErasureRemovesReplacedLabels() throws {
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000)))
        var settings = ConsumerSettings(recipient: "q")
        for owner in ["secret", "public"] {
            settings.labels = ["owner": owner]
            try perform(.consumer("q", .put(settings)))
        }
        try assertErased()
    }
}
