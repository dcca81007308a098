import HeapModule
package import TandemBroker

/// A search of the index by recipients, sender and lane. Without a name, the matches come in no particular order.
package struct IndexQuery {
    /// Any of these; nil sets no condition.
    package var recipients: [ExactText]?
    var sender: ExactText?
    /// Each of these must be the sender or the recipient. If `recipients` is set too, a message must meet only one of
    /// the two conditions.
    package var participants: [ExactText] = []
    package var lane: LaneKey?
    /// Whether the matches may include the lane's messages of other recipients and senders. That saves a search of
    /// their lists for each match.
    package var searchesOnlyLane = false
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

    /// The conditions on names, other than the lane. A message meets a condition if it is in any of its lists.
    var nameConditions: [[NameList]] {
        var conditions = participants.map { [NameList(name: $0, table: .received), NameList(name: $0, table: .sent)] }
        if let recipients {
            assert(conditions.count <= 1, "a union has one participant")
            var union = recipients.map { NameList(name: $0, table: .received) }
            if let ofParticipant = conditions.popLast() { union += ofParticipant }
            conditions.append(union)
        }
        if let sender { conditions.append([NameList(name: sender, table: .sent)]) }
        return conditions
    }

    /// Appends the matches in one file. This is a leapfrog join: each condition skips to the next id of the others.
    func run(in reader: IndexReader, into result: inout IndexMatches) throws {
        var cursors: [PartyCursor] = []
        // A condition is met by the ids of any of its cursors. A prefix may have thousands of them.
        var conditions: [Heap<CursorHead>] = []
        func require(_ lists: [NameList]) throws -> Bool {
            let first = cursors.count
            for list in lists {
                guard let party = try reader.party(named: list.name) else { continue }
                cursors.append(PartyCursor(table: list.table, party: party))
            }
            conditions.append(CursorHead.heap(of: first..<cursors.count))
            return first < cursors.count
        }
        if let laneName, try !require([NameList(name: laneName, table: .received)]) { return }
        for lists in searchesOnlyLane ? [] : nameConditions {
            guard try require(lists) else { return }
        }
        guard !cursors.isEmpty else { return try scan(reader, into: &result) }
        result.ids.reserveCapacity(min(limit, 32))
        let share = (limit - result.ids.count) / cursors.count
        let last = keys.upperBound
        var candidate = keys.lowerBound
        search: while candidate <= last, result.ids.count < limit {
            for condition in conditions.indices {
                while let head = conditions[condition].min {
                    let index = head.cursor
                    if candidate > cursors[index].loadedThrough {
                        guard result.rowsRead < rowBudget + conditions.count * result.ids.count else {
                            result.stoppedAt = (candidate - 1).magnitude
                            return
                        }
                        result.rowsRead += 1
                        try cursors[index].load(from: candidate, count: share, for: self, in: reader)
                    } else if head.key == candidate {
                        break
                    } else if head.key > candidate {
                        candidate = head.key
                        continue search
                    }
                    let key = cursors[index].seek(candidate)
                    conditions[condition].replaceMin(with: CursorHead(key: key, cursor: index))
                }
            }
            if !isDeleted(candidate.magnitude) { result.ids.append(candidate.magnitude) }
            candidate += 1
        }
    }

    fileprivate func admits(_ posting: Posting) -> Bool { posting.expires > now && (posting.isPlain || !onlyPlain) }

    /// Appends the messages of up to `rowBudget` senders.
    private func scan(_ reader: IndexReader, into result: inout IndexMatches) throws {
        try reader.select(.allSent, [Int64(rowBudget), Int64(after), now]) { row in
            let ids = IndexRow(row).postings.filter { $0.id > after && $0.id <= through && admits($0) }.map(
                \.id.magnitude
            )
            result.ids += ids.filter { !isDeleted($0) }.prefix(limit - result.ids.count)
            return result.ids.count < limit
        }
    }

    fileprivate var keys: ClosedRange<Int64> { (after + 1...through).keys(newestFirst) }
}

/// The messages to a name, or those from it.
struct NameList {
    let name: ExactText
    let table: IndexTable
}

/// The result of a search.
package struct IndexMatches {
    /// In the order of the query.
    package var ids: [UInt64] = []
    /// The last id that was checked, if the search ran out of budget.
    package var stoppedAt: UInt64?
    var rowsRead = 0
    var shardsRead = 0
}

/// A lower bound for the next key of a cursor.
struct CursorHead: Comparable {
    let key: Int64
    let cursor: Int

    static func heap(of cursors: Range<Int>) -> Heap<Self> { Heap(cursors.lazy.map { Self(key: .min, cursor: $0) }) }

    static func < (left: Self, right: Self) -> Bool { (left.key, left.cursor) < (right.key, right.cursor) }
}

/// Iterates over the unexpired messages of one name, a few rows at a time.
private struct PartyCursor {
    let table: IndexTable
    let party: Int64
    /// The remaining keys up to `loadedThrough`.
    var keys: ArraySlice<Int64> = []
    var loadedThrough = Int64.min

    private static let rowsPerLoadMax: Int = 16

    /// Returns the smallest key at or after `key` that may belong to this recipient or sender.
    mutating func seek(_ key: Int64) -> Int64 {
        while let first = keys.first, first < key { keys.removeFirst() }
        return keys.first ?? loadedThrough + 1
    }

    /// Loads the first row that reaches `key`, and a few more if it has fewer than `count` messages.
    mutating func load(from key: Int64, count: Int, for query: IndexQuery, in reader: IndexReader) throws {
        let newestFirst = query.newestFirst
        let after = newestFirst ? Int64(query.after) : key - 1
        let through = newestFirst ? -key : Int64(query.through)
        var loaded: [Int64] = []
        var rowCount = 0
        var end: Int64?
        let statement = table.statement(newestFirst: newestFirst)
        try reader.select(statement, [party, after, through, query.now, query.onlyPlain ? 1 : 0]) { columns in
            let row = IndexRow(columns)
            let last = newestFirst ? -row.first : row.last
            guard last >= key else { return true }
            loaded.reserveCapacity(max(row.postings.count, min(count, IndexRow.idsMax)))
            if newestFirst {
                for posting in row.postings.reversed() where query.admits(posting) { loaded.append(-posting.id) }
            } else {
                for posting in row.postings where query.admits(posting) { loaded.append(posting.id) }
            }
            rowCount += 1
            if loaded.count >= min(count, IndexRow.idsMax) || rowCount == Self.rowsPerLoadMax { end = last }
            return end == nil
        }
        keys = loaded[...]
        loadedThrough = end ?? query.keys.upperBound
    }
}
