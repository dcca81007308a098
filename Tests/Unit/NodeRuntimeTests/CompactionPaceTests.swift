import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Compaction keeps the pace of the message index, but never depends on it.
final class CompactionPaceTests: XCTestCase {
    private static let userCount = 5000
    private static let contentBytes = 2000

    private var cluster: LocalCluster?
    private var pace = CompactionPace()
    private var now = Instant.zero

    override func tearDownWithError() throws { try cluster?.tearDown() }

    /// Asks as the replica does, and returns how long one run waits.
    private func wait(at position: UInt64, lagBytes: Int = CompactionPace.lagBytesMax + 1) throws -> Duration {
        let began = now
        pace.beginTurn()
        while pace.waits(for: .init(position: LogIndex(position), bytes: lagBytes), at: now) {
            now = try XCTUnwrap(pace.nextCheck)
            pace.beginTurn()
        }
        XCTAssertNil(pace.nextCheck)
        return now.since(began)
    }

    func testRunWaitsForALimitedTimeAndOnlyWhileTheIndexLags() throws {
        XCTAssertEqual(try wait(at: 1, lagBytes: CompactionPace.lagBytesMax), .zero)
        for position in UInt64(1)...20 { XCTAssertEqual(try wait(at: position), CompactionPace.waitMax) }
    }

    func testStuckIndexDelaysNoFurtherRunUntilItAdvances() throws {
        let waits = try (0..<1000).map { _ in try wait(at: 1) }
        XCTAssertEqual(waits.reduce(.zero, +), CompactionPace.stallMax)
        XCTAssertEqual(try wait(at: 2), CompactionPace.waitMax)
    }

    func testListsOfConversationsSucceedDuringAnErasure() throws {
        try skipUnlessExhaustive()
        let replica = try startNode(withHistoryBytes: 3 * ScanBudget.bytesMax)
        let cluster = try XCTUnwrap(cluster)
        var filter = MessageFilter()
        filter.participants = ["user 7"]
        var query = ConversationQuery(filter, limit: 10)
        query.showsLatestState = true
        var results: [Result<ConversationResult?, ReadFailure>] = []
        try erase(on: replica) {
            results.append(try cluster.wait { replica.reader.conversations(query, completion: $0) })
        }
        let failures = results.filter { (try? $0.get())?.conversations.count != 1 }
        XCTAssertEqual(failures.count, 0, "of \(results.count) lists, such as \(failures.prefix(1))")
    }

    /// A wait before each of its 400 runs would exceed the test's timeout.
    func testErasureFinishesWithAHungIndex() throws {
        try skipUnlessExhaustive()
        let replica = try startNode(withHistoryBytes: 50 << 20)
        try XCTUnwrap(replica.reader.indexer).stop()
        try erase(on: replica)
    }

    /// Returns once the index has the history.
    private func startNode(withHistoryBytes bytes: Int) throws -> NodeRuntime {
        let cluster = try LocalCluster(1)
        self.cluster = cluster
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let content = String(repeating: "x", count: Self.contentBytes)
        let batchSize = 200
        for first in stride(from: 0, to: bytes / Self.contentBytes, by: batchSize) {
            let drafts = (first..<first + batchSize).map { number in
                Draft(sender: "shop", recipient: "user \(number % Self.userCount)", content: content)
            }
            let payloads = Command.unstampedPayloads(of: drafts)
            let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
            guard case .committed = outcome else { throw LocalCluster.TimedOut(description: "\(outcome)") }
        }
        let indexer = try XCTUnwrap(replica.reader.indexer)
        try cluster.eventually("the index is complete") { indexer.lag?.bytes == 0 ? true : nil }
        return replica
    }

    /// Removes one message, and calls `meanwhile` until the erasure has copied all others.
    private func erase(on replica: NodeRuntime, meanwhile: () throws -> Void = {}) throws {
        let cluster = try XCTUnwrap(cluster)
        let last = replica.status.appliedIndex
        _ = try cluster.send("secret", to: cluster.primary(), recipient: "brief")
        var rule = RetentionRule(name: "brief", recipient: "brief", isPrefix: false)
        rule.limits.maxAge = 1
        let erasing = RetentionChange.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 3_600_000))
        for change in [.setRule(rule), erasing] {
            XCTAssertEqual(try cluster.wait { replica.retain(change, completion: $0) }, .set)
        }
        try cluster.eventually("the erasure") { () -> Result<Void, any Error>? in
            let result = Result(catching: meanwhile)
            if case .failure = result { return result }
            return replica.reader.contents.withLock { $0.cutThrough } > last ? result : nil
        }.get()
    }
}
