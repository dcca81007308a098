import GRDB
import GRDBSQLite

/// A read-only connection to an index file, with its prepared statements. It runs on the calling thread, because GRDB's
/// dispatch queue and transaction cost more than a search.
///
/// Searches need no transaction: rows are only added, and each search ignores the ids beyond its range.
final class IndexReader {
    enum Statement: Int, CaseIterable {
        case version, header, party, names, lanes, allSent
        case received, receivedBackwards, sent, sentBackwards
        case carried, carriedBackwards

        fileprivate var sql: String {
            switch self {
            case .version: "PRAGMA user_version"
            case .header:
                """
                SELECT applied, chain, names, (SELECT MIN(last) \(Self.allItems)), (SELECT MAX(last) \(Self.allItems))
                FROM position
                """
            case .party: "SELECT id FROM party WHERE name = ?"
            case .names: "SELECT name FROM party WHERE name >= ? ORDER BY name"
            case .lanes: "SELECT items FROM lanes WHERE last > ? ORDER BY last"
            // Seeks directly to each sender's rows in the id range.
            case .allSent:
                """
                WITH RECURSIVE sender(id) AS (
                    SELECT MIN(party) FROM sent UNION ALL
                    SELECT (SELECT MIN(party) FROM sent WHERE party > id) FROM sender WHERE id NOT NULL LIMIT ?)
                SELECT last, steps FROM sender CROSS JOIN sent ON party = id WHERE last > ? AND expires > ?
                """
            case .received: Self.rows(of: .received, order: "ASC")
            case .receivedBackwards: Self.rows(of: .received, order: "DESC")
            case .sent: Self.rows(of: .sent, order: "ASC")
            case .sentBackwards: Self.rows(of: .sent, order: "DESC")
            case .carried: Self.carriedRows
            case .carriedBackwards: Self.carriedRows + " DESC"
            }
        }

        private static let allItems =
            "FROM carried WHERE party = (SELECT id FROM party WHERE name = '\(IndexedBlock.List.all.rawValue)')"
        private static let carriedRows =
            "SELECT entry, last, slices FROM carried WHERE party = ? AND last BETWEEN ? AND ? ORDER BY last"

        /// The rows of party 1 with ids after 2 and through 3 that outlive time 4, and have a plain message if 5 is 1.
        private static func rows(of table: IndexTable, order: String) -> String {
            """
            SELECT last, steps FROM \(table) WHERE party = ?1 AND last > ?2
            AND last <= IFNULL((SELECT MIN(last) FROM \(table) WHERE party = ?1 AND last >= ?3), ?3)
            AND expires > ?4 AND plain >= ?5 ORDER BY last \(order)
            """
        }
    }

    /// The current row of a statement. It and its bytes are valid only until the next row.
    struct Columns {
        fileprivate let statement: OpaquePointer?

        func number(_ column: Int32) -> Int64 { sqlite3_column_int64(statement, column) }

        func bytes(_ column: Int32) -> UnsafeRawBufferPointer {
            let start = sqlite3_column_blob(statement, column)
            return UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(statement, column)))
        }
    }

    private var connection: OpaquePointer?
    private var statements = [OpaquePointer?](repeating: nil, count: Statement.allCases.count)

    /// - Parameter isImmutable: whether the file has no writer. SQLite then needs neither locks nor a WAL.
    init(path: String, isImmutable: Bool) throws {
        try IndexVFS.register()
        let escaped = path.utf8.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined()
        let uri = "file:\(escaped)?immutable=\(isImmutable ? 1 : 0)"
        let code = sqlite3_open_v2(uri, &connection, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI, nil)
        // Opening reads the first page, and only the extended code says that it is corrupt.
        if code != SQLITE_OK { try check(sqlite3_extended_errcode(connection)) }
        try check(sqlite3_extended_result_codes(connection, 1))
        try check(sqlite3_busy_timeout(connection, 5000))
        try IndexVFS.configure(connection)
    }

    deinit {
        for statement in statements { sqlite3_finalize(statement) }
        sqlite3_close(connection)
    }

    /// Passes rows to `visit` until it returns false.
    func select(_ kind: Statement, _ arguments: [Int64], visit: (Columns) throws -> Bool) throws {
        let statement = try prepared(kind)
        for (position, argument) in arguments.enumerated() {
            try check(sqlite3_bind_int64(statement, Int32(position + 1), argument))
        }
        try run(statement, visit)
    }

    func select(_ kind: Statement, text: String, visit: (Columns) throws -> Bool) throws {
        let statement = try prepared(kind)
        try text.withCString { start in
            try check(sqlite3_bind_text(statement, 1, start, Int32(text.utf8.count), nil))
            try run(statement, visit)
        }
    }

    private func prepared(_ kind: Statement) throws -> OpaquePointer? {
        if let known = statements[kind.rawValue] { return known }
        var statement: OpaquePointer?
        try check(sqlite3_prepare_v2(connection, kind.sql, -1, &statement, nil))
        statements[kind.rawValue] = statement
        return statement
    }

    private func run(_ statement: OpaquePointer?, _ visit: (Columns) throws -> Bool) throws {
        // Resetting releases the read lock, for which a checkpoint waits.
        defer { sqlite3_reset(statement) }
        while true {
            let code = sqlite3_step(statement)
            if code == SQLITE_DONE { return }
            if code != SQLITE_ROW { try check(code) }
            guard try visit(Columns(statement: statement)) else { return }
        }
    }

    private func check(_ code: Int32) throws {
        guard code != SQLITE_OK else { return }
        throw DatabaseError(
            resultCode: ResultCode(rawValue: code),
            message: String(cString: sqlite3_errmsg(connection))
        )
    }
}
