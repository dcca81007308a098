import CIndexVFS
import GRDB
import GRDBSQLite
import Synchronization

/// A read-only connection to an index file, with its prepared statements. It runs on the calling thread, because GRDB's
/// dispatch queue and transaction cost more than a search.
///
/// Searches need no transaction: rows are only added, and each search ignores the ids beyond its range.
final class IndexReader {
    enum Statement: Int, CaseIterable {
        case party, names, lanes, allSent
        case received, receivedBackwards, sent, sentBackwards

        fileprivate var sql: String {
            switch self {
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
            }
        }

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

    init(path: String) throws {
        try check(sqlite3_open_v2(path, &connection, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX, nil))
        try check(sqlite3_extended_result_codes(connection, 1))
        try check(sqlite3_busy_timeout(connection, 5000))
        try check(cindexvfs_configure(connection))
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

/// The readers of one file. Each is opened when concurrent reads first need it.
final class IndexReaders: Sendable {
    private final class Slot: Sendable {
        let reader = Mutex<IndexReader?>(nil)
    }

    private let path: String
    private let slots: [Slot] = (0..<4).map { _ in Slot() }
    private let isClosed = Atomic<Bool>(false)

    init(path: String) { self.path = path }

    func read(_ body: (IndexReader) throws -> Void) throws {
        for slot in slots {
            let hasRun = try slot.reader.withLockIfAvailable { reader in
                try body(open(&reader))
                return true
            }
            if hasRun != nil { return }
        }
        try slots[Int.random(in: slots.indices)].reader.withLock { try body(open(&$0)) }
    }

    private func open(_ reader: inout IndexReader?) throws -> IndexReader {
        if let reader { return reader }
        // Another file may have the path by now.
        guard !isClosed.load(ordering: .sequentiallyConsistent) else {
            throw DatabaseError(resultCode: .SQLITE_MISUSE, message: "the file is closed")
        }
        let opened = try IndexReader(path: path)
        reader = opened
        return opened
    }

    /// Waits for the reads in progress. Later reads fail.
    func close() {
        isClosed.store(true, ordering: .sequentiallyConsistent)
        for slot in slots { slot.reader.withLock { $0 = nil } }
    }
}
