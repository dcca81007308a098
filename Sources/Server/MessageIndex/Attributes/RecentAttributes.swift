/// The attribute tables that are not in the files yet.
struct RecentAttributes: Sendable {
    /// These take 16 MiB, and at most as much in spare capacity.
    private static let postingsMax: Int = 8 * AttributeTable.postingsMax

    /// In the order of the log. Only the last one changes.
    private(set) var tables: [AttributeTable] = []

    var isFull: Bool { tables.reduce(0) { $0 + $1.postingCount } >= Self.postingsMax }

    /// Covers the batch's entries after `indexed`, through `last`.
    mutating func append(_ batch: AttributeBatch, after indexed: UInt64, through last: UInt64) {
        var next = max(batch.first, indexed + 1)
        for item in batch.items where item.index > indexed {
            cover(from: &next, through: item.index)
            tables[tables.count - 1].add(item.hash, isInBlock: item.isInBlock)
        }
        cover(from: &next, through: last)
    }

    /// Extends the last table or starts new ones, and moves `next` past `last`.
    private mutating func cover(from next: inout UInt64, through last: UInt64) {
        while next <= last {
            if tables.isEmpty || !tables[tables.count - 1].canContinue(at: next) {
                tables.append(AttributeTable(startingAt: next))
            }
            tables[tables.count - 1].extend(toward: last)
            next = tables[tables.count - 1].entries.upperBound + 1
        }
    }

    /// - Parameter first: the first entry that is not in the files.
    func find(_ search: inout AttributeSearch, around index: UInt64, from first: UInt64) -> AttributeMatches {
        switch AttributeCoverage(of: index, within: first...UInt64.max, by: tables, entries: \.entries) {
        case .table(let position): tables[position].find(&search)
        case .gap(let entries): AttributeMatches(anyOf: entries)
        }
    }
}
