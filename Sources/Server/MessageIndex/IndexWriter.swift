import TandemBroker
import TandemRaft

/// The connection that writes to an index file. It caches the ids of names that recur.
final class IndexWriter {
    private let database: SQLiteConnection
    private var parties: [ExactText: Int64] = [:]
    /// Whether the file is known to have no name yet.
    private var isEmpty = false

    /// The cache is cleared at this many names, which take a few tens of megabytes.
    private static let partiesMax = 200_000
    /// SQLite's cache holds the pages that one batch changes.
    private static let cacheKiB = 16 << 10

    init(path: String) throws {
        database = try SQLiteConnection(path: path, isWriter: true)
        // `ShardFile` decides when to sync. Only `checkpoint` may write to the file.
        try database.execute("PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0")
        try database.execute("PRAGMA cache_size = -\(Self.cacheKiB)")
    }

    func createTables(after start: IndexPosition) throws {
        try database.transaction {
            try IndexSchema.create(in: database)
            try store(start)
        }
        isEmpty = true
    }

    /// Returns the attribute tables that it has added after the file's `count` earlier ones.
    func insert(_ messages: RecentMessages, afterAttributeTables count: Int) throws -> [StoredAttributeTable] {
        do {
            return try database.transaction {
                try insertRows(of: messages)
                return try StoredAttributeTable.insert(messages.attributes.tables, after: count, into: database)
            }
        } catch {
            // The transaction that assigned the cached ids was rolled back.
            parties.removeAll()
            throw error
        }
    }

    /// The next `insert` removes the filter.
    func storeNameFilter() throws -> NameFilter {
        let query = "SELECT name FROM party WHERE name < ? UNION ALL SELECT name FROM party WHERE name >= ? LIMIT ?"
        let (below, above) = (NameFilter.omitted.lowerBound.text, NameFilter.omitted.upperBound.text)
        var hashes: [UInt32] = []
        try database.run(
            database.prepared(query),
            [.text(below), .text(above), .number(Int64(NameFilter.namesMax + 1))]
        ) {
            hashes.append(NameFilter.hash($0.bytes(0)))
            return true
        }
        let filter = NameFilter(hashes: hashes)
        try database.run(database.prepared("UPDATE position SET names = ?"), [.bytes(filter.bytes)])
        return filter
    }

    func checkpoint() throws { try database.checkpoint() }

    private func insertRows(of messages: RecentMessages) throws {
        let parties = try partyIDs(of: messages.names)
        for table in [IndexTable.received, .sent] { try messages.insert(into: table, of: database, parties: parties) }
        try messages.blocks.insert(into: database, parties: partyIDs(of: messages.blocks.names))
        let insertion = try database.prepared("INSERT INTO lanes VALUES (?, ?)")
        for summary in messages.laneSummaries {
            try database.run(insertion, [.number(Int64(summary.last)), .bytes(summary.bytes)])
        }
        try store(messages.position)
    }

    private func store(_ position: IndexPosition) throws {
        let (applied, chain) = (Int64(bitPattern: position.index.rawValue), Int64(position.chain.rawValue))
        let replacement = try database.prepared("REPLACE INTO position VALUES (1, ?, ?, NULL)")
        try database.run(replacement, [.number(applied), .number(chain)])
    }

    /// Adds the names that the file lacks.
    private func partyIDs(of names: [ExactText]) throws -> PartyIDs {
        guard isEmpty, !names.isEmpty else { return try PartyIDs(names.map(party)) }
        isEmpty = false
        return try addFirstParties(names)
    }

    private func addFirstParties(_ names: [ExactText]) throws -> PartyIDs {
        let parties = PartyIDs(numbering: names)
        var rows = BulkInsert(into: "party", columnCount: 2, of: database)
        for position in parties.order {
            rows.add(parties.ids[position])
            rows.add(names[position].text)
            try rows.endRow()
        }
        try rows.finish()
        return parties
    }

    private func addParty(_ name: ExactText) throws -> Int64 {
        try database.run(database.prepared("INSERT INTO party (name) VALUES (?)"), CollectionOfOne(.text(name.text)))
        return database.lastInsertedID
    }

    private func party(_ name: ExactText) throws -> Int64 {
        if let known = parties[name] { return known }
        var found: Int64?
        try database.run(database.prepared("SELECT id FROM party WHERE name = ?"), [.text(name.text)]) { row in
            found = row.number(0)
            return false
        }
        // Many names are used only once, such as those of inboxes and results. They would fill the cache.
        guard let id = found else { return try addParty(name) }
        if parties.count >= Self.partiesMax { parties.removeAll(keepingCapacity: true) }
        parties[name] = id
        return id
    }
}
