import FoundationEssentials
import GRDB
import Raft

/// The SQLite schema of the message index.
enum IndexSchema {
    /// An index of another version is rebuilt from the log.
    private static let version = 4

    /// Makes the tables if the file is new.
    ///
    /// - Parameters:
    ///   - boot: names the time since the machine was started; an index from before can't be used.
    ///   - start: the position of a new file.
    /// - Returns: the position of the file.
    static func prepare(_ database: Database, boot: String, after start: IndexPosition) throws -> IndexPosition {
        let found = try Int.fetchOne(database, sql: "PRAGMA user_version") ?? 0
        if found == 0 { try create(database, boot: boot, after: start) }
        guard found == 0 || found == version else {
            throw DatabaseError(resultCode: .SQLITE_SCHEMA, message: "the index has version \(found), not \(version)")
        }
        guard let row = try Row.fetchOne(database, sql: "SELECT applied, chain, boot FROM position") else {
            throw DatabaseError(resultCode: .SQLITE_CORRUPT, message: "the index has no position")
        }
        let (applied, chain, madeIn): (Int64, Int64, String) = (row["applied"], row["chain"], row["boot"])
        guard madeIn == boot else {
            throw DatabaseError(
                resultCode: .SQLITE_CORRUPT,
                message: "the index predates the last reboot and may be incomplete"
            )
        }
        return IndexPosition(
            index: LogIndex(UInt64(bitPattern: applied)),
            chain: ChainValue(UInt32(truncatingIfNeeded: chain))
        )
    }

    private static func create(_ database: Database, boot: String, after start: IndexPosition) throws {
        try database.execute(
            sql: """
                CREATE TABLE party (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
                CREATE TABLE received (
                    party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, steps BLOB NOT NULL,
                    PRIMARY KEY (party, last)
                ) WITHOUT ROWID;
                CREATE TABLE sent (
                    party INTEGER NOT NULL, last INTEGER NOT NULL, expires INTEGER NOT NULL, steps BLOB NOT NULL,
                    PRIMARY KEY (party, last)
                ) WITHOUT ROWID;
                CREATE TABLE position (
                    only INTEGER PRIMARY KEY CHECK (only = 1), applied INTEGER NOT NULL, chain INTEGER NOT NULL,
                    boot TEXT NOT NULL);
                PRAGMA user_version = \(version);
                """
        )
        let (applied, chain) = (Int64(bitPattern: start.index.rawValue), Int64(start.chain.rawValue))
        try database.execute(literal: "INSERT INTO position VALUES (1, \(applied), \(chain), \(boot))")
    }

    /// Removes the database file and SQLite's own files beside it.
    static func removeFiles(_ path: String) throws {
        for suffix in ["", "-wal", "-shm", "-journal"] where FileManager.default.fileExists(atPath: path + suffix) {
            try FileManager.default.removeItem(atPath: path + suffix)
        }
    }
}
