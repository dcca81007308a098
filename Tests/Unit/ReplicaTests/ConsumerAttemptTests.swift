import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica

/// Which ends of a lease count as attempts, and what becomes of dead letters.
final class ConsumerAttemptTests: XCTestCase {
    private func open(_ queue: ConsumerFixture) -> [OpenMessage] {
        queue.replica.core.consumers.snapshot.open("q", limit: 100)
    }

    private func leasedJob(_ configure: (inout ConsumerSettings) -> Void = { _ in }) throws
        -> (ConsumerFixture, [Lease])
    {
        let queue = try ConsumerFixture {
            $0.attempts = 1
            configure(&$0)
        }
        try queue.send(1)
        return (queue, try queue.lease())
    }

    func testNackEndsItsLeaseEvenWithTheReasonOfATimeout() throws {
        for reason in ["lease expired", "lease expired after an outage; not counted as an attempt"] {
            let (queue, leases) = try leasedJob { $0.attempts = 5 }
            for _ in 1...2 { try queue.run(.nack(leases, reason: reason)) }
            XCTAssertEqual(try queue.run(.extend(leases)), .failure(.leaseLost(leases)))
            XCTAssertEqual(open(queue).map(\.attempt), [1])
        }
    }

    func testExpiredLeaseIsMarkedAndResumes() throws {
        let queue = try ConsumerFixture { $0.lease = .seconds(1) }
        try queue.send(1)
        let leases = try queue.lease()
        for _ in 0..<3 { try queue.settle(after: .milliseconds(500)) }
        XCTAssertEqual(open(queue).map(\.leaseExpiry), [.counted])
        XCTAssertEqual(open(queue).map(\.storedExpiry), [.counted])
        _ = try queue.run(.extend(leases)).get()
        try queue.run(.nack(leases))
        XCTAssertEqual(open(queue).map(\.leaseExpiry), [nil])
    }

    func testReleasedLeaseDoesNotCountAsAnAttemptAndCannotBeExtended() throws {
        let (queue, leases) = try leasedJob()
        for _ in 1...2 { XCTAssertEqual(try queue.run(.release(leases, delay: .seconds(5))), .success(.done)) }
        XCTAssertEqual(try queue.run(.extend(leases)), .failure(.leaseLost(leases)))
        XCTAssertEqual(try queue.lease(), [])
        try queue.settle(after: .seconds(5))
        XCTAssertEqual(try queue.lease().map(\.id), leases.map(\.id))
        XCTAssertEqual(open(queue).map(\.attempt), [1])
    }

    func testLeaseTimeoutCountsAsAnAttemptIfTheClusterWasAvailable() throws {
        let (queue, leases) = try leasedJob()
        try queue.settle(after: .seconds(31))
        XCTAssertEqual(open(queue).map(\.state), [.dead])
        let timeouts = queue.replica.core.metrics.leaseTimeouts
        XCTAssertEqual(timeouts.after(nil).map(\.lease), leases)
        XCTAssertEqual(timeouts.after(timeouts.after(nil).last), [])
    }

    func testRetriesThatTakeSeveralReadsAreLeasedTogether() throws {
        try skipUnlessExhaustive()
        let queue = try ConsumerFixture { $0.backoff = [] }
        let job = Draft(sender: "s", recipient: "q", content: String(repeating: "x", count: 100_000))
        let ids = try queue.send(Array(repeating: job, count: 30))
        try queue.run(.nack(queue.lease(30)))
        XCTAssertEqual(try queue.lease(30).map(\.id), ids)
    }

    func testLeaseIsExtendedAfterAClusterOutage() throws {
        let outages: [(ConsumerFixture) throws -> Void] = [
            { try $0.stall(for: .seconds(52)) },
            { queue in
                queue.replica.wallOffset = 86_400_000_000
                try queue.settle(after: .seconds(5))
            },
            { queue in
                let space = queue.replica.core.disk.diskSpace
                var full = space
                full.proposalBytes = 0
                queue.replica.turn(.diskSpace(full))
                for _ in 1...52 { queue.replica.turn(after: .seconds(1)) }
                queue.replica.turn(.diskSpace(space))
            },
        ]
        for outage in outages {
            let (queue, leases) = try leasedJob()
            try outage(queue)
            try queue.settle(after: .seconds(20))
            XCTAssertEqual(open(queue).map(\.state), [.leased])
            XCTAssertNoThrow(try queue.run(.extend(leases)).get())
            // The extension shows that the worker has the job, so its silence counts again.
            try queue.settle(after: .seconds(31))
            XCTAssertEqual(open(queue).map(\.state), [.dead])
        }
    }

    func testLeaseInterruptedByAnOutageCountsAsAnAttemptOnlyIfNacked() throws {
        let (queue, leases) = try leasedJob()
        try queue.stall(for: .seconds(52))
        try queue.settle(after: .seconds(31))
        XCTAssertEqual(open(queue).map(\.state), [.waiting])
        XCTAssertEqual(open(queue).map(\.attempt), [0])
        try queue.run(.nack(leases))
        XCTAssertEqual(open(queue).map(\.state), [.dead])
    }

    func testExtendAcceptsAnExpiredLeaseThatIsListedTwice() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try queue.send(1)
        let leases = try queue.lease()
        try queue.settle(after: .seconds(31))
        XCTAssertNoThrow(try queue.run(.extend(leases + leases)).get())
    }

    func testJobCanBeAcknowledgedAfterRetentionRemovedItsMessage() throws {
        let queue = try ConsumerFixture(retention: RetentionPolicy(maxMessages: 1))
        try queue.send(1)
        let leases = try queue.lease()
        try queue.send(2, to: "other")
        try queue.settle(after: .seconds(3))
        XCTAssertEqual(open(queue), [])
        for operation in [.extend(leases), .nack(leases), .release(leases), ConsumerOperation.ack(leases)] {
            XCTAssertNoThrow(try queue.run(operation).get())
        }
    }

    func testLongReasonIsTruncatedInTheMiddleAtCharacterBoundaries() throws {
        for padding in 0..<4 {
            let (queue, leases) = try leasedJob()
            let edge = String(repeating: "x", count: padding)
            try queue.run(.nack(leases, reason: "first\(edge)" + String(repeating: "🙂", count: 999) + "\(edge)last"))
            let reason = try XCTUnwrap(open(queue).first?.reason)
            XCTAssertTrue(reason.hasPrefix("first") && reason.hasSuffix("last"), reason)
            XCTAssertFalse(reason.contains("\u{FFFD}"))
            XCTAssertLessThanOrEqual(reason.utf8.count, ConsumerLimits.reasonBytesMax)
        }
    }

    func testRedriveByIDRetriesAWaitingMessageNow() throws {
        let (queue, leases) = try leasedJob { $0.attempts = 5 }
        try queue.run(.nack(leases, delay: .seconds(3600)))
        XCTAssertEqual(try queue.run(.redrive(ids: nil)), .success(.count(0)))
        XCTAssertEqual(try queue.run(.redrive(ids: leases.map(\.id), discard: true)), .success(.count(0)))
        XCTAssertEqual(try queue.run(.redrive(ids: leases.map(\.id))), .success(.count(1)))
        XCTAssertEqual(try queue.lease().map(\.id), leases.map(\.id))
        XCTAssertEqual(open(queue).map(\.attempt), [2])
    }

    func testMovedDeadLetterNamesItsOriginAndRejectsALateAck() throws {
        let (queue, leases) = try leasedJob { $0.deadTo = "failed" }
        try queue.settle(after: .seconds(31))
        XCTAssertEqual(try queue.run(.ack(leases)), .failure(.leaseLost(leases)))
        let copies = try queue.messages(to: "failed")
        let origin = DeadLetter(consumer: "q", id: leases[0].id, recipient: "q", attempts: 1, reason: "lease expired")
        XCTAssertEqual(copies.map(\.dead), [origin])

        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "q"))))
        XCTAssertEqual(try queue.request(.consumer("other", .redriveMoved(copies))), .success(.count(0)))
        for count in [1, 0] { XCTAssertEqual(try queue.run(.redriveMoved(copies)), .success(.count(count))) }
        XCTAssertEqual(try queue.messages(to: "q").map(\.dead), [nil, nil])
    }

    func testDeadLetterMoveMayUseTheReservedDiskSpace() throws {
        let (queue, leases) = try leasedJob {
            $0.keep = true
            $0.deadTo = "failed"
        }
        try queue.send(1)
        let later = try queue.lease()
        var space = queue.replica.core.disk.diskSpace
        space.proposalBytes = 12 << 20
        queue.replica.turn(.diskSpace(space))
        XCTAssertFalse(queue.replica.core.disk.hasSpaceForClients)
        try queue.run(.nack(later))
        XCTAssertEqual(try queue.messages(to: "failed"), [], "this move would free no space")
        try queue.run(.nack(leases))
        try queue.settle(after: .seconds(1))
        XCTAssertEqual(try queue.messages(to: "failed").count, 2)
    }
}
