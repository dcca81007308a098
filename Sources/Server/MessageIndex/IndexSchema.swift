import Glibc
import TandemRaft

/// What a shard keeps in memory.
struct ShardHeader: Sendable {
    var position: IndexPosition
    var names = NameFilter()
    /// From the lowest to the highest last id of the rows that list all items of a block; nil if there is no block.
    var carried: ClosedRange<UInt64>?
    /// In the order of the log.
    var attributeTables: [StoredAttributeTable] = []
}

/// The SQLite schema of the message index. `StoredAttributeTable` adds an optional part.
enum IndexSchema {
    /// An index of another version is rebuilt from the log.
    private static let version: Int64 = 11
    private static let headerBytes: Int = 100

    /// Whether the file predates page checksums. SQLite can't tell, because it can't read such a file.
    ///
    /// Two header fields are checked, so that one corrupt byte is not mistaken for an old file.
    static func lacksChecksums(_ path: String) -> Bool {
        let header = readHeader(path)
        guard header.count == headerBytes, header.starts(with: "SQLite format 3".utf8) else { return false }
        return header[20] == 0 && header[63] < 5
    }

    /// Returns fewer bytes if the file is short or unreadable, which SQLite then reports.
    private static func readHeader(_ path: String) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var header = [UInt8](repeating: 0, count: headerBytes)
        let count = read(descriptor, &header, headerBytes)
        return Array(header.prefix(max(count, 0)))
    }

    /// Checks that an existing file has this schema, and reads its header.
    static func header(from reader: IndexReader) throws -> ShardHeader {
        var found: Int64 = 0
        try reader.select(.version, []) { row in
            found = row.number(0)
            return false
        }
        guard found != 0 else { throw IndexLoss.corruption("the file is empty") }
        guard found == version else { throw IndexLoss.expected("the file has version \(found), not \(version)") }
        var header: ShardHeader?
        try reader.select(.header, []) { row in
            let position = IndexPosition(
                index: LogIndex(UInt64(bitPattern: row.number(0))),
                chain: ChainValue(UInt32(truncatingIfNeeded: row.number(1)))
            )
            header = ShardHeader(position: position, names: NameFilter(bytes: Array(row.bytes(2))))
            // NULL reads as 0, which is no id.
            if row.number(3) > 0 { header?.carried = UInt64(row.number(3))...UInt64(row.number(4)) }
            return false
        }
        guard var header else { throw IndexLoss.corruption("the file has no position") }
        header.attributeTables = try StoredAttributeTable.all(in: reader)
        return header
    }

    static func create(in database: SQLiteConnection) throws {
        try database.execute(
            """
            CREATE TABLE party (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
            CREATE TABLE received (
                party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, plain INTEGER NOT NULL,
                steps BLOB NOT NULL, partners BLOB NOT NULL, PRIMARY KEY (party, last)
            ) WITHOUT ROWID;
            CREATE TABLE sent (
                party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, plain INTEGER NOT NULL,
                steps BLOB NOT NULL, partners BLOB NOT NULL, PRIMARY KEY (party, last)
            ) WITHOUT ROWID;
            CREATE TABLE carried (
                party INTEGER NOT NULL, last INTEGER NOT NULL, entry INTEGER NOT NULL, slices BLOB NOT NULL,
                PRIMARY KEY (party, last, entry)
            ) WITHOUT ROWID;
            CREATE TABLE moved (
                party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, plain INTEGER NOT NULL,
                steps BLOB NOT NULL, partners BLOB NOT NULL);
            CREATE INDEX moved_by_party ON moved (party, last);
            CREATE TABLE lanes (last INTEGER PRIMARY KEY, items BLOB NOT NULL);
            CREATE TABLE position (
                only INTEGER PRIMARY KEY CHECK (only = 1), applied INTEGER NOT NULL, chain INTEGER NOT NULL,
                names BLOB);
            PRAGMA user_version = \(version);
            """
        )
    }
}
