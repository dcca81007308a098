import FoundationEssentials
import GRDB
import Glibc
import Raft

/// The SQLite schema of the message index.
enum IndexSchema {
    /// An index of another version is rebuilt from the log.
    private static let version: Int = 6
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

    /// Checks that an existing file is usable, and returns its position.
    static func position(in database: Database) throws -> IndexPosition {
        let found = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        guard found != 0 else { throw IndexLoss.corruption("the file is empty") }
        guard found == version else { throw IndexLoss.expected("the file has version \(found), not \(version)") }
        guard let row = try Row.fetchOne(database, sql: "SELECT applied, chain, boot FROM position") else {
            throw IndexLoss.corruption("the file has no position")
        }
        let applied: Int64 = row["applied"]
        let chain: Int64 = row["chain"]
        let boot: String = row["boot"]
        // The file is never synced, so it is valid only until the machine reboots and the page cache is lost.
        guard try boot == KernelBootID.current() else {
            throw IndexLoss.expected("the file predates the last reboot and may be incomplete")
        }
        return IndexPosition(
            index: LogIndex(UInt64(bitPattern: applied)),
            chain: ChainValue(UInt32(truncatingIfNeeded: chain))
        )
    }

    static func create(_ database: Database, after start: IndexPosition) throws {
        try database.execute(
            sql: """
                CREATE TABLE party (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
                CREATE TABLE received (
                    party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, plain INTEGER NOT NULL,
                    steps BLOB NOT NULL, PRIMARY KEY (party, last)
                ) WITHOUT ROWID;
                CREATE TABLE sent (
                    party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, plain INTEGER NOT NULL,
                    steps BLOB NOT NULL, PRIMARY KEY (party, last)
                ) WITHOUT ROWID;
                CREATE TABLE lanes (last INTEGER PRIMARY KEY, items BLOB NOT NULL);
                CREATE TABLE position (
                    only INTEGER PRIMARY KEY CHECK (only = 1), applied INTEGER NOT NULL, chain INTEGER NOT NULL,
                    boot TEXT NOT NULL);
                PRAGMA user_version = \(version);
                """
        )
        let (applied, chain) = (Int64(bitPattern: start.index.rawValue), Int64(start.chain.rawValue))
        let boot = try KernelBootID.current()
        try database.execute(literal: "INSERT INTO position VALUES (1, \(applied), \(chain), \(boot))")
    }
}
