import TandemBroker
import TandemRaft
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemConsumers
@testable import TandemReplica
@testable import TandemRetention

extension ConsumerFixture {
    fileprivate var applied: ConsumerSnapshot { replica.core.consumers.snapshot }

    fileprivate func job(_ id: UInt64) -> OpenMessage? { applied.openMessage(id, of: "q") }

    func outcomes(_ ids: [UInt64]) throws -> [JobOutcome] {
        let state = applied.state
        XCTAssertEqual(try ConsumerState(decoding: state.encoded[...]), state)
        XCTAssertLessThanOrEqual(state.encoded.count, state.encodedSize)
        let stored = try messages(to: nil)
        return ids.map { id in applied.outcome(of: id, live: stored.first { $0.id == id }, in: "q") }
    }

    fileprivate func assertEnded(_ leases: [Lease], line: UInt = #line) throws {
        for operation: ConsumerOperation in [.extend(leases), .release(leases), .nack(leases), .ack(leases)] {
            XCTAssertEqual(try run(operation), .failure(.leaseLost(leases)), "\(operation)", line: line)
        }
    }
}

/// Timeouts, cancellations and outcomes.
final class RunningJobTests: XCTestCase {
    func testTimeoutEndsAnAttemptWithOrWithoutExtensions() throws {
        let queue = try ConsumerFixture { $0.timeout = .seconds(5) }
        let ids = try queue.send(2)
        let leases = try queue.lease()
        try queue.settle(after: .seconds(4))
        XCTAssertNoThrow(try queue.run(.extend([leases[0]])).get())
        try queue.settle(after: .seconds(1))
        XCTAssertEqual(ids.map { queue.job($0)?.reason }, [nil, "timed out after 5s"])
        try queue.assertEnded(leases)
        try queue.settle(after: .seconds(4))
        XCTAssertEqual(queue.job(ids[0])?.reason, "timed out after 5s")
        XCTAssertEqual(queue.job(ids[0])?.attempt, 1)
        try queue.assertEnded(leases)
        try queue.settle(after: .seconds(2))
        XCTAssertNoThrow(try queue.run(.extend(queue.lease())).get(), "a retry has its own time")
    }

    func testRetryAfterATimeoutWaitsForTheStatedEndOfTheLease() throws {
        let queue = try ConsumerFixture { ($0.timeout, $0.ordered, $0.backoff) = (.seconds(5), true, []) }
        let ids = try queue.send(2)
        let told = queue.start(.lease(max: 1, duration: .seconds(3600)))
        try queue.settle()
        let delivery = try XCTUnwrap(told.leased?.first)
        XCTAssertEqual(delivery.until, queue.job(ids[0])?.since.adding(.seconds(5)))
        XCTAssertEqual(delivery.until, queue.job(ids[0])?.until)

        try queue.settle(after: .seconds(4))
        let extended = try queue.run(.extend([delivery.lease], duration: .seconds(3600)))
        let job = try XCTUnwrap(queue.job(ids[0]))
        XCTAssertEqual(extended, .success(.extended(until: job.since.adding(.seconds(5)))))
        XCTAssertEqual(extended, .success(.extended(until: job.until)))

        try queue.settle(after: .seconds(4))
        try queue.assertEnded([delivery.lease])
        XCTAssertEqual(try queue.lease(), [])
        try queue.settle(after: .seconds(1))
        XCTAssertEqual(try queue.lease().map(\.id), [ids[0]])
    }

    func testAckThatAnOutageHasHeldUpBeyondTheTimeoutIsAccepted() throws {
        let queue = try ConsumerFixture { $0.timeout = .seconds(5) }
        let ids = try queue.send(1)
        let leases = try queue.lease()
        try queue.stall(for: .seconds(20))
        XCTAssertNoThrow(try queue.run(.ack(leases)).get())
        XCTAssertEqual(try queue.outcomes(ids), [.acked])
    }

    func testNewTimeoutAppliesToAJobThatAlreadyHangs() throws {
        let queue = try ConsumerFixture()
        try queue.send(1)
        let leases = try queue.lease()
        try queue.settle(after: .seconds(6))
        var settings = ConsumerSettings(recipient: "q")
        settings.timeout = .seconds(5)
        try queue.run(.put(settings))
        XCTAssertEqual(try queue.run(.extend(leases)), .failure(.leaseLost(leases)))
    }

    func testTimeoutDuringAnOutageIsNoAttempt() throws {
        let queue = try ConsumerFixture { $0.timeout = .seconds(5) }
        let id = try queue.send(1)[0]
        let leases = try queue.lease()
        try queue.stall(for: .seconds(20))
        try queue.settle(after: .seconds(10))
        XCTAssertEqual(queue.job(id)?.attempt, 0)
        try queue.assertEnded(leases)
    }

    func testCancelledJobStaysDeadAndUnblocksItsGroup() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        let ids = try queue.send(2)
        let leases = try queue.lease()
        XCTAssertEqual(try queue.run(.cancel(ids: ids + ids, reason: "hangs")), .success(.count(1)))
        try queue.assertEnded(leases)
        XCTAssertEqual(queue.job(ids[0])?.reason, "cancelled: hangs")
        XCTAssertEqual(try queue.lease().map(\.id), [ids[1]])
        try queue.run(.redrive(ids: nil, discard: true))
        try queue.assertEnded(leases)
    }

    func testOnlyARevokedAttemptRestartsItsJob() throws {
        let queue = try ConsumerFixture { ($0.timeout, $0.backoff) = (.seconds(5), []) }
        let ids = try queue.send(1)
        func restarts(leasingFor seconds: Int) throws -> Bool? {
            let told = queue.start(.lease(max: 1, duration: .seconds(seconds)))
            try queue.settle()
            try queue.settle(after: .seconds(seconds + 1))
            return told.leased?.first?.restarts
        }
        XCTAssertEqual(try restarts(leasingFor: 1), false)
        XCTAssertEqual(try restarts(leasingFor: 6), false, "after an expired lease")
        XCTAssertEqual(try restarts(leasingFor: 1), true, "after a timeout")
        try queue.run(.cancel(ids: ids, reason: nil))
        try queue.run(.redrive(ids: nil, discard: false))
        XCTAssertEqual(try restarts(leasingFor: 1), true, "after a cancellation")
    }

    func testEveryWayOutHasItsOutcome() throws {
        let queue = try ConsumerFixture { ($0.keep, $0.collapse) = (true, true) }
        var update = Draft(sender: "s", recipient: "q", content: "update")
        update.group = "g"
        var ids = try queue.send([update, update])
        try queue.run(.ack(queue.lease()))
        ids += try queue.send(1, expires: .after(.seconds(1))) + queue.send(4)
        try queue.settle(after: .seconds(2))
        try queue.run(.nack(queue.lease(1), dead: true))
        try queue.run(.redrive(ids: nil, discard: true))
        try queue.request(.deleteMessage(queue.lease(2)[0].id))
        try queue.run(.seek(.latest))
        XCTAssertEqual(
            try queue.outcomes(ids),
            [.collapsed, .acked, .expired, .discarded, .deleted, .skipped, .skipped]
        )

        try queue.run(.seek(.after(ids[2])))
        try queue.run(.ack(queue.lease()))
        XCTAssertEqual(try queue.outcomes(ids), [.collapsed, .acked, .expired, .acked, .deleted, .acked, .acked])
    }

    func testJobsThatWerePassedWithoutARecordAreNeverAcked() throws {
        let queue = try ConsumerFixture()
        let expired = try queue.send(1, expires: .after(.seconds(1)))
        let foreign = try queue.send(1, to: "other")
        try queue.settle(after: .seconds(2))
        try queue.send(1)
        try queue.run(.ack(queue.lease()))
        XCTAssertEqual(try queue.outcomes(expired), [.expired])
        try queue.run(.change { _ in .success(ConsumerSettings(recipient: "other")) })
        XCTAssertEqual(try queue.outcomes(foreign), [.unknown])
    }

    func testForgottenExitsAreUnknown() throws {
        let queue = try ConsumerFixture()
        let ids = try queue.send(1)
        try queue.run(.nack(queue.lease(), dead: true))
        try queue.run(.redrive(ids: nil, discard: true))
        var state = queue.applied.state
        state.apply(.history(.exit("q", (1...ExitList.countMax).map { UInt64(100 + 2 * $0) }, .collapsed)), at: 0)
        let message = try queue.messages(to: "q").first
        XCTAssertEqual(ConsumerSnapshot(state).outcome(of: ids[0], live: message, in: "q"), .unknown)
    }

    func testOnlyUnhandledCopiesInDeadToCountAsLost() throws {
        let queue = try ConsumerFixture { $0.deadTo = "failed" }
        let ids = try queue.send(4, expires: .after(.seconds(5)))
        try queue.run(.nack(queue.lease(), dead: true))
        XCTAssertEqual(try queue.outcomes(ids), [.moved, .moved, .moved, .moved])
        let copies = try queue.messages(to: "failed")
        try queue.request(.consumer("failed", .put(ConsumerSettings(recipient: "failed"))))
        try queue.request(.consumer("failed", .ackThrough(copies[0].id)))
        try queue.run(.redriveMoved([copies[1]]))
        try queue.settle(after: .seconds(7))
        let totals = queue.applied.departures(of: "q")
        XCTAssertEqual([totals.moved, totals.movedLost], [4, 2])
        XCTAssertNotNil(totals.lastDeadExpired)
    }
}

extension CompactionTests {
    func testDetailOutlivesCompactionUntilItsJobIsClosed() throws {
        try change(.policy(RetentionPolicy(maxMessages: 1), RetentionOptions(eraseWithin: 60_000)))
        try createQueue("q")
        try send(10, to: "q")
        let leases = try lease(10, from: "q")
        let text = String(repeating: "trace ", count: 1000)
        for lease in leases { try perform(.consumer("q", .nack([lease], reason: "no", dead: true, detail: text))) }
        let index = try XCTUnwrap(replica.core.consumers.snapshot.detailRecord(of: leases[0].id, in: "q"))
        func detail() throws -> String? {
            try LogContents(broker).payload(of: index, in: replica.directory.log).flatMap(ConsumerRecord.detail)
        }
        try perform(.deleteMessage(leases[1].id))
        try run(for: 200)
        XCTAssertGreaterThan(broker.floor, index)
        XCTAssertEqual(try detail(), text)
        let last = broker.appliedIndex
        try run(for: 200, step: 10)
        XCTAssertEqual(broker.appliedIndex, last, "compaction keeps copying the details")
        try perform(.deleteMessage(leases[0].id))
        try run(for: 60)
        XCTAssertNil(try detail())
    }

    func testFullDiskDropsTheDetailButNotTheNack() throws {
        try createQueue("q")
        try send(2, to: "q")
        let leases = try lease(2, from: "q")
        limitDisk(toSpare: 4 << 20)
        XCTAssertEqual(try perform(.consumer("q", .nack([leases[0]], reason: "no", detail: "trace"))), .done)
        XCTAssertEqual(try perform(.consumer("q", .cancel(ids: [leases[1].id], reason: nil))), .count(1))
        let snapshot = replica.core.consumers.snapshot
        XCTAssertEqual(snapshot.openMessage(leases[0].id, of: "q")?.reason, "no")
        XCTAssertNil(snapshot.detailRecord(of: leases[0].id, in: "q"))
    }

    func testRemovalCountsMovedCopiesAndRevivesNoLease() throws {
        var settings = ConsumerSettings(recipient: "q")
        (settings.deadTo, settings.lease) = ("failed", .seconds(3600))
        try perform(.consumer("q", .put(settings)))
        try send(3, to: "q")
        let leases = try lease(3, from: "q")
        try perform(.consumer("q", .nack([leases[0]], dead: true)))
        try perform(.deleteMessage(leases[1].id))
        try send(50, to: "other")
        try change(.policy(RetentionPolicy(maxMessages: 1), RetentionOptions()))
        try run(for: 20)
        XCTAssertEqual(replica.core.consumers.snapshot.departures(of: "q").movedLost, 1)
        XCTAssertNil(try perform(.consumer("q", .extend([leases[1]]))))
        XCTAssertNotNil(try perform(.consumer("q", .extend([leases[2]]))), "a dropped job's handler may finish")
    }
}
