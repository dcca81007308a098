import TandemBroker
import TandemConsumers
import TandemRaft
import XCTest

@testable import TandemReplica

/// Leases whose reply waits for a slow commit, or is never sent.
final class LeaseReplyTests: XCTestCase {
    private func makeQueue(_ configure: (inout ConsumerSettings) -> Void = { _ in }) throws -> ConsumerFixture {
        let queue = try ConsumerFixture {
            $0.attempts = 1
            $0.lease = .seconds(5)
            configure(&$0)
        }
        // A request makes the queue keep its next messages in memory, so that leasing them needs no read.
        XCTAssertEqual(try queue.lease(), [])
        try queue.send(1)
        return queue
    }

    private func job(in queue: ConsumerFixture) throws -> OpenMessage {
        try XCTUnwrap(queue.replica.core.consumers.snapshot.open("q", limit: 1).first)
    }

    /// Lets the replica run while none of its writes completes, and then completes them.
    private func pauseDisk(of queue: ConsumerFixture, seconds: Int) throws {
        for _ in 0..<seconds * 10 { queue.replica.turn(after: .milliseconds(100)) }
        try queue.settle()
    }

    private func secondsLeft(until end: Timestamp, in queue: ConsumerFixture) -> Double {
        end.duration(since: queue.replica.core.clock.time) / .seconds(1)
    }

    func testLeaseStartsWhenItsReplyIsSent() throws {
        for pause in [1, 7] {
            let queue = try makeQueue()
            let workers = (1...2).map { _ in queue.start(.lease(max: 1, wait: .seconds(60))) }
            try pauseDisk(of: queue, seconds: pause)
            let delivery = try XCTUnwrap(workers[0].leased?.first)
            XCTAssertEqual(secondsLeft(until: delivery.until, in: queue), 5, accuracy: 0.1)
            XCTAssertEqual(try job(in: queue).until, delivery.until)
            try queue.settle(after: .seconds(4))
            XCTAssertEqual(workers[1].all.count, 0)
            XCTAssertEqual(try job(in: queue).state, .leased)
            // The worker has the job, so its silence counts.
            try queue.settle(after: .seconds(2))
            XCTAssertEqual(try job(in: queue).state, .dead)
        }
    }

    /// Lets the replica run for a while, and then completes only the writes that it has begun by then.
    private func writeSlowly(in queue: ConsumerFixture, seconds: Int) throws {
        for _ in 0..<seconds * 10 { queue.replica.turn(after: .milliseconds(100)) }
        try queue.replica.write(queue.replica.shell.written.count)
    }

    func testLeaseOfNoDurationIsNeitherRestartedNorProlonged() throws {
        for duration: Duration? in [.zero, nil] {
            let queue = try makeQueue { if duration == nil { $0.lease = .zero } }
            let worker = queue.start(.lease(max: 1, duration: duration))
            try writeSlowly(in: queue, seconds: 1)
            queue.replica.turn()
            XCTAssertEqual(worker.leased?.count, 1)
            try queue.settle()
            XCTAssertEqual(try job(in: queue).state, .dead)
        }
    }

    func testLateReplyPromisesOnlyWhatIsCommitted() throws {
        let queue = try makeQueue()
        let worker = queue.start(.lease(max: 1))
        try writeSlowly(in: queue, seconds: 7)
        queue.replica.turn()
        XCTAssertEqual(worker.all.count, 0, "a failover would lose the restart of the lease")
        try queue.settle()
        XCTAssertEqual(try XCTUnwrap(worker.leased?.first).until, try job(in: queue).until)
    }

    func testLeaseThatIsShorterThanEveryCommitStillReachesItsWorker() throws {
        let queue = try makeQueue {
            $0.lease = .seconds(1)
            $0.timeout = .seconds(1)
        }
        let worker = queue.start(.lease(max: 1))
        for _ in 1...3 { try writeSlowly(in: queue, seconds: 2) }
        let delivery = try XCTUnwrap(worker.leased?.first)
        XCTAssertEqual(secondsLeft(until: delivery.until, in: queue), 1, accuracy: 0.1)
        XCTAssertEqual(try job(in: queue).until, delivery.until)
    }

    func testPromptReplyWritesOneRecord() throws {
        let queue = try makeQueue()
        let before = queue.replica.core.node.lastIndex
        XCTAssertEqual(try queue.lease().count, 1)
        XCTAssertEqual(queue.replica.core.node.lastIndex, before.next)
    }

    func testTimeoutStartsWhenTheReplyIsSent() throws {
        let queue = try makeQueue {
            $0.lease = .seconds(300)
            $0.timeout = .seconds(2)
        }
        let worker = queue.start(.lease(max: 1))
        try pauseDisk(of: queue, seconds: 7)
        XCTAssertEqual(worker.leased?.count, 1)
        XCTAssertEqual(secondsLeft(until: try job(in: queue).until, in: queue), 2, accuracy: 0.1)
    }

    func testExtensionStartsWhenItsReplyIsSent() throws {
        let queue = try makeQueue()
        let extend = queue.start(.extend(try queue.lease()))
        try pauseDisk(of: queue, seconds: 7)
        guard case .success(.extended(let until)) = extend.results.first else { return XCTFail("\(extend.all)") }
        XCTAssertEqual(secondsLeft(until: until, in: queue), 5, accuracy: 0.1)
        XCTAssertEqual(try job(in: queue).state, .leased)
        XCTAssertGreaterThanOrEqual(try job(in: queue).until, until)
    }

    func testLateExtensionDoesNotShortenALaterOne() throws {
        let queue = try makeQueue()
        let leases = try queue.lease()
        for duration in [5, 3600] { _ = queue.start(.extend(leases, duration: .seconds(duration))) }
        try pauseDisk(of: queue, seconds: 2)
        XCTAssertGreaterThan(secondsLeft(until: try job(in: queue).until, in: queue), 3500)
    }

    func testLateExtensionHoldsItsJobButDoesNotLiftTheTimeout() throws {
        let queue = try makeQueue { $0.timeout = .seconds(6) }
        let leases = try queue.lease()
        let extend = queue.start(.extend(leases))
        try pauseDisk(of: queue, seconds: 7)
        guard case .success(.extended(let until)) = extend.results.first else { return XCTFail("\(extend.all)") }
        XCTAssertGreaterThanOrEqual(try job(in: queue).until, until)
        XCTAssertEqual(try queue.run(.extend(leases)), .failure(.leaseLost(leases)))
        try queue.settle(after: .seconds(6))
        XCTAssertEqual(try job(in: queue).state, .dead)
    }

    func testLateReplyLeavesOutAJobThatWasCancelledMeanwhile() throws {
        let queue = try makeQueue()
        let ids = try queue.send(1)
        let worker = queue.start(.lease(max: 2))
        _ = queue.start(.cancel(ids: [try queue.messages(to: "q")[0].id]))
        try pauseDisk(of: queue, seconds: 2)
        XCTAssertEqual(worker.leased?.map(\.lease.id), ids)
    }

    func testReplyThatWaitsTooLongIsRefusedAndCostsNoAttempt() throws {
        let queue = try makeQueue { $0.lease = .seconds(300) }
        let worker = queue.start(.lease(max: 1))
        try pauseDisk(of: queue, seconds: 12)
        guard worker.all.count == 1, case .notAccepted = worker.all[0] else { return XCTFail("\(worker.all)") }
        XCTAssertEqual(try queue.lease().count, 1)
        XCTAssertEqual(try job(in: queue).attempt, 1)
    }

    func testWithdrawnLeaseIsConfirmedOnlyOnceItsReleaseIsCommitted() throws {
        let queue = try makeQueue()
        let lease = try XCTUnwrap(queue.lease().first)
        let report = [WithdrawnLeases(consumer: "q", stamp: lease.stamp, ids: [lease.id])]
        let hasEnded = Told<Bool>()
        for _ in 1...2 { queue.replica.turn(.consumers(.withdrawn(report, hasEnded.record))) }
        try queue.settle()
        XCTAssertEqual(try queue.lease().map(\.id), [lease.id])
        // A repeated report leaves the job's next lease alone.
        queue.replica.turn(.consumers(.withdrawn(report, hasEnded.record)))
        XCTAssertEqual(hasEnded.all, [false, false, true])
        XCTAssertEqual(try job(in: queue).attempt, 1)
    }

    /// The second withdrawal waits for the next report, and its lease would run out before that.
    func testWithdrawnLeaseCostsNoAttemptWhileItWaitsForItsRelease() throws {
        let queue = try makeQueue()
        try queue.send(1)
        for _ in 1...2 { _ = queue.start(.lease(max: 1)) }
        let calls = [queue.lastCall - 1, queue.lastCall]
        for _ in 0..<99 { queue.replica.turn(after: .milliseconds(50)) }
        for call in calls { queue.replica.turn(.consumers(.cancelLease(call))) }
        for _ in 0..<20 { queue.replica.turn(after: .milliseconds(10)) }
        try queue.settle()
        XCTAssertEqual(try queue.lease().count, 2)
    }
}
