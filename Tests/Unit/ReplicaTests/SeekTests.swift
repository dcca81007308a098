import TandemBroker
import TandemConsumers
import XCTest

@testable import TandemReplica

/// A seek replays the later jobs or skips the earlier ones, and leaves the others as they are.
final class SeekTests: LaneTestCase {
    private func counts(_ queue: ConsumerFixture) throws -> [Int] {
        let counts = try XCTUnwrap(queue.consumer?.counts)
        return [counts.leased, counts.waiting, counts.dead]
    }

    /// Leaves a leased, a waiting, a dead, a handled and another dead job.
    private func fill(_ queue: ConsumerFixture) throws -> [UInt64] {
        let ids = try send("-1 -2 -3 -4 -5", to: queue)
        XCTAssertEqual(try lease(from: queue), "-1 -2 -3 -4 -5")
        try queue.run(.nack(held("-2"), delay: .seconds(3600)))
        try queue.run(.nack(held("-3 -5"), reason: "broken", dead: true, detail: "trace"))
        try queue.run(.ack(held("-4")))
        return ids
    }

    func testEarlierLeasesRetriesAndDeadLettersStay() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try fill(queue)
        try queue.run(.seek(.after(ids[2]), skip: false))
        XCTAssertEqual(try counts(queue), [1, 1, 1])
        XCTAssertEqual(try lease(from: queue), "-4 -5")
        XCTAssertEqual(try queue.run(.ack(held("-1"))), .success(.done))
        let snapshot = queue.replica.core.consumers.snapshot
        XCTAssertEqual(snapshot.openMessage(ids[2], of: "q")?.reason, "broken")
        XCTAssertNotNil(snapshot.detailRecord(of: ids[2], in: "q"))
        XCTAssertEqual(snapshot.departures(of: "q"), Departures())
    }

    func testASeekToTheCurrentPositionKeepsTheOpenJobs() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try fill(queue)
        try queue.run(.seek(.after(ids[4]), skip: false))
        XCTAssertEqual(try counts(queue), [1, 1, 2])
        for _ in 1...2 {
            try queue.run(.seek(.after(ids[3])))
            XCTAssertEqual(try counts(queue), [1, 1, 1])
        }
        XCTAssertEqual(try lease(from: queue), "-5")
    }

    func testSeekToTheBeginningOrForwardDropsAllOpenJobs() throws {
        let positions: [([UInt64]) -> ConsumerOperation.Position] = [
            { _ in .after(0) }, { _ in .latest }, { .after($0[5]) },
        ]
        for position in positions {
            let queue = try ConsumerFixture()
            let ids = try fill(queue) + send("-6", to: queue)
            try queue.run(.seek(position(ids)))
            XCTAssertEqual(try counts(queue), [0, 0, 0])
        }
    }

    func testTheBacklogOfASlowGroupStays() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.keep) = (true, true) }
        let ids = try send("a1 a2 b1 c1 c2", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 b1 c1")
        try queue.run(.ack(held("b1")))
        try queue.run(.seek(.after(ids[1]), skip: false, unread: Departures(skipped: 1)))
        XCTAssertEqual(try lease(from: queue), "b1 c1")
        try queue.run(.ack(held("a1 c1")))
        XCTAssertEqual(try lease(from: queue).split(separator: " ").sorted(), ["a2", "c2"])
        XCTAssertEqual(queue.replica.core.consumers.snapshot.departures(of: "q"), Departures())
    }

    func testASeekIntoTheBacklogDropsTheEarlierJobs() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.keep) = (true, true) }
        let ids = try send("a1 a2 a3", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.run(.seek(.after(ids[1]), skip: true, unread: Departures(skipped: 1)))
        XCTAssertEqual(try lease(from: queue), "a3")
        XCTAssertEqual(queue.replica.core.consumers.snapshot.departures(of: "q"), Departures(skipped: 2))
        // The caller has not listed the unread job, which must not appear as acknowledged.
        XCTAssertEqual(try queue.outcomes([ids[0], ids[1]]), [.skipped, .unknown])
    }

    func testASkipLeavesTheLaterJobsAsTheyAre() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try fill(queue)
        try queue.run(.seek(.after(ids[1]), skip: true))
        XCTAssertEqual(try counts(queue), [0, 0, 2])
        XCTAssertEqual(try lease(from: queue), "")
        XCTAssertEqual(try queue.outcomes([0, 1, 3].map { ids[$0] }), [.skipped, .skipped, .acked])
    }

    func testAReplayNeverMovesForward() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try fill(queue) + send("-6", to: queue)
        for position in [ConsumerOperation.Position.after(ids[5]), .latest] {
            try queue.run(.seek(position, skip: false))
            XCTAssertEqual(try counts(queue), [1, 1, 2])
        }
        XCTAssertEqual(try lease(from: queue), "-6")
    }

    func testOnlyTheOutcomesOfReplayedJobsChange() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        let ids = try fill(queue)
        try queue.run(.redrive(ids: nil, discard: true))
        try queue.run(.seek(.after(ids[3])))
        XCTAssertEqual(try lease(from: queue), "-5")
        try queue.run(.ack(held("-1 -5")))
        XCTAssertEqual(try queue.outcomes([0, 2, 3, 4].map { ids[$0] }), [.acked, .discarded, .acked, .acked])
    }
}
