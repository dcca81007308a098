import TandemBroker
import XCTest

@testable import TandemConsumers
@testable import TandemReplica

final class BatchDeletionTests: XCTestCase {
    private func delete(_ deletions: [MessageDeletion], in queue: ConsumerFixture) throws -> Int {
        let result = try queue.request(.deleteMessages(deletions, readAt: .max))
        guard case .success(.deleted(let count, let index, _)) = result else { throw Unexpected(result: "\(result)") }
        XCTAssertLessThanOrEqual(index, queue.replica.core.applier.broker.appliedIndex)
        return count
    }

    private struct Unexpected: Error { let result: String }

    private func totals(of queue: ConsumerFixture) -> Departures {
        var totals = queue.replica.core.consumers.snapshot.departures(of: "q")
        totals.lastDeadExpired = nil
        return totals
    }

    func testABatchClosesOpenJobsAndCountsEachUnhandledOneOnce() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try queue.send(5)
        let leases = try queue.lease(3)
        try queue.run(.ack([leases[0]]))
        try queue.run(.nack([leases[1]], dead: true))
        let deletions = try queue.messages(to: "q").prefix(4).map { MessageDeletion($0) }
        for _ in 1...2 { XCTAssertEqual(try delete(deletions, in: queue), 4) }
        XCTAssertEqual(totals(of: queue), Departures(deleted: 3))
        try queue.run(.redrive(ids: nil))
        XCTAssertEqual(try queue.lease().map(\.id), [ids[4]])
    }

    func testAnExpiryThatTheTrustedTimeHasNotReachedEndsTheBatch() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try queue.send(3)
        try queue.run(.nack(queue.lease(1), dead: true))
        let deletions = try zip(queue.messages(to: "q"), [1, 1, 3600]).map { message, seconds in
            MessageDeletion(message, expires: message.timestamp.adding(.seconds(seconds)))
        }
        try queue.settle(after: .seconds(5))
        XCTAssertEqual(try delete(deletions, in: queue), 2)
        XCTAssertEqual(totals(of: queue), Departures(expired: 2, expiredDead: 1))
        XCTAssertEqual(try queue.lease().map(\.id), [ids[2]])
    }
}
