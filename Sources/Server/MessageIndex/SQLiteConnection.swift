import CTandemIndexVFS
import TandemHTTPTransport

struct SQLiteError: Error, CustomStringConvertible {
    /// The extended result code.
    let code: Int32
    let message: String

    var description: String { "SQLite error \(code): \(message)" }
}

/// A connection to an index file, through the VFS that checksums every page. One thread may use it at a time.
final class SQLiteConnection {
    enum Value {
        case number(Int64)
        case text(String)
        case bytes([UInt8])
    }

    /// A value whose bytes are a range of a shared buffer, so that neither Swift nor SQLite allocates memory for it.
    enum BufferedValue {
        case number(Int64)
        case text(Range<Int>)
        case bytes(Range<Int>)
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

    /// It is valid as long as its connection.
    struct Statement {
        fileprivate let handle: OpaquePointer?
    }

    private static let registration = cindexvfs_register()

    private var handle: OpaquePointer?
    private var statements: [String: Statement] = [:]

    var lastInsertedID: Int64 { sqlite3_last_insert_rowid(handle) }

    /// - Parameter isImmutable: whether the file has no writer. SQLite then needs neither locks nor a WAL.
    init(path: String, isWriter: Bool, isImmutable: Bool = false) throws {
        try check(Self.registration)
        let uri = "file:\(path.percentEncoded())?immutable=\(isImmutable ? 1 : 0)"
        let access = isWriter ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : SQLITE_OPEN_READONLY
        let code = sqlite3_open_v2(uri, &handle, access | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI, nil)
        // Opening reads the first page, and only the extended code says that it is corrupt.
        if code != SQLITE_OK { try check(sqlite3_extended_errcode(handle)) }
        try check(sqlite3_extended_result_codes(handle, 1))
        try check(sqlite3_busy_timeout(handle, 5000))
        try check(cindexvfs_configure(handle))
    }

    deinit {
        for statement in statements.values { sqlite3_finalize(statement.handle) }
        sqlite3_close(handle)
    }

    /// Runs one or more statements without parameters.
    func execute(_ script: String) throws { try check(sqlite3_exec(handle, script, nil, nil, nil)) }

    func prepared(_ sql: String) throws -> Statement {
        if let known = statements[sql] { return known }
        var statement: OpaquePointer?
        try check(sqlite3_prepare_v2(handle, sql, -1, &statement, nil))
        statements[sql] = Statement(handle: statement)
        return Statement(handle: statement)
    }

    /// Passes the statement's rows, if any, to `visit` until it returns false.
    func run(_ statement: Statement, _ arguments: some Sequence<Value>, visit: (Columns) throws -> Bool = { _ in true })
        throws
    {
        // Resetting releases the read lock, for which a checkpoint waits.
        defer { sqlite3_reset(statement.handle) }
        for (position, argument) in zip(Int32(1)..., arguments) { try check(bind(argument, to: statement, position)) }
        while true {
            let code = sqlite3_step(statement.handle)
            if code == SQLITE_DONE { return }
            if code != SQLITE_ROW { try check(code) }
            guard try visit(Columns(statement: statement.handle)) else { return }
        }
    }

    /// Runs a statement that returns no rows.
    func run(_ statement: Statement, _ arguments: ArraySlice<BufferedValue>, in buffer: [UInt8]) throws {
        try buffer.withUnsafeBytes { buffer in
            // SQLite must not keep pointers into the buffer.
            defer { sqlite3_clear_bindings(statement.handle) }
            for (position, argument) in zip(Int32(1)..., arguments) {
                try check(bind(argument, in: buffer.assumingMemoryBound(to: CChar.self), to: statement, position))
            }
            try run(statement, EmptyCollection())
        }
    }

    func transaction<Result>(_ body: () throws -> Result) throws -> Result {
        try execute("BEGIN IMMEDIATE")
        do {
            let result = try body()
            try execute("COMMIT")
            return result
        } catch {
            // Some errors end the transaction by themselves. The first error is the one that explains the failure.
            if sqlite3_get_autocommit(handle) == 0 { try? execute("ROLLBACK") }
            throw error
        }
    }

    /// Moves the contents of the WAL into the file.
    func checkpoint() throws { try check(sqlite3_wal_checkpoint_v2(handle, nil, SQLITE_CHECKPOINT_TRUNCATE, nil, nil)) }

    private func bind(_ value: Value, to statement: Statement, _ position: Int32) -> Int32 {
        // This is SQLITE_TRANSIENT, which makes SQLite copy the value.
        let copy = unsafeBitCast(-1, to: sqlite3_destructor_type.self)
        return switch value {
        case .number(let number): sqlite3_bind_int64(statement.handle, position, number)
        case .text(let text): sqlite3_bind_text(statement.handle, position, text, Int32(text.utf8.count), copy)
        case .bytes(let bytes): sqlite3_bind_blob(statement.handle, position, bytes, Int32(bytes.count), copy)
        }
    }

    private func bind(
        _ value: BufferedValue,
        in buffer: UnsafeBufferPointer<CChar>,
        to statement: Statement,
        _ position: Int32
    ) -> Int32 {
        switch value {
        case .number(let number): sqlite3_bind_int64(statement.handle, position, number)
        case .text(let range):
            sqlite3_bind_text(statement.handle, position, buffer.extracting(range).baseAddress, Int32(range.count), nil)
        case .bytes(let range):
            sqlite3_bind_blob(statement.handle, position, buffer.extracting(range).baseAddress, Int32(range.count), nil)
        }
    }

    private func check(_ code: Int32) throws {
        if code != SQLITE_OK { throw SQLiteError(code: code, message: String(cString: sqlite3_errmsg(handle))) }
    }
}
