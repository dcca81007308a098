import Foundation
import TandemBroker
import TandemConsumers
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemStorage
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Filtered reads while the message index lags by more than one page's scan budget.
final class IndexTests: XCTestCase {
    private var cluster: LocalCluster?
    private var directory = ""

    override func tearDownWithError() throws {
        try cluster?.tearDown()
        cluster = nil
        if !directory.isEmpty { try FileManager.default.removeItem(atPath: directory) }
    }

    func testLagFromACatchUpCountsAsBuildingAndLagFromLoadDoesNot() throws {
        try skipUnlessExhaustive()
        var early: BackgroundIndexer?
        let log = try makeLog { empty in
            early = makeIndexer(empty, MessageIndexStore.open(path: directory + "/view.db") { _ in true })
        }
        let indexer = try XCTUnwrap(early)
        let last = log.summary.last.index
        indexer.advance(to: last)
        indexer.recordDistance()
        XCTAssertFalse(indexer.isBuilding)
        XCTAssertTrue(indexer.isOverloaded)
        indexer.catchUp(through: last)
        indexer.recordDistance()
        XCTAssertTrue(indexer.isBuilding)
        XCTAssertFalse(indexer.isOverloaded)
        indexer.start()
        defer { indexer.stop() }
        try cluster?.eventually("the index is built") { indexer.isBuilding ? nil : true }
    }

    func testFilteredReadFailsFastWhileIndexIsBeingBuilt() throws {
        try skipUnlessExhaustive()
        let log = try makeLog()
        let last = log.summary.last.index
        let indexer = makeIndexer(log, MessageIndexStore.open(path: directory + "/view.db") { _ in true })
        let reader = reader(log, indexer)
        indexer.advance(to: last)
        indexer.recordDistance()
        guard case .building = indexer.condition else { return XCTFail("\(indexer.condition)") }
        guard case .failure(.indexing) = try page(reader, through: last) else { return XCTFail("an answer") }
        let count = try cluster?.wait {
            reader.count(MessageFilter(recipient: "bob"), after: 0, through: last.rawValue, limit: 9, completion: $0)
        }
        guard case .failure(.indexing) = count else { return XCTFail("an incomplete count") }
        // The end of the log is within the scan budget.
        let late = try page(reader, after: last.rawValue - 5, through: last).get()
        XCTAssertEqual(late.messages.map(\.content), ["at last"])
        indexer.start()
        defer { indexer.stop() }
        try cluster?.eventually("the index is made") { indexer.position == last ? true : nil }
        let found = try page(reader, through: last).get()
        XCTAssertEqual(found.messages.map(\.content), ["at last"])
        XCTAssertFalse(found.more)
    }

    func testReadsScanLogAndIndexerRetriesIfIndexCannotBeCreated() throws {
        try skipUnlessExhaustive()
        let log = try makeLog()
        let last = log.summary.last.index
        // A regular file where the index's directory should be.
        try Data([1]).write(to: URL(fileURLWithPath: directory + "/obstacle"))
        let indexer = makeIndexer(log, MessageIndexStore.open(path: directory + "/obstacle/view.db") { _ in true })
        let reader = reader(log, indexer)
        indexer.start()
        defer { indexer.stop() }
        indexer.advance(to: last)
        try cluster?.eventually("it can't be made") { if case .stuck = indexer.condition { true } else { nil } }
        let first = try page(reader, through: last).get()
        XCTAssertEqual(first.messages.count, 0)
        XCTAssertTrue(first.more, "\(first.scannedThrough) of \(last) entries are too much for one page")
        let second = try page(reader, after: first.scannedThrough, through: last).get()
        XCTAssertEqual(second.messages.map(\.content), ["at last"])
        try FileManager.default.removeItem(atPath: directory + "/obstacle")
        try FileManager.default.createDirectory(atPath: directory + "/obstacle", withIntermediateDirectories: true)
        try cluster?.eventually("the index is made, though nothing is written") {
            indexer.position == last ? true : nil
        }
    }

    func testIndexerResumesAfterAnEntryWasMissingFromTheLog() throws {
        try skipUnlessExhaustive()
        let log = try makeLog()
        let last = log.summary.last.index
        let indexer = makeIndexer(log, MessageIndexStore.open(path: directory + "/view.db") { _ in true })
        indexer.forget(through: last.next)
        indexer.advance(to: last)
        indexer.start()
        defer { indexer.stop() }
        // Aim the next wake-up at the indexer's pause of 250 ms. The index must be built whenever it arrives.
        Thread.sleep(forTimeInterval: 0.1)
        indexer.forget(through: .zero)
        try cluster?.eventually("the index is built") { indexer.position == last ? true : nil }
    }

    func testPagesAndCountsSkipDeletedMessagesInLogAndIndex() throws {
        try skipUnlessExhaustive()
        let log = try makeLog()
        let (cluster, last) = (try XCTUnwrap(cluster), log.summary.last.index)
        let store = MessageIndexStore.open(path: directory + "/view.db") { _ in true }
        let indexer = makeIndexer(log, store)
        let reader = reader(log, indexer)
        var deleted = IDSet()
        deleted.insert(last.rawValue)
        deleted.insert(last.rawValue - 2)
        reader.hide(deleted)
        func count(_ recipient: String?, limit: Int = 9) throws -> Int {
            let (filter, end) = (MessageFilter(recipient: recipient), last.rawValue)
            return try cluster.wait { reader.count(filter, after: end - 4, through: end, limit: limit, completion: $0) }
                .get().count
        }
        func check(_ source: String) throws {
            XCTAssertEqual(try [count(nil), count("carol"), count("bob"), count(nil, limit: 1)], [2, 2, 0, 1], source)
            XCTAssertEqual(try page(reader, after: last.rawValue - 1, through: last).get().messages, [], source)
        }
        try check("log")
        indexer.start()
        indexer.advance(to: last)
        try cluster.eventually("the index is built") { indexer.position == last ? true : nil }
        indexer.stop()
        try check("index in memory")
        try store.write()
        try check("index on disk")
        XCTAssertThrowsError(try cluster.wait { reader.message(id: last.rawValue, completion: $0) }.get())
        var replay = MessageQuery(after: last.rawValue - 1, through: last.rawValue, limit: 1)
        replay.withExpired = true
        XCTAssertEqual(try cluster.wait { reader.page(replay, completion: $0) }.get().messages.count, 1)
    }

    func testCountThatRunsOutOfWorkSaysWhereAndTheNextOneContinuesThere() throws {
        try skipUnlessExhaustive()
        let log = try makeLog()
        let last = log.summary.last.index.rawValue
        let reader = MessageReader(log: log, indexer: nil, threadsMax: 1, waitingMax: 9, onCorruption: {})
        let counts = try (0..<2).map { _ in
            try XCTUnwrap(cluster).wait {
                reader.count(MessageFilter(recipient: "bob"), after: 0, through: last, limit: 9, completion: $0)
            }.get()
        }
        XCTAssertEqual(counts.map(\.count), [0, 1])
        XCTAssertEqual(counts.map(\.stoppedAt), [counts[0].emptyThrough, nil])
    }

    func testFilteredReadsEndTheWaitForAFullBatch() throws {
        let log = try makeLog(largeMessages: 1)
        let last = log.summary.last.index
        let indexer = BackgroundIndexer(
            log: log,
            store: MessageIndexStore.open(path: directory + "/view.db") { _ in true },
            logger: LocalCluster.logger,
            batchTimeout: .seconds(3600),
            onCorruption: {}
        )
        let (cluster, reader) = (try XCTUnwrap(cluster), reader(log, indexer))
        indexer.start()
        defer { indexer.stop() }
        indexer.advance(to: last)
        let unfiltered = MessageQuery(after: 0, through: last.rawValue, limit: 10)
        _ = try cluster.wait { reader.page(unfiltered, completion: $0) }.get()
        _ = try page(reader, after: last.rawValue - 1, through: last).get()
        XCTAssertEqual(indexer.position, .zero, "the index would not have made these reads faster")
        XCTAssertEqual(try page(reader, through: last).get().messages.map(\.content), ["at last"])
        try cluster.eventually("the batch is indexed") { indexer.position == last ? true : nil }
    }

    func testShortDescendingPageWaitsForALaggingIndex() throws {
        let (log, indexer) = try makeLogWithLaggingIndex()
        let (cluster, last) = (try XCTUnwrap(cluster), log.summary.last.index)
        let filter = MessageFilter(recipient: "bob")
        let query = MessageQuery(filter, after: 0, through: last.rawValue, order: .descending, limit: 10)
        func reader(waiting time: Duration) -> MessageReader {
            MessageReader(
                log: log,
                indexer: indexer,
                threadsMax: 1,
                waitingMax: 9,
                indexWaitMax: time,
                onCorruption: {}
            )
        }
        let short = try cluster.wait { reader(waiting: .milliseconds(50)).page(query, completion: $0) }.get()
        XCTAssertTrue(short.more)

        let patient = reader(waiting: .seconds(3600))
        defer { indexer.stop() }
        let complete = try cluster.wait { done in
            patient.page(query, completion: done)
            // The only thread serves this read after the page's first attempt.
            patient.message(id: last.rawValue) { _ in indexer.start() }
        }.get()
        XCTAssertEqual(complete.messages.map(\.content), ["at last"])
        XCTAssertFalse(complete.more)
    }

    func testOnlyReadsThatALaggingIndexWouldServeWaitForIt() throws {
        let (log, indexer) = try makeLogWithLaggingIndex()
        let (cluster, last) = (try XCTUnwrap(cluster), log.summary.last.index)
        let reader = MessageReader(
            log: log,
            indexer: indexer,
            threadsMax: 1,
            waitingMax: 9,
            indexWaitMax: .seconds(3600),
            onCorruption: {}
        )
        var pinned = MessageFilter()
        pinned.match = ["kind": ["pinned"]]
        let scan = MessageQuery(pinned, after: 0, through: last.rawValue, order: .descending, limit: 10)
        XCTAssertTrue(try cluster.wait { reader.page(scan, completion: $0) }.get().more)

        var bob = MessageFilter()
        bob.participants = ["bob"]
        var query = ConversationQuery(bob, limit: 10)
        query.through = last.rawValue
        defer { indexer.stop() }
        let list = try cluster.wait { done in
            reader.conversations(query, completion: done)
            // The only thread serves this read after the list's first attempt.
            reader.message(id: last.rawValue) { _ in indexer.start() }
        }.get()
        XCTAssertEqual(list?.conversations.count, 1)
    }

    func testLastShardIsSyncedOnceItStopsChanging() {
        var schedule = IndexSyncSchedule()
        let (start, quiet) = (Clocks.monotonic(), IndexSyncSchedule.quietTime)
        XCTAssertFalse(schedule.isDue(unsynced: nil, at: start))
        XCTAssertNil(schedule.deadline, "an idle indexer sets no timer")
        XCTAssertFalse(schedule.isDue(unsynced: 5, at: start))
        XCTAssertFalse(schedule.isDue(unsynced: 9, at: start + quiet))
        XCTAssertFalse(schedule.isDue(unsynced: 9, at: start + quiet * 1.5))
        XCTAssertTrue(schedule.isDue(unsynced: 9, at: start + quiet * 2))
        XCTAssertNil(schedule.deadline)
    }

    /// Creates a log that by default exceeds one page's scan budget. Only the last message is for bob.
    private func makeLog(largeMessages: Int? = nil, beforeWrites: (SegmentedLog) -> Void = { _ in }) throws
        -> SegmentedLog
    {
        directory = FileManager.default.temporaryDirectory.path + "/tandem-index-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let cluster = try LocalCluster(1)
        self.cluster = cluster
        try cluster.startAll()
        let node = try cluster.primary()
        let log = try XCTUnwrap(node.running?.directory.log)
        beforeWrites(log)
        let content = String(repeating: "x", count: 4 << 20)
        for _ in 0..<(largeMessages ?? ScanBudget.bytesMax / content.utf8.count + 1) {
            guard case .committed = try cluster.send(content, to: node, recipient: "carol") else {
                throw LocalCluster.TimedOut(description: "a large message")
            }
        }
        guard case .committed = try cluster.send("at last", to: node) else {
            throw LocalCluster.TimedOut(description: "the last message")
        }
        return log
    }

    /// The indexer is not started yet, and its lag counts as one from load.
    private func makeLogWithLaggingIndex() throws -> (SegmentedLog, BackgroundIndexer) {
        var early: BackgroundIndexer?
        let log = try makeLog {
            early = makeIndexer($0, MessageIndexStore.open(path: directory + "/view.db") { _ in true })
        }
        let indexer = try XCTUnwrap(early)
        indexer.advance(to: log.summary.last.index)
        return (log, indexer)
    }

    private func makeIndexer(_ log: SegmentedLog, _ store: MessageIndexStore) -> BackgroundIndexer {
        BackgroundIndexer(log: log, store: store, logger: LocalCluster.logger, onCorruption: {})
    }

    private func reader(_ log: SegmentedLog, _ indexer: BackgroundIndexer) -> MessageReader {
        MessageReader(log: log, indexer: indexer, threadsMax: 1, waitingMax: 9, onCorruption: {})
    }

    private func page(
        _ reader: MessageReader,
        after: UInt64 = 0,
        through: LogIndex
    ) throws -> Result<QueryResult, ReadFailure> {
        let query = MessageQuery(MessageFilter(recipient: "bob"), after: after, through: through.rawValue, limit: 10)
        return try XCTUnwrap(cluster).wait { done in reader.page(query, completion: done) }
    }
}
