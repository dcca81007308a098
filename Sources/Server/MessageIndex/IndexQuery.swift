import GRDB
package import Messaging

/// A search of the index by recipients, sender and lane. Without a name, the matches come in no particular order.
package struct IndexQuery {
    /// Any of these; nil sets no condition.
    package var recipients: [ExactText]?
    var sender: ExactText?
    package var lane: LaneKey?
    var after: UInt64
    var through: UInt64
    var newestFirst: Bool
    var limit: Int
    /// In milliseconds since 1970.
    let now: Int64
    /// How many non-matching rows the search may read.
    package var rowBudget = 1024
    /// Whether to fail if an index file in the range was deleted. Compaction may have moved its messages since the read
    /// began.
    package var requiresWholeRange: Bool = false
    /// Deleted messages stay in the index, and are skipped when it is read.
    package var isDeleted: @Sendable (UInt64) -> Bool = { _ in false }

    /// - Parameters:
    ///   - after: only greater ids match.
    ///   - through: the greatest id that matches. The index must have reached it.
    ///   - now: messages that have expired at this time are skipped; nil includes them.
    package init(
        recipient: String?,
        sender: String?,
        after: UInt64,
        through: UInt64,
        newestFirst: Bool = false,
        limit: Int,
        now: Timestamp? = nil
    ) {
        recipients = recipient.map { [ExactText($0)] }
        self.sender = sender.map { ExactText($0) }
        self.after = after
        self.through = through
        self.newestFirst = newestFirst
        self.limit = limit
        self.now = now.map { Int64(clamping: $0.millisecondsSinceEpoch) } ?? -1
    }

    var onlyPlain: Bool { lane?.isPlain == true }
    /// The name of the lane's list. The plain lane has none.
    var laneName: ExactText? { onlyPlain ? nil : lane?.indexName }

    /// Appends the matches in one file. This is a leapfrog join: each condition skips to the next id of the others.
    func run(in database: Database, into result: inout IndexMatches) throws {
        var cursors: [PartyCursor] = []
        // A condition is met by the ids of any of its cursors.
        var conditions: [Range<Int>] = []
        let lists: [(IndexTable, [ExactText]?)] = [
            (.received, laneName.map { [$0] }), (.received, recipients), (.sent, sender.map { [$0] }),
        ]
        let find = try database.cachedStatement(sql: "SELECT id FROM party WHERE name = ?")
        for case (let table, let names?) in lists {
            let parties: [Int64] = try names.compactMap { try Int64.fetchOne(find, arguments: [$0.text]) }
            guard !parties.isEmpty else { return }
            conditions.append(cursors.count..<cursors.count + parties.count)
            cursors += parties.map { PartyCursor(table: table, party: $0) }
        }
        guard !cursors.isEmpty else { return try scan(database, into: &result) }
        let last = keys.upperBound
        var candidate = keys.lowerBound
        search: while candidate <= last, result.ids.count < limit {
            for condition in conditions {
                var next: Int64 = .max
                for index in condition {
                    if candidate > cursors[index].loadedThrough {
                        guard result.rowsRead < rowBudget + conditions.count * result.ids.count else {
                            result.stoppedAt = (candidate - 1).magnitude
                            return
                        }
                        result.rowsRead += 1
                        try cursors[index].load(from: candidate, for: self, in: database)
                    }
                    next = min(next, cursors[index].seek(candidate))
                }
                guard next == candidate else {
                    candidate = next
                    continue search
                }
            }
            if !isDeleted(candidate.magnitude) { result.ids.append(candidate.magnitude) }
            candidate += 1
        }
    }

    fileprivate func admits(_ posting: Posting) -> Bool { posting.expires > now && (posting.isPlain || !onlyPlain) }

    /// Appends the messages of up to `rowBudget` senders. It seeks directly to each sender's rows in the id range.
    private func scan(_ database: Database, into result: inout IndexMatches) throws {
        let sql = """
            WITH RECURSIVE sender(id) AS (
                SELECT MIN(party) FROM sent UNION ALL
                SELECT (SELECT MIN(party) FROM sent WHERE party > id) FROM sender WHERE id NOT NULL LIMIT ?)
            SELECT last, steps FROM sender CROSS JOIN sent ON party = id WHERE last > ? AND expires > ?
            """
        let rows = try Row.fetchCursor(database, sql: sql, arguments: [rowBudget, Int64(after), now])
        while result.ids.count < limit, let row = try rows.next() {
            let postings = IndexRow(last: row["last"], steps: row["steps"]).postings
            let ids = postings.filter { $0.id > after && $0.id <= through && admits($0) }.map(\.id.magnitude)
            result.ids += ids.filter { !isDeleted($0) }.prefix(limit - result.ids.count)
        }
    }

    /// The range of ids to search. It is negated for a descending query, so that keys always ascend.
    fileprivate var keys: ClosedRange<Int64> {
        let (first, last) = (Int64(after) + 1, Int64(through))
        return newestFirst ? (-last)...(-first) : first...last
    }
}

/// The result of a search.
package struct IndexMatches {
    /// In the order of the query.
    package var ids: [UInt64] = []
    /// The last id that was checked, if the search ran out of budget.
    package var stoppedAt: UInt64?
    var rowsRead = 0
}

/// Iterates over the unexpired messages of one recipient or sender, one row at a time.
private struct PartyCursor {
    let table: IndexTable
    let party: Int64
    /// The remaining keys up to `loadedThrough`.
    var keys: ArraySlice<Int64> = []
    var loadedThrough = Int64.min

    /// Returns the smallest key at or after `key` that may belong to this recipient or sender.
    mutating func seek(_ key: Int64) -> Int64 {
        while let first = keys.first, first < key { keys.removeFirst() }
        return keys.first ?? loadedThrough + 1
    }

    /// Loads the first row that reaches `key`.
    mutating func load(from key: Int64, for query: IndexQuery, in database: Database) throws {
        let rows = try table.rows(
            of: party,
            after: query.newestFirst ? Int64(query.after) : key - 1,
            through: query.newestFirst ? -key : Int64(query.through),
            newestFirst: query.newestFirst,
            liveAt: query.now,
            onlyPlain: query.onlyPlain,
            in: database
        )
        while let row = try rows.next() {
            loadedThrough = query.newestFirst ? -row.first : row.last
            guard loadedThrough >= key else { continue }
            let ids = row.postings.compactMap { query.admits($0) ? $0.id : nil }
            keys = ArraySlice(query.newestFirst ? ids.reversed().map { -$0 } : ids)
            return
        }
        (keys, loadedThrough) = ([], query.keys.upperBound)
    }
}
