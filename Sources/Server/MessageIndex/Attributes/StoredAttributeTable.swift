/// An `AttributeTable` in a shard's file.
///
/// The two SQL tables are an optional part of the schema, so the file keeps its version. Release 0.18 ignores them, and
/// can add entries to the same file.
struct StoredAttributeTable: Sendable {
    /// The table's position in its file, from 0.
    let number: Int64
    let entries: ClosedRange<UInt64>
    let hasPostings: Bool

    private static let schema: String = """
        CREATE TABLE IF NOT EXISTS attribute_table (
            number INTEGER PRIMARY KEY, first INTEGER NOT NULL, last INTEGER NOT NULL, has_postings INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS attribute_row (id INTEGER PRIMARY KEY, postings BLOB NOT NULL);
        """

    /// The tables of a file, in the order of the log.
    static func all(in reader: IndexReader) throws -> [StoredAttributeTable] {
        // Ask first, because selecting from a missing SQL table counts as corruption.
        var hasSchema = false
        try reader.select(.hasAttributeTables, []) { _ in
            hasSchema = true
            return false
        }
        guard hasSchema else { return [] }
        var tables: [StoredAttributeTable] = []
        try reader.select(.attributeTables, []) { row in
            let entries = UInt64(row.number(1))...UInt64(row.number(2))
            tables.append(Self(number: row.number(0), entries: entries, hasPostings: row.number(3) != 0))
            return true
        }
        return tables
    }

    /// Appends tables to a file. Their ids ascend, so this rewrites none of the earlier rows.
    ///
    /// - Parameter count: the number of tables that the file has.
    static func insert(_ tables: [AttributeTable], after count: Int, into database: SQLiteConnection) throws
        -> [StoredAttributeTable]
    {
        guard !tables.isEmpty else { return [] }
        try database.execute(schema)
        let insertion = try database.prepared("INSERT INTO attribute_table VALUES (?, ?, ?, ?)")
        var rows = BulkInsert(into: "attribute_row", columnCount: 2, of: database)
        var added: [StoredAttributeTable] = []
        for (number, table) in zip(Int64(count)..., tables) {
            let stored = Self(number: number, entries: table.entries, hasPostings: table.postingCount > 0)
            let (first, last) = (Int64(table.entries.lowerBound), Int64(table.entries.upperBound))
            let columns: [Int64] = [number, first, last, stored.hasPostings ? 1 : 0]
            try database.run(insertion, columns.map(SQLiteConnection.Value.number))
            for (row, postings) in table.rows.enumerated() where !postings.isEmpty {
                rows.add(stored.id(ofRow: row))
                rows.addBytes { bytes in postings.withUnsafeBytes { bytes.append(contentsOf: $0) } }
                try rows.endRow()
            }
            added.append(stored)
        }
        try rows.finish()
        return added
    }

    func find(_ search: inout AttributeSearch, in readers: IndexReaders) throws -> AttributeMatches {
        var result = AttributeMatches(noneOf: entries)
        guard hasPostings else { return result }
        try readers.read { reader in
            result = try search.run(in: entries) { hash, matches in
                try reader.select(.attributeRow, [id(ofRow: hash.row)]) { row in
                    matches.add(hash, fromRow: row.bytes(0))
                    return false
                }
            }
        }
        return result
    }

    private func id(ofRow row: Int) -> Int64 { number * Int64(AttributeHash.rowCount) + Int64(row) }
}
