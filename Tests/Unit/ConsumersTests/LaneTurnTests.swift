import TandemBroker
import TandemCollections
import XCTest

@testable import TandemConsumers

/// The turns of groups in large leases, and leases during the discovery of a large backlog.
final class LaneTurnTests: XCTestCase {
    /// Sends a job to the group of each letter.
    private func send(_ groups: String, times: Int = 1, to queue: DispatchFixture) {
        for group in String(repeating: groups, count: times) { queue.send(group: String(group)) }
    }

    private func lease(_ max: Int, from queue: DispatchFixture) throws -> String {
        try queue.lease(max).map(\.message.lane.group.text).joined()
    }

    func testLaterTurnsTakeAQuarterOfTheLeaseWithinTheLimits() throws {
        let longest = "abc" + String(repeating: "a", count: 25) + "b"
        let cases: [(max: Int, start: String, configure: (inout ConsumerSettings) -> Void)] = [
            (7, "abcabca", { _ in }), (12, "abcaaabbbccc", { _ in }), (200, longest, { _ in }),
            (100, "abcaabbc", { $0.maxLeased = 8 }), (100, "abcaabbcc", { $0.maxLeasedPerGroup = 3 }),
        ]
        for (max, start, configure) in cases {
            let queue = try DispatchFixture(configure)
            send("abc", times: 30, to: queue)
            XCTAssertEqual(String(try lease(max, from: queue).prefix(start.count)), start)
        }
    }

    func testExampleOfTheDesignPage() throws {
        let queue = try DispatchFixture()
        // The example assumes that all jobs are in memory.
        queue.dispatcher.context.activate(try XCTUnwrap(queue.dispatcher.state["q"])).prefetch = 1000
        send("abc", times: 30, to: queue)
        XCTAssertEqual(try lease(13, from: queue), "abcaaabbbccca")
        XCTAssertEqual(try lease(13, from: queue), "aabbbcccaaabb")
        send("x", to: queue)
        XCTAssertEqual(try lease(13, from: queue), "xbcccaaabbbcc")
    }

    func testSmallLeasesContinueTheRound() throws {
        let queue = try DispatchFixture()
        send("abc", times: 10, to: queue)
        XCTAssertEqual(try (0..<3).map { _ in try lease(4, from: queue) }, ["abca", "bcab", "cabc"])
    }

    func testGroupsGetEqualSharesFromWorkersWithDifferentBatchSizes() throws {
        let queue = try DispatchFixture()
        send("abcde", times: 100, to: queue)
        var leased = ""
        for _ in 0..<15 {
            for max in [20, 1] { leased += try lease(max, from: queue) }
        }
        for group in "abcde" { XCTAssertEqual(leased.count { $0 == group }, 63, accuracy: 12, leased) }
    }

    func testSmallGroupWaitsForOneJobOfEachLargeGroupThatArrivesWithIt() throws {
        for hasRunningWorker in [false, true] {
            let queue = try DispatchFixture()
            if hasRunningWorker {
                send("z", to: queue)
                XCTAssertEqual(try lease(12, from: queue), "z")
            }
            send("abcdefghijklmnopqrst", times: 10, to: queue)
            send("X", to: queue)
            let leased = try lease(12, from: queue) + lease(12, from: queue)
            XCTAssertTrue(leased.contains("X"), leased)
        }
    }

    func testGroupsGetEqualSharesIfTheirTurnsDoNotFitTheLease() throws {
        for (groups, max) in [("abcde", 13), ("abc", 12), ("ab", 15)] {
            let queue = try DispatchFixture()
            send(groups, times: 100, to: queue)
            let leased = try (0..<12).map { _ in try lease(max, from: queue) }.joined()
            for group in groups {
                XCTAssertEqual(leased.count { $0 == group }, 12 * max / groups.count, accuracy: 6, leased)
            }
        }
    }

    func testNewGroupLimitCountsTheRunningJobsAlsoAfterARestart() throws {
        let queue = try DispatchFixture()
        send("ab", times: 4, to: queue)
        XCTAssertEqual(try lease(3, from: queue), "aba")
        let state = queue.dispatcher.state
        var consumer = try XCTUnwrap(state["q"])
        XCTAssertEqual(state.open["q"]?.groups.isEmpty, true)
        XCTAssertEqual(ConsumerSnapshot(state).activeGroups(of: consumer).map { $0.leased }, [2, 1])

        consumer.settings.maxLeasedPerGroup = 2
        try queue.run(.put(consumer.settings))
        XCTAssertEqual(try lease(3, from: queue), "b")
        try queue.failOver()
        XCTAssertEqual(try lease(3, from: queue), "")
    }

    func testNewGroupDoesNotWaitForARoundOfLongTurns() throws {
        let queue = try DispatchFixture()
        send("abcdefghijkl", times: 20, to: queue)
        XCTAssertEqual(try lease(8, from: queue), "abcdefgh")
        send("XY", to: queue)
        XCTAssertEqual(try lease(8, from: queue).prefix(2), "XY")
    }

    func testSteadyFlowOfNewGroupsLeavesOldOnesHalfOfTheJobs() throws {
        let queue = try DispatchFixture()
        send("abcdefghijklmnopqrst", times: 12, to: queue)
        var leased = try lease(8, from: queue)
        for _ in 0..<20 {
            send("STUVWXYZ".filter { !hasLane($0, in: queue) }, to: queue)
            leased += try lease(8, from: queue)
        }
        XCTAssertEqual(leased.count(where: \.isLowercase), leased.count / 2, accuracy: 16)
    }

    private func hasLane(_ group: Character, in queue: DispatchFixture) -> Bool {
        queue.dispatcher.context.queues["q"]?.lanes.lanes(of: ExactText(String(group))).isEmpty == false
    }

    /// A backlog that takes 20 reads to discover, with an urgent job of the group "U" at its end.
    private func backlog(readTime: Duration, _ configure: (inout ConsumerSettings) -> Void = { _ in }) throws
        -> DispatchFixture
    {
        let queue = try DispatchFixture(configure)
        queue.scanBudget = 10
        queue.readTime = readTime
        for _ in 0..<199 { queue.send(group: "a", priority: 5) }
        queue.send(group: "U", priority: 9)
        return queue
    }

    func testLeaseWaitsForAQuickDiscovery() throws {
        XCTAssertEqual(try lease(1, from: backlog(readTime: .milliseconds(1))), "U")
    }

    func testSlowDiscoveryServesKnownLanesAndContinuesWithoutRequests() throws {
        let queue = try backlog(readTime: .milliseconds(100))
        XCTAssertEqual(try lease(1, from: queue), "a")
        XCTAssertLessThan(queue.readCount, 8)
        try queue.completeReads()
        XCTAssertEqual(try lease(1, from: queue), "U")
    }

    func testLeaseIsNotEmptyWhileAnUndiscoveredGroupHasAJob() throws {
        let queue = try backlog(readTime: .milliseconds(100)) { $0.ordered = true }
        queue.send(group: "b")
        XCTAssertEqual(try (0..<4).map { _ in try lease(1, from: queue) }, ["a", "U", "b", ""])
    }

    /// The plain lane is blocked here, so no search of it makes the request wait.
    func testLeaseWaitsForTheDiscoveryIfAllKnownLanesAreBlocked() throws {
        let queue = try DispatchFixture { $0.ordered = true }
        queue.scanBudget = 10
        queue.readTime = .milliseconds(100)
        for number in 1..<200 { queue.send(group: number.isMultiple(of: 2) ? "a" : nil) }
        queue.send(group: "b")
        XCTAssertEqual(try (0..<3).flatMap { _ in try queue.lease(1).map(\.lease.id) }.sorted(), [1, 2, 200])
    }

    func testCollapsingQueueWaitsForASlowDiscovery() throws {
        let queue = try backlog(readTime: .milliseconds(100)) { $0.collapse = true }
        XCTAssertEqual(try (0..<3).flatMap { _ in try queue.lease(1).map(\.lease.id) }, [200, 199])
    }

    func testOneReadAddsABoundedNumberOfLanesAndSkipsNone() {
        let lanes = LaneSet(MessageFilter(), nil, lastMessage: 9000, cache: MessageCache())
        // The lanes share their lower bounds in threes, and can be separated only where the bound changes.
        let found = (0..<UInt64(2500)).map {
            (lane: LaneKey(group: ExactText("\($0)"), priority: 4), first: $0 / 3 + 1)
        }
        for count in [1002, 2004, 2500] {
            lanes.completeDiscovery(of: found.filter { $0.first > lanes.discovered }, through: 9000, wanted: 9000)
            XCTAssertEqual(lanes.count, count)
        }
        XCTAssertEqual(lanes.frontier, .max)
    }
}
