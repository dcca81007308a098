/// Writes lists of postings as the rows of one table.
struct PostingWriter {
    private let database: SQLiteConnection
    private let insertion: SQLiteConnection.Statement
    private var encoder: PartnerColumn.Encoder

    /// - Parameter partners: the database id for each `Posting.partner`.
    init(into table: String, of database: SQLiteConnection, partners: [Int64]) throws {
        self.database = database
        insertion = try database.prepared("INSERT INTO \(table) VALUES (?, ?, ?, ?, ?, ?)")
        encoder = PartnerColumn.Encoder(parties: partners)
    }

    /// - Parameter postings: their ids ascend.
    mutating func write(_ postings: [Posting], of party: Int64) throws {
        for start in stride(from: 0, to: postings.count, by: IndexRow.idsMax) {
            let row = IndexRow(postings: postings[start..<min(postings.count, start + IndexRow.idsMax)])
            let plain = SQLiteConnection.Value.number(row.hasPlain ? 1 : 0)
            let column = SQLiteConnection.Value.bytes(encoder.encode(row.postings))
            try database.run(
                insertion,
                [.number(party), .number(row.last), .number(row.expires), plain, .bytes(row.steps), column]
            )
        }
    }
}
