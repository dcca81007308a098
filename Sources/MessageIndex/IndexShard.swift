import FoundationEssentials
import GRDB
import Raft
import Synchronization

/// One file of the message index, covering a range of the log. Never synced. One thread writes; any thread may read.
final class IndexShard: Sendable {
    let path: String
    /// The entry before the first one of the part.
    let start: LogIndex
    private let pool: DatabasePool
    private let reached: Mutex<IndexPosition>
    private let writer = Mutex(IndexWriter())

    private static let cacheKiB = 16 << 10

    /// Every message after `start` up to here is in the part.
    var position: IndexPosition { reached.withLock { $0 } }

    /// Opens the database file, or makes it where it is missing.
    init(path: String, after start: IndexPosition) throws {
        var configuration = Configuration()
        configuration.maximumReaderCount = 4
        configuration.busyMode = .timeout(5)
        pool = try DatabasePool(path: path, configuration: configuration)
        // GRDB sets `synchronous` to NORMAL with the WAL; the view needs no sync at all. The cache, in KiB, holds the
        // pages that one batch changes.
        try pool.writeWithoutTransaction {
            try $0.execute(sql: "PRAGMA synchronous = OFF; PRAGMA cache_size = -\(Self.cacheKiB)")
        }
        let boot = try KernelBootID.current()
        reached = Mutex(try pool.write { try IndexSchema.prepare($0, boot: boot, after: start) })
        self.path = path
        self.start = start.index
    }

    /// Adds messages, and moves the position; all or nothing.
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
        try pool.read { try query.run(in: $0, into: &result) }
    }

    func close() throws { try pool.close() }

    /// Reads under way end before the file is closed. If it can't be closed now, it is closed with its last reference.
    func remove() throws {
        try? pool.close()
        try IndexSchema.removeFiles(path)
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

    /// Where the existing parts begin, lowest first.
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

    /// Removes the newest file first: after a crash in between, the others are still one index.
    func removeAll() throws {
        for start in ([.zero] + starts).reversed() { try IndexSchema.removeFiles(path(after: start)) }
    }
}
