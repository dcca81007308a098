import TandemBroker
import TandemConsumers
import XCTest

@testable import TandemReplica

/// A replay and a new filter that were judged on the same snapshot. The later one must be judged again.
final class OutdatedSnapshotTests: XCTestCase {
    private let groups: [String?] = [nil, "g"]

    private func narrowing(countedIn basis: ConsumerSnapshot) -> ConsumerOperation {
        .change(countedIn: basis) { current in
            var settings = current ?? ConsumerSettings()
            settings.filter = MessageFilter(recipient: "q", sender: "other")
            return .success(settings)
        }
    }

    private func snapshot(of queue: ConsumerFixture) -> ConsumerSnapshot { queue.replica.core.consumers.snapshot }

    private func send(_ count: Int, in group: String?, to queue: ConsumerFixture) throws {
        var draft = Draft(sender: "s", recipient: "q", content: "job")
        draft.group = group
        _ = try queue.send(Array(repeating: draft, count: count))
    }

    func testReplayAfterANewFilterIsOutdated() throws {
        let queue = try ConsumerFixture { $0.keep = true }
        try queue.send(1)
        XCTAssertEqual(try queue.lease().count, 1)
        let basis = snapshot(of: queue)
        _ = try queue.run(narrowing(countedIn: basis)).get()
        XCTAssertEqual(try queue.run(.seek(.after(0), skip: false, countedIn: basis)), .failure(.outdatedRead))
        XCTAssertEqual(queue.consumer?.counts.leased, 1)
    }

    func testNewFilterAfterAReplayIsOutdated() throws {
        for group in groups {
            let queue = try ConsumerFixture { $0.keep = true }
            try send(3, in: group, to: queue)
            let leases = try queue.lease()
            XCTAssertEqual(leases.count, 3)
            let basis = snapshot(of: queue)
            _ = try queue.run(.seek(.after(leases[1].id), skip: false, countedIn: basis)).get()
            XCTAssertEqual(try queue.run(narrowing(countedIn: basis)), .failure(.outdatedRead))
            XCTAssertEqual(try queue.lease().map(\.id), [leases[2].id])
        }
    }

    func testAReplayOutdatesANewFilterEvenAfterWorkersHaveContinued() throws {
        for replays in [false, true] {
            let queue = try ConsumerFixture { $0.keep = true }
            for group in ["a", "b", "c"] { try send(3, in: group, to: queue) }
            XCTAssertEqual(try queue.lease(4).count, 4)
            let basis = snapshot(of: queue)
            if replays { _ = try queue.run(.seek(.after(0), skip: false, countedIn: basis)).get() }
            XCTAssertEqual(try queue.lease(3).count, 3)
            XCTAssertEqual(try queue.run(narrowing(countedIn: basis)) == .failure(.outdatedRead), replays)
        }
    }

    func testWorkersOutdateNeither() throws {
        for group in groups {
            let queue = try ConsumerFixture { $0.keep = true }
            try send(3, in: group, to: queue)
            let first = try queue.lease(1)
            let basis = snapshot(of: queue)
            try send(2, in: "later", to: queue)
            _ = try queue.run(.ack(first + queue.lease(2))).get()
            _ = try queue.run(.seek(.after(first[0].id), skip: true, countedIn: basis)).get()
            _ = try queue.run(narrowing(countedIn: basis)).get()
            XCTAssertEqual(queue.consumer?.settings.filter.sender, "other")
        }
    }
}
