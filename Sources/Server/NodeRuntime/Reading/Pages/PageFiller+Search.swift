import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

// The parts of a page that only a search for a text has. Unlike a list, it reads many messages and keeps few.
extension PageFiller {
    /// Reading one entry alone costs about as much as passing this many entries or bytes in a scan.
    private static let gapMax = 8
    private static let gapBytesMax = 4096
    /// How many entries are read together, or prefetched.
    private static let groupMax = 256

    /// Does one step of a search.
    ///
    /// A prefix with many names is scanned first. If that meets few of its messages, one lookup in the index reaches as
    /// far as many scans, which may repay the cost of opening each name.
    mutating func searchForText() throws {
        guard page.mayRead, let before = page.remaining else { return }
        try readSources(with: .forText)
        guard page.query.filter.recipientPrefix != nil, page.mayRead, let rest = page.remaining else { return }
        let next = page.query.order == .ascending ? rest.lowerBound : rest.upperBound
        let lookupMax = next <= snapshot.floor ? MessageReader.slicesMax : Self.discardedMax
        let scansLeft = rest.count / max(1, before.count - rest.count)
        let scansReplaced = min(scansLeft, lookupMax / max(1, page.scannedCount))
        if scansReplaced > 1 { try readSources(with: .forText(replacingScans: scansReplaced)) }
    }

    /// Searches the matches of one lookup in the index.
    mutating func searchIndexed(_ plan: IndexPlan) throws -> SourceOutcome {
        let limit = Self.discardedMax
        guard let range = unreadRange(of: plan),
            let matches = lookUp(plan, in: range, limit: limit, onlyLane: plan.hasLane)
        else { return .exhausted }
        try searchCandidates(among: matches.ids)
        guard page.mayRead else { return .pageEnds }
        guard matches.ids.count == limit else { return advance(past: matches, in: range, limit: limit) }
        var budget = ScanBudget.searchStep
        skipToCandidate(of: plan, within: &budget)
        return .pageEnds
    }

    /// Like `searchEntries`, but it reads the ids in parts, so that the first ones earn the lookups of attributes.
    private mutating func searchCandidates(among ids: [UInt64]) throws {
        guard let attributes else { return try searchEntries(ids[...]) }
        for start in stride(from: 0, to: ids.count, by: Self.groupMax) where page.mayRead {
            let part = ids[start...].prefix(Self.groupMax)
            let candidates = attributes.candidates(among: part)
            let bytesBefore = page.scannedBytes
            try searchEntries(candidates)
            let (count, bytes) = (AttributeFinder.seekCost * candidates.count, page.scannedBytes - bytesBefore)
            attributes.recordRead(cost: AttributeFinder.cost(ofEntries: count, bytes: bytes))
            if page.mayRead, let last = part.last { page.skip(to: last) }
        }
    }

    /// Searches the entries with these ids, which are in the page's order. Only their bytes count as scanned.
    private mutating func searchEntries(_ ids: ArraySlice<UInt64>) throws {
        var rest = ids
        var prefetchedEnd = 0
        while page.mayRead, let id = rest.first {
            let group = nearbyIDs(startOf: rest, bytesMax: page.searchBytesLeft)
            if group.count > 1, try searchTogether(group) {
                rest.removeFirst(group.count)
                continue
            }
            rest.removeFirst()
            var prefetch = PrefetchTrigger()
            let entry = try log.scatteredEntry(at: LogIndex(id))
            if prefetch.isDue(), rest.startIndex >= prefetchedEnd {
                log.willRead(rest.prefix(Self.groupMax).map { LogIndex($0) })
                prefetchedEnd = rest.startIndex + Self.groupMax
            }
            let isCandidate = try entry.holdsCommand && page.screen(entry.payload)
            try take(isCandidate ? [entry] : [], through: id)
        }
    }

    /// The first ids, as far as one scan reads them faster than a read for each.
    private func nearbyIDs(startOf ids: ArraySlice<UInt64>, bytesMax: Int) -> ArraySlice<UInt64> {
        var group = ids.prefix(Self.groupMax)
        let gap = group.indices.dropFirst().first { abs(ids[$0 - 1].distance(to: ids[$0])) > Self.gapMax }
        if let gap { group = group[..<gap] }
        while let range = Self.range(of: group), exceeds(range, bytes: min(bytesMax, group.count * Self.gapBytesMax)) {
            group = group.prefix(group.count / 2)
        }
        return group
    }

    /// Returns false, and leaves the page as it is, if an entry between them is unreadable.
    private mutating func searchTogether(_ ids: ArraySlice<UInt64>) throws -> Bool {
        guard let range = Self.range(of: ids), let end = ids.last else { return false }
        let isAscending = page.query.order == .ascending
        var unread = isAscending ? ids.reversed() : Array(ids)
        var candidates: [Entry] = []
        var screened = page
        try log.scan(range) { entry in
            guard entry.index.rawValue == unread.last else { return }
            unread.removeLast()
            if entry.holdsCommand, try screened.screen(entry.payload) { candidates.append(entry) }
        }
        guard unread.isEmpty else { return false }
        page = screened
        try take(isAscending ? candidates : candidates.reversed(), through: end)
        return true
    }

    /// The entries from the first of these ids to the last, in either order.
    private static func range(of ids: ArraySlice<UInt64>) -> ClosedRange<LogIndex>? {
        guard let first = ids.first, let last = ids.last else { return nil }
        return LogIndex(min(first, last))...LogIndex(max(first, last))
    }
}
