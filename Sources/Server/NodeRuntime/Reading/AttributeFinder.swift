import TandemBroker
import TandemCoding
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft

/// Asks the index which entries lack the attributes of one page's query, as long as that pays.
///
/// A lookup is wasted on a frequent value, or on a recipient with few messages. So lookups need *credit*: they may cost
/// a small share of what the page has read, and as much as earlier lookups have saved.
///
/// All costs are in units of one small entry in a scan. None depends on whether a message's content matches.
final class AttributeFinder {
    /// Reading an entry or a slice at a new position.
    static let seekCost: Int = 4
    /// Reading one row of an attribute table. Beginning a lookup costs as much again.
    private static let rowCost: Int = 16
    /// A page whose lookups save nothing spends at most one part in this many on them.
    private static let readsPerLookupCost: Int = 32
    /// A scan is twice as slow with this many values, because it compares every attribute with each of them.
    private static let valuesPerScanCost: Int = 32
    /// Bounds the memory of `known` to 4 MiB.
    private static let knownMax: Int = 512

    /// See `MessageQuery.maySkipByAttributes`. If false, a read that is saved must spend the page's budget anyway.
    let maySkip: Bool
    private let indexer: BackgroundIndexer
    private let match: [ExactText: [ExactText]]
    private let valueCount: Int
    private lazy var search = AttributeSearch(match)
    /// In units of 1 / `readsPerLookupCost`.
    private var credit: Int = 0
    private var unchargedCost: Int = 0
    /// In the order of the log. Blocks are in no particular order there, so a page can return to a range.
    private var known: [AttributeMatches] = []
    private var latest: AttributeMatches?

    /// Nil if the index can't help the query.
    init?(_ query: MessageQuery, in indexer: BackgroundIndexer?) {
        // Other attributes apply to the messages of earlier periods.
        guard !query.filter.match.isEmpty, query.filter.periods.isEmpty, let indexer else { return nil }
        maySkip = query.maySkipByAttributes
        // The bytes that a search for a text reads decide where its page ends, and count toward its user's rate.
        guard maySkip || query.contains == nil else { return nil }
        self.indexer = indexer
        match = query.filter.match
        valueCount = query.filter.match.values.reduce(0) { $0 + $1.count }
    }

    // MARK: Costs

    static func cost(ofEntries count: Int, bytes: Int) -> Int { count + bytes / 1024 }

    func recordRead(cost: Int) { credit += cost + cost * valueCount / Self.valuesPerScanCost }

    func recordRead(ofScattered entry: Entry) {
        recordRead(cost: Self.cost(ofEntries: Self.seekCost, bytes: entry.payload.count))
    }

    func recordSaving(cost: Int) { credit += cost * Self.readsPerLookupCost }

    /// Returns the cost of the lookups since the last call.
    func takeLookupCost() -> Int {
        defer { unchargedCost = 0 }
        return unchargedCost
    }

    // MARK: Entries

    /// The candidates among an entry and its neighbors. Nil if that needs a lookup, and the credit is too low.
    func matches(around index: UInt64) -> AttributeMatches? {
        if let latest, latest.entries.contains(index) { return latest }
        let position = partitionPoint(known.count) { known[$0].entries.upperBound >= index }
        if position == known.count || !known[position].entries.contains(index) {
            guard credit >= Self.cost(ofRows: valueCount) * Self.readsPerLookupCost else { return nil }
            let found = lookUp(around: index)
            if known.count < Self.knownMax { known.insert(found, at: position) }
            latest = found
        } else {
            latest = known[position]
        }
        return latest
    }

    /// The ids without those that are ruled out.
    func candidates(among ids: ArraySlice<UInt64>) -> ArraySlice<UInt64> {
        var kept: [UInt64] = []
        var rest = ids
        while let first = rest.first, let matches = matches(around: first) {
            let covered = rest.prefix { matches.entries.contains($0) }
            let keptBefore = kept.count
            for id in covered where !matches.rulesOut(id) { kept.append(id) }
            recordSaving(cost: Self.seekCost * (covered.count - (kept.count - keptBefore)))
            rest = rest.dropFirst(covered.count)
        }
        guard rest.count < ids.count else { return ids }
        kept += rest
        return kept[...]
    }

    private func lookUp(around index: UInt64) -> AttributeMatches {
        let rowsBefore = search.rowCount
        defer {
            let cost = Self.cost(ofRows: search.rowCount - rowsBefore)
            credit -= cost * Self.readsPerLookupCost
            unchargedCost += cost
        }
        do {
            return try indexer.store.find(&search, around: index)
        } catch {
            // The indexer reports the failure, and the page reads everything instead.
            indexer.recheck()
            return AttributeMatches(anyOf: 0...UInt64.max)
        }
    }

    private static func cost(ofRows count: Int) -> Int { count == 0 ? 1 : (count + 1) * rowCost }
}

// MARK: Blocks

extension AttributeFinder {
    /// What a slice or a block that is skipped costs a page's budget.
    static let skipBytes: Int = 32

    func rulesOut(blockAt index: UInt64) -> Bool { matches(around: index)?.rulesOut(index) == true }

    /// Whether a slice must be read. Records the cost or the saving.
    func admits(_ slice: BlockSlice) -> Bool {
        let cost = Self.seekCost + slice.bytes.count / 256
        let isRuledOut = rulesOut(blockAt: slice.index)
        if isRuledOut { recordSaving(cost: cost) } else { recordRead(cost: cost) }
        return !isRuledOut
    }

    /// Passes the first blocks of a range of ids while they are ruled out, and spends `bytesLeft` on that.
    ///
    /// - Returns: the last id that was passed; nil if there is none.
    func skipBlocks(in ids: ClosedRange<UInt64>, of directory: BlockDirectory, ascending: Bool, bytesLeft: inout Int)
        -> UInt64?
    {
        guard maySkip else { return nil }
        var positions = directory.positions(overlapping: ids)
        var passed: UInt64?
        while let position = ascending ? positions.popFirst() : positions.popLast() {
            let block = directory.blocks[position]
            guard bytesLeft > 0, rulesOut(blockAt: block.index) else { return passed }
            passed = ascending ? min(block.ids.upperBound, ids.upperBound) : max(block.ids.lowerBound, ids.lowerBound)
            bytesLeft -= Self.skipBytes + takeLookupCost() * ScanBudget.bytesPerEntry
        }
        return ascending ? ids.upperBound : ids.lowerBound
    }
}
