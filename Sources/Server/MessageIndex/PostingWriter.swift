/// Writes lists of postings as the rows of one table. Call `finish` after the last list.
struct PostingWriter {
    private var rows: BulkInsert
    private var encoder: PartnerColumn.Encoder

    /// - Parameter partners: the database id for each `Posting.partner`.
    init(into table: String, of database: SQLiteConnection, partners: [Int64]) {
        rows = BulkInsert(into: table, columnCount: 6, of: database)
        encoder = PartnerColumn.Encoder(parties: partners)
    }

    /// - Parameter postings: their ids ascend.
    mutating func write(_ postings: [Posting], of party: Int64) throws {
        for start in stride(from: 0, to: postings.count, by: IndexRow.idsMax) {
            let row = IndexRow(postings: postings[start..<min(postings.count, start + IndexRow.idsMax)])
            rows.add(party)
            rows.add(row.last)
            rows.add(row.expires)
            rows.add(row.hasPlain ? 1 : 0)
            rows.addBytes { row.appendSteps(to: &$0) }
            rows.addBytes { encoder.encode(row.postings, into: &$0) }
            try rows.endRow()
        }
    }

    mutating func finish() throws { try rows.finish() }
}
