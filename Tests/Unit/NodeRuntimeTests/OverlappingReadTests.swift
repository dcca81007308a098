import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import XCTest

@testable import TandemNodeRuntime

/// Reads on a real node that overlap a deletion, a limit or a compaction.
final class OverlappingReadTests: XCTestCase {
    private var cluster: LocalCluster!
    private var replica: NodeRuntime!
    private let room = MessageFilter(recipient: "room")

    override func setUpWithError() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        replica = try XCTUnwrap(cluster.primary().running?.replica)
    }

    override func tearDownWithError() throws { try cluster?.tearDown() }

    @discardableResult
    private func send(to recipient: String = "room", bytes: Int = 1) throws -> UInt64 {
        let replica: NodeRuntime = replica
        let draft = Draft(sender: "a", recipient: recipient, content: String(repeating: "x", count: bytes))
        let payloads = Command.unstampedPayloads(of: [draft])
        let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        guard case .committed(let ids, _, _) = outcome else { throw ReadFailure.storage("\(outcome)") }
        return ids.upperBound
    }

    private func sendNoise(mebibytes: Int) throws {
        for _ in 0..<4 * mebibytes { try send(to: "noise", bytes: 256 << 10) }
    }

    private func keepOnlyTheLatest(of recipient: ExactText) throws {
        let replica: NodeRuntime = replica
        var rule = RetentionRule(name: recipient, recipient: recipient, isPrefix: false)
        rule.limits.maxMessages = 1
        XCTAssertEqual(try cluster.wait { [rule] in replica.retain(.setRule(rule), completion: $0) }, .set)
    }

    private func hideAll(but id: UInt64) throws {
        try keepOnlyTheLatest(of: "room")
        var query = MessageQuery(room, after: 0, through: id, limit: 9)
        query.excess = .hidden
        try cluster.eventually("the limit applies") { () -> Bool? in
            (try? replica.reader.readPage(query))?.messages.map(\.id) == [id] ? true : nil
        }
    }

    private func compact(leaving id: UInt64) throws {
        try hideAll(but: id)
        try sendNoise(mebibytes: 2)
        try keepOnlyTheLatest(of: "noise")
        try cluster.eventually("the log is trimmed") { replica.status.oldestIndex > id ? true : nil }
    }

    private func assertReads(afterBarrier index: UInt64, find id: UInt64, line: UInt = #line) throws {
        for order in MessageQuery.Order.allCases {
            var query = MessageQuery(room, after: 0, through: index, order: order, limit: 9)
            (query.excess, query.latestThrough) = (.hidden, .max)
            XCTAssertEqual(try replica.reader.readPage(query).messages.map(\.id), [id], line: line)
            query.latestThrough = id - 1
            XCTAssertEqual(try replica.reader.readPage(query).messages, [], line: line)
        }
        var filter = MessageFilter()
        filter.participants = ["room"]
        var query = ConversationQuery(filter, limit: 9)
        (query.through, query.showsLatestState) = (index, true)
        let page = try cluster.eventually("the index is ready") { try? replica.reader.conversations(query) }
        XCTAssertEqual(page.conversations.map(\.latest.id), [id], line: line)
        XCTAssertGreaterThanOrEqual(page.position, id, line: line)
    }

    func testAQueuedReadHasTheValueThatReplacedADeletedOne() throws {
        let replica: NodeRuntime = replica
        let (old, new) = (try send(), try send())
        _ = try cluster.wait {
            replica.perform(.deleteMessage(old), key: nil, copies: 1, hold: .seconds(5), next: nil, completion: $0)
        }
        try assertReads(afterBarrier: old, find: new)
    }

    func testAQueuedReadHasTheValueThatDisplacedAnother() throws {
        let (old, new) = (try send(), try send())
        try hideAll(but: new)
        // Any later write shows that the turn with those limits has ended.
        try send(to: "other")
        try assertReads(afterBarrier: old, find: new)
    }

    func testARunningReadKeepsItsDeletionsAndBeginsAgainAfterACompaction() throws {
        let old = try send()
        let reader = replica.reader
        var query = MessageQuery(room, after: 0, through: old, limit: 9)
        var pages: [[UInt64]] = []
        var new: UInt64 = 0
        try reader.readLatestState(within: .seconds(600)) { attempt in
            query.through = attempt.state.index
            if pages.isEmpty {
                new = try send()
                var deleted = IDSet()
                deleted.insert(old)
                reader.hide(deleted)
                pages.append(try reader.visiblePage(query, in: attempt).messages.map(\.id))
                try compact(leaving: new)
            }
            pages.append(try reader.visiblePage(query, in: attempt).messages.map(\.id))
        }
        XCTAssertEqual(pages.first, [old])
        XCTAssertEqual(pages.last, [new])
    }

    func testAFinalAttemptEndsWhereCompactionOvertakesIt() throws {
        let first = try send()
        try sendNoise(mebibytes: 5)
        let old = try send()
        let reader = replica.reader
        let query = MessageQuery(room, after: 0, through: old, limit: 9)
        nonisolated(unsafe) let test = self
        let page = try reader.readLatestState(within: .zero) { attempt in
            let snapshots = { try reader.snapshot(for: attempt) }
            let page = try reader.buildPage(query, snapshots: snapshots) { builder in
                builder.limits = { _ in
                    do {
                        try test.compact(leaving: test.send())
                    } catch {
                        XCTFail("\(error)")
                    }
                    return .visible
                }
            }
            XCTAssertThrowsError(try reader.visiblePage(query, in: attempt), "the page would have neither value")
            return page
        }
        XCTAssertEqual(page.messages.map(\.id), [first])
        XCTAssertLessThan(page.scannedThrough, old)
        XCTAssertTrue(page.more)
    }

    /// The gaps that a stream gets from the query's position on.
    private func gaps(of query: MessageQuery) throws -> [UInt64] {
        var query = query
        (query.excess, query.endsBeforeGap) = (.reportedAsGap, true)
        let page = try replica.reader.readPage(query)
        query.after = page.scannedThrough
        return try [page.forgottenThrough].compactMap { $0 } + (page.more ? gaps(of: query) : [])
    }

    func testANewStreamGetsAGapOnlyForWhatIsHiddenLater() throws {
        // With this much live data, the hidden messages are not worth a compaction.
        try sendNoise(mebibytes: 1)
        let lost = try send(to: "quiet")
        for recipient in ["quiet", "room"] { try send(to: recipient) }
        let last = try send()
        try hideAll(but: last)
        var query = MessageQuery(room, after: 0, through: last, limit: 1)
        query.origin = StreamOrigin(through: last)
        XCTAssertEqual(try gaps(of: query), [])
        query.filter = MessageFilter()
        XCTAssertEqual(try gaps(of: query), [])
        try keepOnlyTheLatest(of: "quiet")
        try cluster.eventually("the loss is reported") { (try? gaps(of: query)) == [lost] ? true : nil }
    }

    func testANewStreamGetsAGapOnlyForALaterCompaction() throws {
        try send()
        let survivor = try send()
        try compact(leaving: survivor)
        var query = MessageQuery(room, after: 0, through: survivor, limit: 1)
        XCTAssertNotEqual(try gaps(of: query), [])
        try cluster.eventually("a stream begins between two carries") { () -> Bool? in
            query.origin = StreamOrigin(through: survivor)
            return (try? gaps(of: query)) == [] ? true : nil
        }
        try compact(leaving: send())
        XCTAssertEqual(try gaps(of: query), [survivor])
    }

    func testANewStreamGetsNoGapForTheCompactionOfOtherRecipients() throws {
        let first = try send(to: "former")
        try send()
        let survivor = try send()
        try compact(leaving: survivor)
        let plain = MessageQuery(room, after: 0, through: survivor, limit: 1)
        var withPeriod = plain
        withPeriod.filter.periods = [.init(MessageFilter(recipient: "former"), through: first)]
        var queries = [plain, withPeriod]
        for place in queries.indices {
            XCTAssertNotEqual(try gaps(of: queries[place]), [])
            queries[place].origin = StreamOrigin(through: survivor)
            XCTAssertEqual(try gaps(of: queries[place]), [])
        }
        let noise = try send(to: "noise")
        try sendNoise(mebibytes: 2)
        try cluster.eventually("the log is trimmed again") { replica.status.oldestIndex > noise ? true : nil }
        for query in queries { XCTAssertEqual(try gaps(of: query), []) }
    }

    func testASurvivorAtACutoverDoesNotConcealAGap() throws {
        let (lost, survivor) = (try send(), try send(to: "quiet"))
        try send()
        let last = try send()
        try compact(leaving: last)
        var query = MessageQuery(MessageFilter(recipient: "other"), after: lost - 1, through: last, limit: 9)
        query.filter.periods = [.init(MessageFilter(), through: survivor)]
        XCTAssertEqual(try gaps(of: query), [survivor - 1])
    }

    func testATrimDuringAPageDoesNotConcealAnEarlierGap() throws {
        let (position, lost, read) = (try send(), try send(), try send())
        // More than one step of a scan.
        try sendNoise(mebibytes: 5)
        let last = try send()
        var query = MessageQuery(room, after: position, through: last, limit: 9)
        query.endsBeforeGap = true
        nonisolated(unsafe) let test = self
        let snapshots = { try self.replica.reader.snapshot() }
        let page = try replica.reader.buildPage(query, snapshots: snapshots) { builder in
            builder.limits = { message in
                do {
                    if message.id == read { try test.compact(leaving: last) }
                } catch {
                    XCTFail("\(error)")
                }
                return message.id == lost ? .beyondLimit(isGap: true) : .visible
            }
        }
        XCTAssertEqual(page.forgottenThrough, lost)
        XCTAssertEqual(page.messages.map(\.id), [read])
        XCTAssertTrue(page.more)
    }

    func testAGapAfterACutoverFollowsTheMessagesBeforeIt() throws {
        let (kept, lost, last) = (try send(to: "former"), try send(), try send())
        try hideAll(but: last)
        var query = MessageQuery(room, after: 1, through: last, limit: 9)
        query.filter.periods = [.init(MessageFilter(recipient: "former"), through: kept)]
        (query.excess, query.endsBeforeGap) = (.reportedAsGap, true)
        let first = try replica.reader.readPage(query)
        XCTAssertEqual(first.messages.map(\.id), [kept])
        XCTAssertNil(first.forgottenThrough)
        query.after = first.scannedThrough
        XCTAssertEqual(try replica.reader.readPage(query).forgottenThrough, lost)
    }
}
