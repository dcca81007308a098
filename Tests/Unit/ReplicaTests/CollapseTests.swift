import TandemBroker
import TandemConsumers
import TandemRaft
import TestSelection
import XCTest

@testable import TandemReplica

/// The setting `collapse`.
final class CollapseTests: LaneTestCase {
    private func totals(_ queue: ConsumerFixture) -> Departures {
        queue.replica.core.consumers.snapshot.departures(of: "q")
    }

    func testOnlyTheLatestUnreadJobOfAGroupIsDeliveredWhateverItsPriority() throws {
        let queue = try ConsumerFixture { $0.collapse = true }
        try send("a1 b1! -1 a2 -2 b2 c1 a3 -3! -4!", to: queue)
        XCTAssertEqual(try lease(1, from: queue), "b2", "b1! lends its priority")
        XCTAssertEqual(try lease(from: queue), "-3! -4! -1 a3 c1 -2")
        XCTAssertEqual(totals(queue), Departures(collapsed: 3))
    }

    func testNewerJobWaitsForARunningOneAndReplacesItsRetry() throws {
        for isOrdered in [false, true] {
            for delay in [Duration.zero, .seconds(3600)] {
                let queue = try ConsumerFixture { ($0.collapse, $0.ordered, $0.keep) = (true, isOrdered, true) }
                let ids = try send("a1! b1", to: queue)
                XCTAssertEqual(try lease(from: queue), "a1! b1")
                try send("a2 a3", to: queue)
                XCTAssertEqual(try lease(from: queue), "")
                try queue.run(.nack(held("a1! b1"), delay: delay))
                XCTAssertEqual(try lease(from: queue), delay == .zero ? "a3 b1" : "a3")
                XCTAssertEqual(totals(queue), Departures(collapsed: 2))
                XCTAssertEqual(try queue.outcomes([ids[0]]), [.collapsed])
                XCTAssertEqual(queue.consumer?.counts.total, 2, "a3 and b1")
            }
        }
    }

    func testJobsWithoutAGroupNeitherWaitNorReplaceARetry() throws {
        let queue = try ConsumerFixture { ($0.collapse, $0.backoff) = (true, []) }
        try send("-1 -2", to: queue)
        XCTAssertEqual(try lease(from: queue), "-1 -2")
        try queue.run(.nack(held("-1")))
        try send("-3", to: queue)
        XCTAssertEqual(try lease(from: queue), "-1 -3")
    }

    func testTurningCollapseOnFreesAnOrderedGroupThatWaitsForARetry() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try send("a1 a2", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.run(.nack(held("a1"), delay: .seconds(3600)))
        XCTAssertEqual(try lease(from: queue), "")
        var settings = try XCTUnwrap(queue.consumer?.settings)
        settings.collapse = true
        try queue.run(.put(settings))
        XCTAssertEqual(try lease(from: queue), "a2")
    }

    func testDeletedOrExpiredJobReplacesNoOther() throws {
        let queue = try ConsumerFixture { ($0.collapse, $0.keep) = (true, true) }
        var expiring = Draft(sender: "s", recipient: "q", content: "a", expires: .after(.seconds(1)))
        expiring.group = "a"
        try send("a1", to: queue)
        try queue.send([expiring])
        let deleted = try XCTUnwrap(send("a2 a3", to: queue).last)
        try queue.request(.deleteMessage(deleted))
        try queue.send([expiring])
        try queue.settle(after: .seconds(3))
        XCTAssertEqual(try lease(from: queue), "a2")
        XCTAssertEqual(try lease(from: queue), "")
        XCTAssertEqual(totals(queue), Departures(expired: 2, collapsed: 1))
    }

    func testOrderedJobHasOneSuccessor() throws {
        let queue = try ConsumerFixture { ($0.collapse, $0.ordered) = (true, true) }
        try send("a1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1")
        try send("a2 a3 a4", to: queue)
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.ack(held("a1")))
        XCTAssertEqual(try lease(from: queue), "a4")
    }

    func testMovedDeadLetterCannotReplaceANewerJob() throws {
        let queue = try ConsumerFixture { ($0.collapse, $0.attempts, $0.deadTo) = (true, 1, "failed") }
        try send("a1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.settle(after: .seconds(31))
        try send("a2", to: queue)
        let copies = try queue.messages(to: "failed")
        guard case .failure(.invalid) = try queue.run(.redriveMoved(copies)) else { return XCTFail("not refused") }
        XCTAssertEqual(try lease(from: queue), "a2")
        XCTAssertEqual(try queue.run(.redriveMoved(copies, discard: true)), .success(.count(1)))
    }

    func testDelayRunsFromTheFirstJobSoThatASteadyStreamIsDelivered() throws {
        let queue = try ConsumerFixture { ($0.collapse, $0.delay) = (true, .milliseconds(2500)) }
        var leased: [String] = []
        for second in 0..<8 {
            try send("a\(second)", to: queue)
            let job = try lease(from: queue)
            if !job.isEmpty { try queue.run(.ack(held(job))) }
            leased.append(job)
            try queue.settle(after: .seconds(1))
        }
        XCTAssertEqual(leased, ["", "", "", "a3", "", "", "", "a7"])
    }

    func testLongGroupIsCollapsedInStepsAndDelaysNoOther() throws {
        try skipUnlessExhaustive()
        let queue = try ConsumerFixture { ($0.collapse, $0.delay) = (true, .seconds(2)) }
        try send("a1! b1", to: queue)
        try queue.settle(after: .seconds(3))
        try send((2...700).map { "a\($0)" }.joined(separator: " "), to: queue)
        queue.scanBudget = 150
        let start = queue.replica.core.applier.appliedIndex
        XCTAssertEqual(try lease(1, from: queue), "a700")
        let steps = try queue.changes(after: start).count { if case .count = $0 { true } else { false } }
        XCTAssertGreaterThan(steps, 2)
        XCTAssertEqual(try lease(from: queue), "b1")
        try queue.run(.ack(held("a700 b1")))
        try send((701...1400).map { "a\($0)" }.joined(separator: " ") + " b2", to: queue)
        try queue.settle(after: .seconds(3))
        XCTAssertEqual([try lease(1, from: queue), try lease(1, from: queue)], ["b2", "a1400"])
        XCTAssertEqual(totals(queue).collapsed, 1398)
    }
}
