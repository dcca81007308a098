import TandemBroker
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemReplica

/// Consumers whose next match is behind more messages than one read checks.
final class ConsumerSearchTests: XCTestCase {
    private func consumerOfRareJobs() throws -> ConsumerFixture {
        let queue = try ConsumerFixture { $0.filter.match = ["kind": ["rare"]] }
        queue.scanBudget = 10
        return queue
    }

    private func sendRareJob(to queue: ConsumerFixture, group: String? = nil) throws -> [UInt64] {
        var draft = Draft(sender: "s", recipient: "q", content: "rare")
        draft.attributes = ["kind": "rare"]
        draft.group = group
        return try queue.send([draft])
    }

    /// A lease request during which the disk completes only a few reads. The worker then pauses.
    private func poll(_ queue: ConsumerFixture) throws -> Told<ConsumerOutcome> {
        let told = queue.start(.lease(max: 4))
        for _ in 0..<3 where try queue.completeRead() { try queue.replica.writeAll() }
        queue.replica.turn(after: .seconds(3))
        try queue.settle(after: .seconds(3))
        return told
    }

    /// Returns the first jobs that arrive. It allows too few polls to read any id twice.
    private func work(on queue: ConsumerFixture) throws -> [UInt64] {
        for _ in 0..<8 {
            let told = try poll(queue)
            if let leased = told.leased, !leased.isEmpty { return leased.map(\.lease.id) }
            XCTAssertEqual(told.results, [.failure(.stillSearching)])
        }
        return []
    }

    func testEachPollContinuesTheSearch() throws {
        let queue = try ConsumerFixture()
        queue.scanBudget = 10
        try queue.send(100, to: "other")
        let job = try queue.send(1)
        XCTAssertEqual(try work(on: queue), job)
    }

    func testProgressOfASearchIsInTheReplicatedState() throws {
        try skipUnlessExhaustive()
        for group in [nil, "g"] {
            let queue = try consumerOfRareJobs()
            let first = try sendRareJob(to: queue, group: group)
            try queue.send(100)
            let second = try sendRareJob(to: queue, group: group)
            XCTAssertEqual(try work(on: queue), first, "a job that was found does not wait for the rest of the search")
            _ = try poll(queue)
            XCTAssertGreaterThan(queue.consumer?.after ?? 0, first[0])
            XCTAssertEqual(try work(on: queue), second)
        }
    }

    func testRetryDoesNotWaitForASearch() throws {
        let queue = try consumerOfRareJobs()
        let job = try sendRareJob(to: queue)
        let leases = try queue.lease()
        try queue.settle(after: .seconds(3))
        try queue.send(200)
        try queue.run(.release(leases))
        XCTAssertEqual(try work(on: queue), job)
    }

    func testEvictedEntriesCauseASearchOnlyIfTheyIncludeMessages() throws {
        let queue = try ConsumerFixture(raft: RaftSettings(retainedBytesMax: 0))
        XCTAssertEqual(try queue.lease(), [])
        let job = try sendRareJob(to: queue, group: "a")
        XCTAssertEqual(try queue.lease().map(\.id), job)

        try queue.request(.consumer("other", .put(ConsumerSettings(recipient: "other"))))
        let told = queue.start(.lease(max: 1))
        XCTAssertEqual(queue.replica.shell.reads.count, 0)
        try queue.settle()
        XCTAssertEqual(told.leased, [])
    }

    func testIdleWorkerStoresItsPositionOnlyAfterManyMessages() throws {
        let queue = try consumerOfRareJobs()
        queue.scanBudget = 5000
        try queue.send(900)
        XCTAssertEqual(try queue.lease(), [])
        XCTAssertEqual(queue.consumer?.after, 0)
        let ids = try queue.send(100)
        XCTAssertEqual(try queue.lease(), [])
        XCTAssertEqual(queue.consumer?.after, ids.last)
    }
}
