import TandemBroker
import TandemCollections
import TandemRaft
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemReplica

/// Filters, groups and priorities of consumers.
final class LaneTests: LaneTestCase {
    func testGroupsTakeTurnsAcrossLeasesAndIdlePeriods() throws {
        let queue = try ConsumerFixture()
        try send("a1 a2 a3 a4 b1 b2 -1 c1", to: queue)
        var order: [String] = []
        for _ in 0..<8 {
            order.append(try lease(1, from: queue))
            try queue.settle(after: .seconds(3))
        }
        XCTAssertEqual(order, ["-1", "a1", "b1", "c1", "a2", "b2", "a3", "a4"])
    }

    /// Leasing the plain job would move the stored frontier past the group that has no lane yet.
    func testPlainJobWaitsForAnEarlierGroupWhileThereAreTooManyLanes() throws {
        var tuning = ReplicaSettings.Tuning()
        tuning.leasing.lanesMax = 1
        let queue = try ConsumerFixture(tuning: tuning)
        try send("a1 a2", to: queue)
        XCTAssertEqual(try lease(1, from: queue), "a1")
        try send("b1 -1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a2")
        XCTAssertEqual(try lease(from: queue), "b1 -1")
    }

    func testOneLeaseFillsUpFromAllGroupsAndLeavesAPlainPosition() throws {
        let queue = try ConsumerFixture()
        let ids = try send("a1 a2 a3 b1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 b1 a2 a3")
        XCTAssertEqual(queue.consumer?.after, ids.last)
        XCTAssertTrue(queue.replica.core.consumers.snapshot.state.lanes.isEmpty)
    }

    func testOrderedConsumerLeasesOneJobOfEachGroupAndAFailureDelaysOnlyItsGroup() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try send("a1 a2 b1 b2 b3 -1 -2", to: queue)
        XCTAssertEqual(try lease(from: queue), "-1 a1 b1")
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.nack(held("a1"), delay: .seconds(5)))
        try queue.run(.ack(held("b1")))
        XCTAssertEqual(try lease(from: queue), "b2")
        try queue.settle(after: .seconds(6))
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.run(.nack(held("a1"), dead: true))
        XCTAssertEqual(try lease(from: queue), "a2")
    }

    func testBatchFillsUpFromOneGroupAndLocksItUntilNoJobIsLeased() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.maxBatchPerGroup) = (true, 3) }
        try send("a1 b1 a2 b2 a3 a4 a5", to: queue)
        XCTAssertEqual(try lease(4, from: queue), "a1 a2 a3 b1")
        try queue.run(.ack(held("a1")))
        try queue.run(.release(held("a2")))
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.release(held("a3")))
        XCTAssertEqual(try lease(from: queue), "a2 a3 a4")
    }

    func testBatchThatTimedOutCannotBeAcknowledgedAndReturnsInOrder() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.maxBatchPerGroup, $0.backoff) = (true, 10, []) }
        try send("a1 a2 a3", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 a2 a3")
        try queue.run(.nack(held("a2"), delay: .seconds(40)))
        try queue.settle(after: .seconds(31))
        XCTAssertEqual(try queue.run(.ack(held("a3"))), .failure(.leaseLost(held("a3"))))
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.run(.ack(held("a1")))
        XCTAssertEqual(try lease(from: queue), "")
        try queue.settle(after: .seconds(10))
        XCTAssertEqual(try lease(from: queue), "a2 a3")
    }

    func testBatchDoesNotReorderAGroupWithSeveralPriorities() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.maxBatchPerGroup) = (true, 10) }
        try send("a1 a2! a3 a4", to: queue)
        for expected in ["a1", "a2!", "a3 a4"] {
            XCTAssertEqual(try lease(from: queue), expected)
            try queue.run(.ack(held(expected)))
        }
    }

    func testDelayHoldsEachJobAndWakesAWaitingLease() throws {
        let queue = try ConsumerFixture { $0.delay = .seconds(5) }
        try send("a1 -1", to: queue)
        try queue.settle(after: .seconds(3))
        try send("a2", to: queue)
        let waiting = queue.start(.lease(max: 10, wait: .seconds(20)))
        try queue.settle(after: .seconds(1))
        XCTAssertNil(waiting.leased)
        try queue.settle(after: .seconds(2))
        XCTAssertEqual(waiting.leased?.map(\.message.content).sorted(), ["-1", "a1"])
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.put(ConsumerSettings(recipient: "q")))
        XCTAssertEqual(try lease(from: queue), "a2")
    }

    func testDelayDoesNotBlockJobsAfterTheClockIsSetBack() throws {
        let queue = try ConsumerFixture { $0.delay = .seconds(5) }
        try send("a1", to: queue)
        queue.replica.wallOffset = -3_600_000_000
        try queue.settle(after: .seconds(30))
        try send("b1", to: queue)
        try queue.settle(after: .seconds(11))
        XCTAssertEqual(try lease(from: queue), "a1 b1")
    }

    func testGroupLimitAppliesToNewJobsRetriesAndResumedLeasesAndCanBeRaised() throws {
        let queue = try ConsumerFixture { ($0.maxLeasedPerGroup, $0.backoff) = (2, [.seconds(10)]) }
        try send("a1 a2 a3 a4 a5 b1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 b1 a2")
        try queue.run(.ack(held("b1")))
        try queue.settle(after: .seconds(31))
        XCTAssertEqual(try lease(from: queue), "a3 a4")
        XCTAssertEqual(try queue.run(.extend(held("a1"))), .failure(.leaseLost(held("a1"))))
        try queue.settle(after: .seconds(13))
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.ack(held("a3")))
        // The jitter of the backoff decides which retry is due first.
        let first = try lease(from: queue)
        XCTAssertTrue(["a1", "a2"].contains(first), first)
        try queue.run(.put(ConsumerSettings(recipient: "q")))
        XCTAssertEqual(try lease(from: queue), first == "a1" ? "a2 a5" : "a1 a5")
    }

    /// Leases repeatedly, as a slow worker does. Every job fails, and is due again at once.
    private func failAll(_ max: Int, times: Int, of queue: ConsumerFixture) throws -> [String] {
        try (0..<times).map { _ in
            let jobs = try lease(max, from: queue)
            try queue.settle(after: .seconds(3))
            try queue.run(.nack(held(jobs), delay: .zero))
            return jobs
        }
    }

    func testFailingJobsStarveNeitherUnreadJobsNorOtherRetries() throws {
        let queue = try ConsumerFixture()
        try send("-1 -2 -3 -4 -5", to: queue)
        let expected = ["-1 -2", "-1 -2", "-3 -4", "-1 -2", "-5 -3", "-1 -4", "-2 -3"]
        XCTAssertEqual(try failAll(2, times: 7, of: queue), expected)
    }

    func testFailingGroupOfAnOrderedConsumerDoesNotStarveOtherGroups() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try send("a1 a2 b1", to: queue)
        XCTAssertEqual(try failAll(1, times: 5, of: queue), ["a1", "a1", "b1", "a1", "b1"])
    }

    func testRedriveDoesNotStarveUnreadJobs() throws {
        let queue = try ConsumerFixture()
        try send("a1 a2 a3", to: queue)
        try queue.run(.nack(held(try lease(from: queue)), dead: true))
        try queue.run(.redrive(ids: nil))
        try send("b1", to: queue)
        XCTAssertEqual(try (0..<4).map { _ in try lease(1, from: queue) }, ["a1", "b1", "a2", "a3"])
    }

    func testFailingJobSharesTheLimitOfItsGroupWithUnreadJobs() throws {
        let queue = try ConsumerFixture { $0.maxLeasedPerGroup = 1 }
        try send("a1 a2", to: queue)
        for expected in ["a1", "a1", "a2"] {
            XCTAssertEqual(try lease(from: queue), expected)
            // Another worker's request uses up the turn of the unread jobs while the group is at its limit.
            XCTAssertEqual(try lease(from: queue), "")
            try queue.run(.nack(held(expected), delay: .zero))
        }
    }

    func testFIFOQueueReturnsItsFirstJobWhileLaterOnesAreInFlight() throws {
        let queue = try ConsumerFixture {
            ($0.ordered, $0.maxBatchPerGroup, $0.labels) = (true, 10, [ConsumerSettings.retentionPeriodLabel: "600"])
        }
        try send("a1 a2 a3 a4", to: queue)
        XCTAssertEqual(try lease(3, from: queue), "a1 a2 a3")
        try queue.run(.nack(held("a3"), delay: .zero))
        XCTAssertEqual(try lease(from: queue), "")
        try queue.run(.nack(held("a1"), delay: .zero))
        XCTAssertEqual(try lease(from: queue), "a1")
        try queue.run(.ack(held("a1 a2")))
        XCTAssertEqual(try lease(from: queue), "a3 a4")
    }

    func testHigherPriorityComesBeforeOlderJobsAndRetries() throws {
        let queue = try ConsumerFixture()
        try send("-1 -2 -3", to: queue)
        XCTAssertEqual(try lease(1, from: queue), "-1")
        try queue.run(.release(held("-1")))
        try send("-4! a1!", to: queue)
        XCTAssertEqual(try lease(4, from: queue), "-4! a1! -1 -2")
    }

    func testPriorityMovesItsWholeGroupForwardInAnOrderedConsumer() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        try send("a1 a2 b1 b2! b3", to: queue)
        var order: [String] = []
        for _ in 0..<5 {
            order.append(try lease(1, from: queue))
            try queue.run(.ack(held(order[order.count - 1])))
        }
        XCTAssertEqual(order, ["b1", "b2!", "a1", "b3", "a2"])
    }

    func testRedriveOfPackedDeadLettersKeepsTheOrderOfEachGroup() throws {
        try skipUnlessExhaustive()
        let queue = try ConsumerFixture { $0.ordered = true }
        let count = ConsumerLimits.detailedDeadLetters * 6 / 10
        try queue.run(.put(ConsumerSettings(recipient: "q")))
        try send((1...count).map { $0 == 9 ? "a9 c1" : "a\($0) b\($0)" }.joined(separator: " "), to: queue)
        for _ in 0..<2 { try queue.run(.nack(held(try lease(count, from: queue)), dead: true)) }
        var ordered = ConsumerSettings(recipient: "q")
        ordered.ordered = true
        try queue.run(.put(ordered))
        try queue.run(.redrive(ids: nil))
        XCTAssertFalse(queue.replica.core.consumers.snapshot.state.open["q"]?.packed.redriven.isEmpty ?? true)
        try send("c2", to: queue)
        for number in 1...3 {
            XCTAssertEqual(try lease(from: queue), "a\(number) b\(number)")
            try queue.run(.ack(held("a\(number) b\(number)")))
        }
    }

    func testJobsThatWereHandledAheadOfThePositionAreNotProtectedFromRetention() throws {
        let queue = try ConsumerFixture { ($0.ordered, $0.keep) = (true, true) }
        try send("a1 a2 b1", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 b1")
        try queue.run(.ack(held("b1")))
        let state = try ConsumerState(decoding: queue.replica.core.consumers.snapshot.state.encoded[...])
        XCTAssertEqual(state, queue.replica.core.consumers.snapshot.state)
        XCTAssertLessThanOrEqual(state.encoded.count, state.encodedSize)
        let unhandled = try queue.messages(to: "q").filter {
            !MessageClaims(state).awaiting($0.id, $0.envelope).isEmpty
        }
        XCTAssertEqual(unhandled.map(\.content), ["a1", "a2"])
    }

    func testSeekAndAckThroughApplyToAllLanes() throws {
        let queue = try ConsumerFixture { $0.ordered = true }
        let ids = try send("a1 a2 a3 b1 b2", to: queue)
        XCTAssertEqual(try lease(from: queue), "a1 b1")
        try queue.run(.ackThrough(ids[1]))
        XCTAssertEqual(try lease(from: queue), "a3")
        try queue.run(.seek(.after(ids[0]), skip: false))
        XCTAssertEqual(try lease(from: queue), "a2 b1")
    }

    func testFilterSelectsByPrefixAndAttributeAndSurvivesItsEncoding() throws {
        let queue = try ConsumerFixture {
            ($0.recipient, $0.filter.recipientPrefix, $0.filter.match) = (nil, "orders.", ["kind": ["lost", "paid"]])
        }
        let drafts = [("orders.eu", "paid"), ("orders.eu", "new"), ("orders", "paid"), ("orders.us", "lost")].map {
            var draft = Draft(sender: "s", recipient: $0, content: "\($0):\($1)")
            draft.attributes = ["kind": $1]
            return draft
        }
        // The first messages are read from the log, and the second ones are observed.
        for _ in 0..<2 {
            try queue.send(drafts)
            XCTAssertEqual(try lease(from: queue), "orders.eu:paid orders.us:lost")
        }
        XCTAssertEqual(queue.consumer?.settings.filter.match, ["kind": ["lost", "paid"]])
    }
}
