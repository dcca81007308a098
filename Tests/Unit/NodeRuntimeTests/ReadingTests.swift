import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemStorage
import XCTest

@testable import TandemNodeRuntime

/// Gaps and start times, on one real replica.
final class ReadingTests: XCTestCase {
    func testDeletedMessagesAreReportedAsAGapOnlyIfRetentionWasEverSet() throws {
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let node = try cluster.primary()
        for _ in 1...8 { _ = try cluster.send("x", to: node) }
        let log = try XCTUnwrap(node.running?.directory.log)
        let reader = MessageReader(log: log, indexer: nil, threadsMax: 1, waitingMax: 9, onCorruption: {})
        var broker = Broker()
        for id in 1...8 as ClosedRange<UInt64> { broker.recordMessage(at: id) }
        func gap(after directives: Directive...) throws -> UInt64? {
            for directive in directives { broker.apply(directive, at: broker.appliedIndex + 1) }
            reader.publish(LogContents(broker))
            reader.classifyRemovals(in: broker)
            let query = MessageQuery(after: 2, through: 8, limit: 9)
            let page = try cluster.wait { reader.page(query, completion: $0) }.get()
            XCTAssertEqual(page.messages.first?.id, broker.forgottenThrough + 1)
            return page.forgottenThrough
        }
        XCTAssertNil(try gap(after: .forget(through: 5)))
        let (limited, unlimited) = (RetentionPolicy(maxMessages: 2), RetentionPolicy())
        XCTAssertEqual(try gap(after: .retain(limited), .forget(through: 6), .retain(unlimited)), 6)
    }

    func testSubscribersGetNoMessagesBeforeTheirStartTime() throws {
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let node = try cluster.primary()
        let replica = try XCTUnwrap(node.running?.replica)
        for (since, expected) in [(Timestamp(millisecondsSinceEpoch: 1), ["new"]), (.latest, [])] {
            var filter = MessageFilter(recipient: "bob")
            filter.since = since
            var subscription: MessageSubscription?
            let contents: [String] = try cluster.wait { done in
                subscription = replica.subscribe(to: filter) { news in
                    if case .messages(let batch) = news { done(batch.messages.map(\.content)) }
                    if case .passed = news, expected.isEmpty { done([]) }
                }
                do { _ = try cluster.send("new", to: node) } catch { XCTFail("\(error)") }
            }
            subscription?.cancel()
            XCTAssertEqual(contents, expected)
        }
    }

    func testReadIsRetriedForAsLongAsTrimsInterruptIt() throws {
        var start = LogIndex(0)
        let outOfRange = StorageError(.outOfRange, "trimmed")
        func read() throws -> UInt64 {
            guard start.rawValue < 9 else { return start.rawValue }
            start = start.next
            throw outOfRange
        }
        let trims = try MessageReader.untilIntact(logStart: { start }, read)
        XCTAssertEqual(trims, 9)
        XCTAssertThrowsError(try MessageReader.untilIntact(logStart: { start }, { throw outOfRange })) {
            XCTAssertEqual(($0 as? StorageError)?.code, .outOfRange, "without a trim, the error is real")
        }
    }
}
