import Foundation
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemMessageIndex

final class MessageIndexStoreTests: XCTestCase {
    private var directory = ""
    private var path: String { directory + "/view.db" }

    override func setUpWithError() throws {
        directory = FileManager.default.temporaryDirectory.path + "/tandem-view-\(UInt64.random(in: 0 ... .max))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    override func tearDownWithError() throws {
        try FileManager.default.removeItem(atPath: directory)
    }

    func testSearchByRecipientOrSenderReturnsMatchesInOrder() throws {
        let store = open()
        try feed(store, [(2, "alice", "bob"), (3, "carol", "bob"), (5, "alice", "dave"), (6, "alice", "bob")])
        XCTAssertEqual(try ids(store, recipient: "bob"), [2, 3, 6])
        XCTAssertEqual(try ids(store, sender: "alice"), [2, 5, 6])
        XCTAssertEqual(try ids(store, recipient: "bob", sender: "alice"), [2, 6])
        XCTAssertEqual(try ids(store, recipient: "nobody"), [])
        XCTAssertEqual(try ids(store, recipient: "bob", after: 2, through: 5), [3])
        XCTAssertEqual(try ids(store, recipient: "bob", limit: 2), [2, 3])
        XCTAssertEqual(try ids(store, recipient: "bob", newestFirst: true, limit: 2), [6, 3])
        XCTAssertEqual(try ids(store, recipient: "bob", sender: "alice", after: 2, newestFirst: true), [6])
        XCTAssertEqual(store.position, IndexPosition(index: 6, chain: ChainValue(6)))
    }

    func testB20ReopenedIndexResumesAtItsPosition() throws {
        let store = open()
        try feed(store, [(2, "alice", "bob")])
        try store.close()
        var asked: IndexPosition?
        let again = open { position in
            asked = position
            return true
        }
        XCTAssertEqual(asked, IndexPosition(index: 2, chain: ChainValue(2)))
        try feed(again, [(3, "alice", "bob")])
        XCTAssertEqual(try ids(again, recipient: "bob"), [2, 3])
    }

    func testIndexOfAnotherHistoryIsRebuilt() throws {
        let store = open()
        try feed(store, [(2, "alice", "bob")])
        try store.close()
        let again = open { _ in false }
        XCTAssertEqual(again.position, .start)
        XCTAssertEqual(try ids(again, recipient: "bob"), [])
    }

    func testIndexIsRebuiltIfFileIsNotADatabase() throws {
        try Data("this is not a database, and long enough to be read as one header or another".utf8)
            .write(to: URL(filePath: path))
        let store = open()
        try feed(store, [(2, "alice", "bob")])
        XCTAssertEqual(try ids(store, recipient: "bob"), [2])
    }

    func testCanonicallyEquivalentNamesAreDistinct() throws {
        let (composed, decomposed) = ("Zo\u{EB}", "Zoe\u{308}")
        let store = open()
        try feed(store, [(2, "alice", composed), (3, "alice", decomposed)])
        try feed(store, [(4, decomposed, "bob"), (5, composed, "bob")])
        XCTAssertEqual(try ids(store, recipient: composed), [2])
        XCTAssertEqual(try ids(store, recipient: decomposed), [3])
        XCTAssertEqual(try ids(store, sender: decomposed), [4])
        XCTAssertEqual(try ids(store, sender: composed), [5])
    }

    /// For example, because the disk is full or the directory is not writable.
    func testIndexStaysEmptyUntilItCanBeCreated() throws {
        try Data([1]).write(to: URL(filePath: directory + "/file"))
        let store = MessageIndexStore.open(path: directory + "/file/view.db") { _ in true }
        XCTAssertEqual(store.position, .start)
        XCTAssertThrowsError(try store.restore())
        XCTAssertThrowsError(try feed(store, [(2, "alice", "bob")]))
        try FileManager.default.removeItem(atPath: directory + "/file")
        try FileManager.default.createDirectory(atPath: directory + "/file", withIntermediateDirectories: true)
        try store.restore()
        try feed(store, [(2, "alice", "bob")])
        XCTAssertEqual(try ids(store, recipient: "bob"), [2])
    }

    func testIndexingTheSameMessagesTwiceChangesNothing() throws {
        let store = open()
        try feed(store, [(2, "alice", "bob"), (3, "alice", "bob")])
        try feed(store, [(3, "alice", "bob")])
        XCTAssertEqual(try ids(store, recipient: "bob"), [2, 3])
    }

    /// The newest messages stay in memory until they fill a batch, or until the index is closed.
    func testSearchFindsBothBufferedAndWrittenMessages() throws {
        let store = open()
        try feed(store, (1...10).map { ($0, "alice", $0 % 2 == 0 ? "even" : "odd") })
        try store.write()
        XCTAssertEqual(store.writtenPosition, position(10))
        try feed(store, (11...20).map { ($0, "carol", $0 % 2 == 0 ? "even" : "odd") })
        XCTAssertEqual(store.writtenPosition, position(10))
        XCTAssertEqual(try ids(store, recipient: "even", after: 6), [8, 10, 12, 14, 16, 18, 20])
        XCTAssertEqual(try ids(store, recipient: "even", after: 6, limit: 3), [8, 10, 12])
        XCTAssertEqual(try ids(store, recipient: "even", after: 6, through: 14), [8, 10, 12, 14])
        XCTAssertEqual(try ids(store, recipient: "even", newestFirst: true, limit: 7), [20, 18, 16, 14, 12, 10, 8])
        XCTAssertEqual(try ids(store, recipient: "even", newestFirst: true, limit: 2), [20, 18])
        XCTAssertEqual(try ids(store, recipient: "odd", sender: "alice", after: 5), [7, 9])
        XCTAssertEqual(try ids(store, recipient: "odd", sender: "carol"), [11, 13, 15, 17, 19])
        try store.close()
        XCTAssertEqual(open().position, position(20))
    }

    /// Compares random queries with a linear filter over all messages.
    func testRandomQueriesMatchLinearFilter() throws {
        try skipUnlessExhaustive()
        var random = SeededGenerator(seed: 4711)
        let store = open()
        var all: [(UInt64, String, String)] = []
        // Few parties with many messages, so that they fill several rows each.
        for _ in 1...12 {
            let first = (all.last?.0 ?? 0) + .random(in: 1...1000, using: &random)
            let batch = (0..<UInt64.random(in: 1...900, using: &random)).map { number in
                let (from, to) = (Int.random(in: 0...2, using: &random), Int.random(in: 0...3, using: &random))
                return (first + 3 * number, "s\(from)", "r\(to)")
            }
            all += batch
            try feed(store, batch)
            if Bool.random(using: &random) { try store.write() }
        }
        let last = try XCTUnwrap(all.last?.0)
        for _ in 1...400 {
            let sender = Bool.random(using: &random) ? "s\(Int.random(in: 0...3, using: &random))" : nil
            let recipient = sender == nil || .random(using: &random) ? "r\(Int.random(in: 0...4, using: &random))" : nil
            let after = UInt64.random(in: 0..<last, using: &random)
            let through = UInt64.random(in: after + 1...last, using: &random)
            let (newestFirst, limit) = (Bool.random(using: &random), Int.random(in: 1...700, using: &random))
            let wanted = all.filter {
                $0.0 > after && $0.0 <= through && (sender ?? $0.1) == $0.1 && (recipient ?? $0.2) == $0.2
            }
            let found = try ids(
                store,
                recipient: recipient,
                sender: sender,
                after: after,
                through: through,
                newestFirst: newestFirst,
                limit: limit
            )
            let expected = (newestFirst ? wanted.reversed() : wanted).prefix(limit).map(\.0)
            XCTAssertEqual(found, expected, "\(sender ?? "-") to \(recipient ?? "-") in \(after)...\(through)")
        }
    }

    // MARK: Deleted messages

    private var files: [String] {
        let files = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        return files.filter { $0.hasSuffix(".db") }.sorted()
    }

    private func position(_ index: UInt64) -> IndexPosition {
        IndexPosition(index: LogIndex(index), chain: ChainValue(UInt32(index)))
    }

    /// Feeds batches of 1000 messages for two recipients, and deletes all but the last `kept` after each batch.
    private func feed(_ store: MessageIndexStore, batches: ClosedRange<UInt64>, keeping kept: UInt64) throws {
        for batch in batches {
            let ids = (batch - 1) * 1000 + 1...batch * 1000
            try feed(store, ids.map { ($0, "alice", $0 % 2 == 0 ? "even" : "odd") })
            if ids.upperBound > kept { try store.forget(through: position(ids.upperBound - kept)) }
        }
    }

    func testShardsOfDeletedMessagesAreRemoved() throws {
        try skipUnlessExhaustive()
        let store = open()
        try feed(store, batches: 1...160, keeping: 60_000)
        let names = files
        XCTAssertGreaterThan(names.count, 1)
        XCTAssertLessThan(names.count, 5)
        XCTAssertFalse(names.contains("view.db"), "the first shard is gone: \(names)")
        let expected = Array(stride(from: UInt64(140_002), through: 160_000, by: 2))
        XCTAssertEqual(try ids(store, recipient: "even", after: 140_000, limit: 20_000), expected, "across the shards")
        XCTAssertEqual(
            try ids(store, recipient: "even", after: 140_000, newestFirst: true, limit: 20_000),
            expected.reversed()
        )
        XCTAssertEqual(try ids(store, recipient: "odd", after: 143_000, through: 159_001, limit: 9000).count, 8001)

        // The shards survive a restart.
        try store.close()
        let again = open()
        XCTAssertEqual(again.position, position(160_000))
        XCTAssertEqual(try ids(again, recipient: "even", after: 140_000, limit: 20_000), expected)
        try feed(again, batches: 161...190, keeping: 20_000)
        XCTAssertEqual(
            try ids(again, recipient: "even", after: 189_990),
            [189_992, 189_994, 189_996, 189_998, 190_000]
        )
        XCTAssertEqual(Set(names).intersection(files), [], "all of them are gone by now")
    }

    /// An index that was built before retention began is a single file.
    func testLargeShardWithFewRetainedMessagesIsRebuilt() throws {
        try skipUnlessExhaustive()
        let store = open()
        for batch in 1...70 as ClosedRange<UInt64> {
            try feed(store, ((batch - 1) * 1000 + 1...batch * 1000).map { ($0, "alice", "bob") })
        }
        try store.forget(through: position(69_000))
        XCTAssertEqual(store.position, position(69_000), "what is kept is fed again")
        XCTAssertEqual(files, ["view-69000.db"])
        try feed(store, (69_001...70_000).map { ($0, "alice", "bob") })
        XCTAssertEqual(try ids(store, recipient: "bob", after: 69_000, limit: 2), [69_001, 69_002])
    }

    func testMissingShardCausesRebuild() throws {
        try skipUnlessExhaustive()
        let store = open()
        try feed(store, batches: 1...100, keeping: 40_000)
        try store.close()
        let names = files.sorted { ($0.count, $0) < ($1.count, $1) }
        XCTAssertGreaterThan(names.count, 2)
        try FileManager.default.removeItem(atPath: directory + "/" + names[1])
        let again = open()
        XCTAssertEqual("view-\(again.position.index).db", names[1], "the index continues after the first shard")
        XCTAssertEqual(again.corruptionCount, 1)
    }

    func testSearchFailsIfTheOldestShardIsMissing() throws {
        try skipUnlessExhaustive()
        let store = open()
        try feed(store, batches: 1...40, keeping: 30_000)
        try store.close()
        XCTAssertGreaterThan(files.count, 1)
        try FileManager.default.removeItem(atPath: path)
        let again = open()
        XCTAssertThrowsError(try ids(again, recipient: "even", after: 10_000))
        again.requireEntries(after: 10_000)
        XCTAssertEqual(again.position, .start)
        XCTAssertEqual(again.corruptionCount, 1)
    }

    private func open(isOfThisLog: (IndexPosition) -> Bool = { _ in true }) -> MessageIndexStore {
        MessageIndexStore.open(path: path, isOfThisLog: isOfThisLog)
    }

    private func feed(_ store: MessageIndexStore, _ messages: [(UInt64, String, String)]) throws {
        let last = try XCTUnwrap(messages.last?.0)
        try store.feed(
            messages.map { IndexedMessage(id: $0.0, sender: $0.1, recipient: $0.2) },
            through: LogIndex(last),
            chain: ChainValue(UInt32(last))
        )
    }

    private func ids(
        _ store: MessageIndexStore,
        recipient: String? = nil,
        sender: String? = nil,
        after: UInt64 = 0,
        through: UInt64? = nil,
        newestFirst: Bool = false,
        limit: Int = 100
    ) throws -> [UInt64] {
        let query = IndexQuery(
            recipient: recipient,
            sender: sender,
            after: after,
            through: through ?? store.position.index.rawValue,
            newestFirst: newestFirst,
            limit: limit
        )
        return try store.search(query).ids
    }
}
