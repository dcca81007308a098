import FoundationEssentials
import GRDB
import Messaging
import Raft
import Synchronization

/// The connection that writes to an index file. It caches the ids of names.
final class IndexWriter: Sendable {
    private let pool: DatabasePool
    private let parties = Mutex<[ExactText: Int64]>([:])

    /// The cache is cleared at this many names, which take a few tens of megabytes.
    private static let partiesMax = 200_000
    /// SQLite's cache holds the pages that one batch changes.
    private static let cacheKiB = 16 << 10

    init(path: String) throws {
        try IndexVFS.register()
        var configuration = Configuration()
        configuration.busyMode = .timeout(5)
        configuration.prepareDatabase { try IndexVFS.configure($0.sqliteConnection) }
        pool = try DatabasePool(path: path, configuration: configuration)
        // GRDB sets `synchronous` to NORMAL, but `ShardFile` decides when to sync. Only `checkpoint` may write to the
        // file.
        let settings = "PRAGMA synchronous = OFF; PRAGMA cache_size = -\(Self.cacheKiB); PRAGMA wal_autocheckpoint = 0"
        try pool.writeWithoutTransaction { try $0.execute(sql: settings) }
    }

    func createTables(after start: IndexPosition) throws { try pool.write { try IndexSchema.create($0, after: start) } }

    func insert(_ messages: RecentMessages) throws {
        do {
            try pool.write { try insert(messages, into: $0) }
        } catch {
            // The transaction that assigned the cached ids may have been rolled back.
            parties.withLock { $0.removeAll() }
            throw error
        }
    }

    /// The next `insert` removes the filter.
    func storeNameFilter() throws -> NameFilter {
        try pool.write { database in
            let names = try String.fetchAll(
                database,
                sql: "SELECT name FROM party WHERE name < ? UNION ALL SELECT name FROM party WHERE name >= ? LIMIT ?",
                arguments: [
                    NameFilter.omitted.lowerBound.text, NameFilter.omitted.upperBound.text, NameFilter.namesMax + 1,
                ]
            )
            let filter = NameFilter(names: names.map { ExactText($0) })
            try database.execute(sql: "UPDATE position SET names = ?", arguments: [Data(filter.bytes)])
            return filter
        }
    }

    /// Moves the contents of the WAL into the file.
    func checkpoint() throws { _ = try pool.writeWithoutTransaction { try $0.checkpoint(.truncate) } }

    func close() throws { try pool.close() }

    private func insert(_ messages: RecentMessages, into database: Database) throws {
        let parties = try self.parties.withLock { cache in
            try messages.names.map { try Self.party($0, cache: &cache, in: database) }
        }
        try IndexTable.received.insert(messages.postings(ofRecipients: parties), into: database)
        try IndexTable.sent.insert(messages.postings(ofSenders: parties), into: database)
        try self.parties.withLock { cache in
            try messages.blocks.insert(into: database) { try Self.party($0, cache: &cache, in: database) }
        }
        for summary in messages.laneSummaries {
            let insertion = try database.cachedStatement(sql: "INSERT INTO lanes VALUES (?, ?)")
            try insertion.execute(arguments: [Int64(summary.last), Data(summary.bytes)])
        }
        try database.execute(
            sql: "UPDATE position SET applied = ?, chain = ?, names = NULL",
            arguments: [
                Int64(bitPattern: messages.position.index.rawValue), Int64(messages.position.chain.rawValue),
            ]
        )
    }

    private static func party(_ name: ExactText, cache parties: inout [ExactText: Int64], in database: Database) throws
        -> Int64
    {
        if let known = parties[name] { return known }
        if parties.count >= Self.partiesMax { parties.removeAll(keepingCapacity: true) }
        let find = try database.cachedStatement(sql: "SELECT id FROM party WHERE name = ?")
        if let found = try Int64.fetchOne(find, arguments: [name.text]) {
            parties[name] = found
            return found
        }
        try database.cachedStatement(sql: "INSERT INTO party (name) VALUES (?)").execute(arguments: [name.text])
        parties[name] = database.lastInsertedRowID
        return database.lastInsertedRowID
    }
}
