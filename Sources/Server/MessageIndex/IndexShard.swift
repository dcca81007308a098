import CIndexVFS
import FoundationEssentials
import GRDB
import Messaging
import Raft
import Synchronization

/// One file of the message index, covering a range of the log. Never synced. One thread writes; any thread may read.
///
/// The WAL exists only so that reads can continue during a write. It is never recovered, because SQLite would silently
/// drop a corrupt frame even if the file already had later pages. Instead, a marker file flags a database file that may
/// be inconsistent without its WAL.
final class IndexShard: Sendable {
    let path: String
    /// The entry before the first one in this shard.
    let start: LogIndex
    private let pool: DatabasePool
    private let readers: IndexReaders
    private let reached: Mutex<IndexPosition>
    private let writer = Mutex(IndexWriter())

    private static let cacheKiB = 16 << 10
    private static let markerSuffix: String = "-incomplete"
    private static let journalSuffixes: [String] = ["-wal", "-shm", "-journal"]
    private static let registration: Int32 = cindexvfs_register()

    /// The shard has every message after `start` up to this position.
    var position: IndexPosition { reached.withLock { $0 } }

    /// Opens an existing file at its last checkpoint.
    init(opening path: String, after start: LogIndex) throws {
        if IndexSchema.lacksChecksums(path) { throw IndexLoss.expected("the file is from an earlier version") }
        if FileManager.default.fileExists(atPath: path + Self.markerSuffix) {
            throw IndexLoss.expected("a write to the file was interrupted")
        }
        try Self.remove(path, suffixes: Self.journalSuffixes)
        let pool = try Self.connect(to: path)
        reached = Mutex(try pool.writeWithoutTransaction(IndexSchema.position))
        self.pool = pool
        readers = IndexReaders(path: path)
        self.path = path
        self.start = start
    }

    /// Creates an empty file in place of any existing one.
    init(creating path: String, after start: IndexPosition) throws {
        try Self.removeFiles(path)
        try Self.markIncomplete(path)
        pool = try Self.connect(to: path)
        reached = Mutex(start)
        readers = IndexReaders(path: path)
        self.path = path
        self.start = start.index
        try pool.write { try IndexSchema.create($0, after: start) }
        try checkpoint()
    }

    private static func connect(to path: String) throws -> DatabasePool {
        guard registration == 0 else { throw DatabaseError(resultCode: ResultCode(rawValue: registration)) }
        var configuration = Configuration()
        configuration.busyMode = .timeout(5)
        configuration.prepareDatabase { database in
            let code = cindexvfs_configure(database.sqliteConnection)
            guard code == 0 else { throw DatabaseError(resultCode: ResultCode(rawValue: code)) }
        }
        let pool = try DatabasePool(path: path, configuration: configuration)
        // GRDB sets `synchronous` to NORMAL with the WAL; the index needs no sync at all. The cache, in KiB, holds the
        // pages that one batch changes. Only `checkpoint` may write to the file.
        let settings = "PRAGMA synchronous = OFF; PRAGMA cache_size = -\(cacheKiB); PRAGMA wal_autocheckpoint = 0"
        try pool.writeWithoutTransaction { try $0.execute(sql: settings) }
        return pool
    }

    /// Moves the inserted messages from the WAL into the file, where they survive a restart.
    func checkpoint() throws {
        try Self.markIncomplete(path)
        _ = try pool.writeWithoutTransaction { try $0.checkpoint(.truncate) }
        try Self.remove(path, suffixes: [Self.markerSuffix])
    }

    private static func markIncomplete(_ path: String) throws {
        try Data().write(to: URL(filePath: path + markerSuffix))
    }

    /// Atomically adds messages and advances the position.
    func insert(_ messages: RecentMessages) throws {
        try writer.withLock { writer in
            do {
                try pool.write { try writer.insert(messages, into: $0) }
            } catch {
                writer.forgetParties()
                throw error
            }
        }
        reached.withLock { $0 = messages.position }
    }

    func search(_ query: IndexQuery, into result: inout IndexMatches) throws {
        try readers.read { try query.run(in: $0, into: &result) }
    }

    /// The first `limit` names from `first` on that have the prefix.
    func names(from first: ExactText, withPrefix prefix: ExactText, limit: Int) throws -> [ExactText] {
        var names: [ExactText] = []
        try readers.read { reader in
            try reader.select(.names, text: first.text) { row in
                let name = ExactText(String(decoding: row.bytes(0), as: UTF8.self))
                guard name.hasPrefix(prefix) else { return false }
                names.append(name)
                return names.count < limit
            }
        }
        return names
    }

    func findLanes(_ search: inout LaneSearch, through end: UInt64) throws {
        let after = Int64(search.checked)
        try readers.read { reader in
            try reader.select(.lanes, [after]) { search.add(try LaneSummary(bytes: Array($0.bytes(0))), through: end) }
        }
    }

    func close() throws {
        readers.close()
        try pool.close()
        try Self.remove(path, suffixes: Self.journalSuffixes)
    }

    /// Closing waits for reads in progress. If it fails, the file is closed when its last reference is released.
    func remove() throws {
        readers.close()
        try? pool.close()
        try Self.removeFiles(path)
    }

    /// Removes the database file before its marker, so that an incomplete file is never unmarked.
    static func removeFiles(_ path: String) throws {
        try remove(path, suffixes: [""] + journalSuffixes + [markerSuffix])
    }

    private static func remove(_ path: String, suffixes: [String]) throws {
        for suffix in suffixes where FileManager.default.fileExists(atPath: path + suffix) {
            try FileManager.default.removeItem(atPath: path + suffix)
        }
    }
}

/// The file names of the shards: `view.db` starts at the first entry, `view-1234.db` after entry 1234.
struct IndexFiles: Sendable {
    private let stem: String
    private static let ending = ".db"

    /// - Parameter path: the first file.
    init(path: String) {
        stem = path.hasSuffix(Self.ending) ? String(path.dropLast(Self.ending.count)) : path
    }

    func path(after start: LogIndex) -> String { stem + (start == .zero ? "" : "-\(start)") + Self.ending }

    /// The start indexes of the existing shards, in ascending order.
    var starts: [LogIndex] {
        let directory = stem.lastIndex(of: "/").map { String(stem[..<$0]) } ?? "."
        let name = stem.lastIndex(of: "/").map { stem[stem.index(after: $0)...] } ?? stem[...]
        let files = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        return files.compactMap { file -> LogIndex? in
            guard file.hasPrefix(name), file.hasSuffix(Self.ending) else { return nil }
            let middle = file.dropFirst(name.count).dropLast(Self.ending.count)
            if middle.isEmpty { return .zero }
            return middle.hasPrefix("-") ? UInt64(middle.dropFirst()).map { LogIndex($0) } : nil
        }.sorted()
    }

    /// Removes the newest file first, so that the files left after a crash still form a contiguous index.
    func removeAll(from first: LogIndex = .zero) throws {
        for start in ([.zero] + starts).reversed() where start >= first {
            try IndexShard.removeFiles(path(after: start))
        }
    }
}
