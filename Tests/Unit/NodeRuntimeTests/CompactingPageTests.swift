import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// Pages on a node whose compaction is ahead of its message index.
final class CompactingPageTests: XCTestCase {
    private static let users = (0..<4).map { "user \($0)" }
    private static let keptCount = 400
    /// About 490 KiB, which is less than a third of the kept messages.
    private static let effort = SearchEffort(budget: ScanBudget(entries: 1500))

    private var cluster: LocalCluster!

    override func tearDownWithError() throws { try cluster?.tearDown() }

    private func send(_ drafts: [Draft]) throws {
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        for start in stride(from: 0, to: drafts.count, by: 20) {
            let payloads = Command.unstampedPayloads(of: Array(drafts[start...].prefix(20)))
            let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
            guard case .committed = outcome else { return XCTFail("\(outcome)") }
        }
    }

    /// While the index works through blocks, a queue's jobs pile up in the unindexed part of the log.
    func testFirstPagePassesUnindexedJobsThatFitItsBudget() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        try XCTUnwrap(replica.reader.indexer).stop()
        let job = Draft(sender: "sender", recipient: "jobs", content: String(repeating: "x", count: 40_000))
        let jobs = [Draft](repeating: job, count: ScanBudget.bytesMax * 3 / 4 / 40_000)
        try send([Draft(sender: "sender", recipient: "user", content: "hello")] + jobs)
        try cluster.eventually("the jobs are applied") { replica.status.messageCount > jobs.count ? true : nil }

        let last = replica.status.appliedIndex
        let query = MessageQuery(
            MessageFilter(recipient: "user"),
            after: 0,
            through: last,
            order: .descending,
            limit: 10
        )
        XCTAssertEqual(try replica.reader.readPage(query).messages.map(\.content), ["hello"])
    }

    func testFirstPagesStayFullWhileCompactionOutrunsTheIndex() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        // Two of three messages are noise.
        let drafts = (0..<3 * Self.keptCount).map { number in
            let recipient = number % 3 > 0 ? "noise" : Self.users[number % Self.users.count]
            return Draft(sender: "sender", recipient: recipient, content: String(repeating: "x", count: 4096))
        }
        try send(drafts)
        let indexer = try XCTUnwrap(replica.reader.indexer)
        try cluster.eventually("the index is complete") { () -> Bool? in
            let status = replica.status
            return status.messageCount == drafts.count && indexer.position.rawValue >= status.appliedIndex ? true : nil
        }
        indexer.stop()

        func page(of user: String, order: MessageQuery.Order, after: UInt64 = 0) throws -> QueryResult {
            let (reader, last) = (replica.reader, replica.status.appliedIndex)
            let query = MessageQuery(
                MessageFilter(recipient: user),
                after: after,
                through: last,
                order: order,
                limit: 10
            )
            return try MessageReader.untilIntact(logStart: { reader.log.summary.base.index }) {
                let builder = PageBuilder(query: query, now: reader.now)
                var filler = PageFiller(reader: reader, snapshot: try reader.snapshot(), page: builder)
                try filler.readSources(with: Self.effort)
                return filler.page.page
            }
        }
        func firstPages() throws -> [[UInt64]] {
            try Self.users.map { try page(of: $0, order: .descending).messages.map(\.id) }
        }
        let expected = try firstPages()
        XCTAssertEqual(expected.map(\.count), [10, 10, 10, 10])

        var rule = RetentionRule(name: "noise", recipient: "noise", isPrefix: false)
        rule.limits.maxAge = 1
        let change = RetentionChange.setRule(rule)
        try cluster.eventually("the rule is set") { () -> Bool? in
            (try? cluster.wait { replica.retain(change, completion: $0) }) == .set ? true : nil
        }
        var rounds: [Result<[[UInt64]], any Error>] = []
        try cluster.eventually("the noise is removed") { () -> Bool? in
            let isRemoved = replica.status.messageCount == Self.keptCount
            rounds.append(Result { try firstPages() })
            return isRemoved ? true : nil
        }
        let shortCount = try rounds.flatMap { try $0.get() }.filter { $0.count < 10 }.count
        XCTAssertEqual(shortCount, 0)
        XCTAssertEqual(try firstPages(), expected)

        // A follower that has read all messages passes the blocks in one page.
        let rest = try page(of: Self.users[0], order: .ascending, after: XCTUnwrap(expected[0].first))
        XCTAssertEqual(rest.messages, [])
        XCTAssertFalse(rest.more)
    }
}
