/// Inserts many rows with each statement, because starting a statement costs SQLite more than a small row does.
///
/// Add the values of a row and call `endRow`. Call `finish` after the last row. After an error, the caller must roll
/// back the transaction.
struct BulkInsert {
    private let database: SQLiteConnection
    private let table: String
    private let columnCount: Int
    private var values: [SQLiteConnection.BufferedValue] = []
    private var buffer: [UInt8] = []
    private var fullStatement: SQLiteConnection.Statement?

    static let rowsPerStatement: Int = 64

    init(into table: String, columnCount: Int, of database: SQLiteConnection) {
        self.database = database
        self.table = table
        self.columnCount = columnCount
    }

    mutating func add(_ number: Int64) { values.append(.number(number)) }

    mutating func add(_ text: String) {
        let start = buffer.count
        buffer += text.utf8
        values.append(.text(start..<buffer.count))
    }

    /// Adds the bytes that `append` appends to its argument, as one value.
    mutating func addBytes(_ append: (inout [UInt8]) -> Void) {
        let start = buffer.count
        append(&buffer)
        values.append(.bytes(start..<buffer.count))
    }

    mutating func endRow() throws {
        assert(values.count.isMultiple(of: columnCount), "a row has one value for each column")
        guard values.count == Self.rowsPerStatement * columnCount else { return }
        let statement = try fullStatement ?? statement(rowCount: Self.rowsPerStatement)
        fullStatement = statement
        try database.run(statement, values[...], in: buffer)
        clear()
    }

    /// Inserts the remaining rows one by one, so that each table needs only two prepared statements.
    mutating func finish() throws {
        let statement = try statement(rowCount: 1)
        for start in stride(from: 0, to: values.count, by: columnCount) {
            try database.run(statement, values[start..<start + columnCount], in: buffer)
        }
        clear()
    }

    private mutating func clear() {
        values.removeAll(keepingCapacity: true)
        buffer.removeAll(keepingCapacity: true)
    }

    private func statement(rowCount: Int) throws -> SQLiteConnection.Statement {
        let row = repeatElement("?", count: columnCount).joined(separator: ",")
        let rows = repeatElement("(\(row))", count: rowCount).joined(separator: ",")
        // Without OR FAIL, SQLite would keep a journal to undo each statement.
        return try database.prepared("INSERT OR FAIL INTO \(table) VALUES \(rows)")
    }
}
