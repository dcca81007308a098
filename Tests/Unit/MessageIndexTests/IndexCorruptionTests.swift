import CTandemIndexVFS
import Foundation
import TandemRaft
import TestSelection
import XCTest

@testable import TandemMessageIndex

/// Corruption of whole pages and files. `IndexBitFlipTests` flips single bits.
final class IndexCorruptionTests: XCTestCase {
    private static let pageBytes: Int = 4096
    private static let recipients: UInt64 = 40
    private var directory: String = ""
    private var path: String { directory + "/view.db" }

    override func setUpWithError() throws {
        directory = FileManager.default.temporaryDirectory.path + "/tandem-index-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    override func tearDownWithError() throws {
        try FileManager.default.removeItem(atPath: directory)
    }

    func testZeroedMisplacedAndTruncatedPagesAreDetected() throws {
        try skipUnlessExhaustive()
        let intact = try makeFile(through: 4000)
        let size = Self.pageBytes
        let pages = stride(from: 0, to: intact.count, by: size).map { $0..<$0 + size }
        var detections = 0
        for (page, other) in zip(pages, pages.dropFirst() + [pages[0]]) {
            var zeroed = intact
            zeroed.resetBytes(in: page)
            var misplaced = intact
            misplaced[page] = intact[other]
            for contents in [zeroed, misplaced, intact.prefix(page.lowerBound), intact.prefix(page.upperBound - 1)] {
                try contents.write(to: URL(filePath: path))
                let store = open()
                try assertCorrectOrDiscarded(store, through: 4000)
                detections += store.corruptionCount
                try store.close()
            }
        }
        // The four pages for lanes and carried messages are empty. No search reads them, unless the file is too short.
        XCTAssertEqual(detections, 4 * pages.count - 2 * 4)
    }

    func testAFileThatIsEmptiedWhileOpenIsDetected() throws {
        _ = try makeFile(through: 4000)
        let store = open()
        XCTAssertEqual(truncate(path, 0), 0)
        try assertCorrectOrDiscarded(store, through: 4000)
        XCTAssertEqual(store.corruptionCount, 1)
    }

    func testAFileUnderAnotherShardsNameIsDetected() throws {
        _ = try makeFile(through: 100)
        try FileManager.default.moveItem(atPath: path, toPath: directory + "/view-50.db")
        XCTAssertEqual(open().corruptionCount, 1)
    }

    func testACorruptPageInTheWALFailsSearchesAndCheckpoints() throws {
        let shard = try IndexShard(creating: IndexFiles(path: path), after: .start)
        try shard.insert(recent(1...4000))
        XCTAssertFalse(FileManager.default.fileExists(atPath: path + "-shm"), "the WAL index has no checksums")
        let wal = try FileHandle(forUpdating: URL(filePath: path + "-wal"))
        for offset in stride(from: 2000, to: try wal.seekToEnd(), by: Self.pageBytes + 24) {
            try wal.seek(toOffset: offset)
            let byte = try XCTUnwrap(wal.read(upToCount: 1)?.first)
            try wal.seek(toOffset: offset)
            try wal.write(contentsOf: [byte ^ 1])
        }
        var matches = IndexMatches()
        XCTAssertThrowsError(try shard.search(query(7, through: 4000), into: &matches)) { error in
            XCTAssertTrue(IndexLoss(error, in: path).isCorruption, "\(error)")
        }
        XCTAssertThrowsError(try shard.checkpoint())
        try shard.close()
        XCTAssertEqual(open().takeLoss(), .expected("\(path): the file was not synced before the node stopped"))
    }

    /// A volume that is detached during writeback keeps some old pages, although the machine does not reboot.
    func testAnUnsyncedFileIsRebuiltWithoutAReboot() throws {
        let synced = try makeFile(through: 2000)
        let shard = try IndexShard(opening: IndexFiles(path: path), after: .zero)
        try shard.insert(recent(2001...4000))
        try shard.checkpoint()
        try shard.close()
        var mixed = try Data(contentsOf: URL(filePath: path))
        let stalePage = synced.count - Self.pageBytes..<synced.count
        mixed[stalePage] = synced[stalePage]
        try mixed.write(to: URL(filePath: path))
        let store = open()
        XCTAssertEqual(store.position, .start)
        XCTAssertEqual(store.takeLoss()?.isCorruption, false)
    }

    func testAfterACrashTheIndexResumesAtItsLastCheckpoint() throws {
        _ = try makeFile(through: 2000)
        let shard = try IndexShard(opening: IndexFiles(path: path), after: .zero)
        try shard.insert(recent(2001...4000))
        let wal = try Data(contentsOf: URL(filePath: path + "-wal"))
        try shard.close()
        try wal.write(to: URL(filePath: path + "-wal"))
        let store = open()
        XCTAssertEqual(store.position, position(2000))
        try assertCorrectOrDiscarded(store, through: 2000)
        XCTAssertNil(store.takeLoss())
    }

    func testIndexWithoutChecksumsIsRebuiltWithoutReportingCorruption() throws {
        try withPlainSQLite { database in
            let sql = "PRAGMA journal_mode = WAL; CREATE TABLE position (applied); PRAGMA user_version = 4"
            XCTAssertEqual(sqlite3_exec(database, sql, nil, nil, nil), SQLITE_OK)
        }
        let store = open()
        XCTAssertEqual(store.takeLoss(), .expected("\(path): the file is from an earlier version"))
        try store.feed(messages(1...100), through: 100, chain: position(100).chain)
        try store.write()
        try assertCorrectOrDiscarded(store, through: 100)
        XCTAssertEqual(store.corruptionCount, 0)
    }

    /// Released versions use their index only if it has their version, which is at most 4.
    func testReleasedVersionRejectsTheNewIndexFormat() throws {
        _ = try makeFile(through: 100)
        try withPlainSQLite { database in
            var statement: OpaquePointer?
            XCTAssertEqual(sqlite3_prepare_v2(database, "PRAGMA user_version", -1, &statement, nil), SQLITE_OK)
            defer { sqlite3_finalize(statement) }
            XCTAssertEqual(sqlite3_step(statement), SQLITE_ROW)
            XCTAssertGreaterThan(sqlite3_column_int(statement, 0), 4)
        }
    }

    private func withPlainSQLite(_ body: (OpaquePointer) -> Void) throws {
        var database: OpaquePointer?
        XCTAssertEqual(sqlite3_open_v2(path, &database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, "unix"), SQLITE_OK)
        defer { sqlite3_close(database) }
        body(try XCTUnwrap(database))
    }

    /// Reads every table, and adds a name, which reads the table of names by number.
    private func assertCorrectOrDiscarded(_ store: MessageIndexStore, through last: UInt64) throws {
        for recipient in 0..<Self.recipients {
            guard let matches = try? store.search(query(recipient, through: last)) else {
                return XCTAssertEqual(store.corruptionCount, 1)
            }
            XCTAssertEqual(matches.ids, (1...last).filter { $0 % Self.recipients == recipient })
        }
        let next = IndexedMessage(id: last + 1, sender: "alice", recipient: "new")
        try store.feed([next], through: LogIndex(next.id), chain: position(next.id).chain)
        if (try? store.write()) == nil { XCTAssertEqual(store.corruptionCount, 1) }
    }

    private func query(_ recipient: UInt64, through last: UInt64) -> IndexQuery {
        IndexQuery(recipient: "user \(recipient)", sender: "alice", after: 0, through: last, limit: 1000)
    }

    private func open() -> MessageIndexStore { MessageIndexStore.open(path: path) { _ in true } }

    private func makeFile(through last: UInt64) throws -> Data {
        let store = open()
        try store.feed(messages(1...last), through: LogIndex(last), chain: position(last).chain)
        try store.close()
        return try Data(contentsOf: URL(filePath: path))
    }

    private func messages(_ ids: ClosedRange<UInt64>) -> [IndexedMessage] {
        ids.map { IndexedMessage(id: $0, sender: "alice", recipient: "user \($0 % Self.recipients)") }
    }

    private func recent(_ ids: ClosedRange<UInt64>) -> RecentMessages {
        var recent = RecentMessages(after: position(ids.lowerBound - 1))
        recent.append(messages(ids), through: position(ids.upperBound))
        return recent
    }

    private func position(_ index: UInt64) -> IndexPosition {
        IndexPosition(index: LogIndex(index), chain: ChainValue(UInt32(index)))
    }
}
