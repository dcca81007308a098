import TandemBroker
import TandemConsumers
import TandemRaft
import XCTest

@testable import TandemReplica

/// Leases that share the append of their message.
final class EarlyLeaseTests: LaneTestCase {
    private func wait(on queue: ConsumerFixture, max: Int = 10) throws -> Told<ConsumerOutcome> {
        let told = queue.start(.lease(max: max, wait: .seconds(20)))
        try queue.settle()
        return told
    }

    /// Runs one turn with a write, without completing it. Returns whether a record shares its append.
    private func propose(_ drafts: [Draft], key: IdempotencyKey? = nil, to queue: ConsumerFixture) -> Bool {
        let payloads = Command.unstampedPayloads(of: drafts, key: key)
        let write = ClientWrite(MessageProposal(payloads, key: key, copies: 1), holdUntil: queue.replica.now) { _ in }
        let earlier = queue.replica.shell.written.count
        queue.replica.turn(.write(write))
        return queue.replica.shell.written.dropFirst(earlier).first?.entries.last?.kind == .record
    }

    private func jobs(_ told: Told<ConsumerOutcome>) -> String? {
        told.leased?.map(\.message.content).joined(separator: " ")
    }

    func testWorkerGetsItsJobWithTheCommitOfTheMessageAndOnlyOnce() throws {
        let queue = try ConsumerFixture {
            $0.keep = true
            $0.removeHandled = .seconds(86_400)
        }
        for job in ["-1", "a1", "a2!", "-2"] {
            let worker = try wait(on: queue)
            XCTAssertTrue(propose(drafts(job), to: queue), job)
            XCTAssertEqual(worker.all.count, 0)
            try queue.replica.write(1)
            XCTAssertEqual(worker.leased?.map(\.message), try queue.messages(to: "q").suffix(1))
        }
        XCTAssertEqual(try lease(from: queue), "")
        XCTAssertNil(queue.replica.core.consumers.brokenInvariant)
    }

    func testWorkersShareUncommittedMessagesInOrderAndTheRestStaysUnread() throws {
        let queue = try ConsumerFixture()
        let workers = try [2, 2, 1].map { try wait(on: queue, max: $0) }
        XCTAssertTrue(propose(drafts("a1"), to: queue))
        XCTAssertTrue(propose(drafts("a2 a3 a4 a5"), to: queue))
        try queue.settle()
        XCTAssertEqual(workers.map(jobs), ["a1", "a2 a3", "a4"])
        XCTAssertEqual(try lease(from: queue), "a5")
    }

    func testMessageThatWasProposedBeforeTheWorkerCameGoesFirst() throws {
        let queue = try ConsumerFixture()
        XCTAssertEqual(try lease(from: queue), "")
        XCTAssertFalse(propose(drafts("-1"), to: queue))
        let worker = queue.start(.lease(max: 1, wait: .seconds(20)))
        XCTAssertTrue(propose(drafts("-2"), to: queue))
        try queue.settle()
        XCTAssertEqual(jobs(worker), "-1")
        XCTAssertEqual(try lease(from: queue), "-2")
    }

    func testPriorityWithinABatchHolds() throws {
        let queue = try ConsumerFixture()
        let worker = try wait(on: queue, max: 1)
        try send("-1 -2!", to: queue)
        XCTAssertEqual(jobs(worker), "-2!")
    }

    func testSettingsHold() throws {
        let cases: [(expected: String?, configure: (inout ConsumerSettings) -> Void)] = [
            (nil, { $0.paused = true }),
            (nil, { $0.delay = .seconds(5) }),
            ("a3", { $0.collapse = true }),
            ("a1", { $0.ordered = true }),
            ("a1 a2", { $0.maxLeased = 2 }),
            ("a1 a2", { $0.maxLeasedPerGroup = 2 }),
            ("a1", { $0.rate = LeaseRate(1, per: .seconds(60)) }),
            ("a1", { $0.ratePerGroup = LeaseRate(1, per: .seconds(60)) }),
        ]
        for (number, (expected, configure)) in cases.enumerated() {
            let queue = try ConsumerFixture(configure)
            let workers = try [wait(on: queue), wait(on: queue)]
            try send("a1 a2 a3", to: queue)
            XCTAssertEqual(workers.map(jobs), [expected, nil], "case \(number)")
        }
    }

    func testBlockedJobIsNotSkipped() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try send("-1 -2", to: queue)
        XCTAssertEqual(try lease(from: queue), "-1")
        let worker = try wait(on: queue)
        try send("a1", to: queue)
        XCTAssertEqual(jobs(worker), "a1")
        try queue.run(.ack(held("-1")))
        XCTAssertEqual(try lease(from: queue), "-2")
    }

    func testRetryThatIsBeingReadGoesFirst() throws {
        let queue = try ConsumerFixture()
        try send("-1", to: queue)
        try queue.run(.release(queue.lease()))
        let worker = queue.start(.lease(max: 1, wait: .seconds(20)))
        try send("-2", to: queue)
        XCTAssertEqual(jobs(worker), "-1")
    }

    func testDuplicateAndExpiredMessagesAreNotLeased() throws {
        let queue = try ConsumerFixture()
        let workers = try [wait(on: queue), wait(on: queue)]
        XCTAssertTrue(propose(drafts("-1"), key: IdempotencyKey("k"), to: queue))
        XCTAssertFalse(propose(drafts("-1"), key: IdempotencyKey("k"), to: queue))
        try queue.send(1, expires: .at(Timestamp(millisecondsSinceEpoch: 1)))
        XCTAssertEqual(workers.map(jobs), ["-1", nil])
    }

    func testMessageThatExpiresBeforeItsCommitIsNotLeased() throws {
        let queue = try ConsumerFixture()
        let worker = try wait(on: queue)
        let draft = Draft(sender: "s", recipient: "q", content: "job", expires: .after(.milliseconds(200)))
        XCTAssertFalse(propose([draft], to: queue))
        try queue.stall(for: .milliseconds(400))
        XCTAssertNil(jobs(worker))
    }

    func testLeaseThatEndsBeforeItsCommitIsRetried() throws {
        let queue = try ConsumerFixture()
        let first = try wait(on: queue)
        let firstCall = queue.lastCall
        let second = try wait(on: queue)
        XCTAssertTrue(propose(drafts("-1"), to: queue))
        queue.replica.turn(.consumers(.cancelLease(firstCall)))
        for _ in 0..<3 { queue.replica.turn(after: .milliseconds(30)) }
        XCTAssertFalse(try queue.completeRead(), "a read would miss the message, and close its job")
        try queue.settle()
        XCTAssertEqual([first, second].map(jobs), ["", "-1"])
    }

    func testSeekToTheLatestMessageDoesNotRepeatAJob() throws {
        let queue = try ConsumerFixture()
        let worker = try wait(on: queue)
        XCTAssertTrue(propose(drafts("-1"), to: queue))
        try queue.run(.seek(.latest))
        XCTAssertEqual(jobs(worker), "-1")
        XCTAssertEqual(try lease(from: queue), "")
    }

    func testUncommittedRevocationIsAppliedFirst() throws {
        let queue = try ConsumerFixture()
        _ = try wait(on: queue)
        queue.replica.turn(.revoke(Revocation(issuer: "shop", subject: "eve", through: 100)) { _ in })
        XCTAssertFalse(propose(drafts("-1"), to: queue))
    }

    func testUncommittedCutoverHolds() throws {
        let queue = try ConsumerFixture()
        let workers = try [wait(on: queue), wait(on: queue)]
        XCTAssertTrue(propose(drafts("-1"), to: queue))
        queue.replica.turn(queue.call(.setup(SetupTransaction([.drain("q")])), Told()))
        try send("-2", to: queue)
        XCTAssertEqual(workers.map(jobs), ["-1", nil])
    }
}
