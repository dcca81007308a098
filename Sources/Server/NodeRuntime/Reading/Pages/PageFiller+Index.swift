import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

extension PageFiller {
    private static let runMax: Int = 256
    /// How many index matches one page may discard, for example because of `since`, before it ends early. A search
    /// for a text looks up as many at a time.
    static let discardedMax = 5000

    /// Adds the matches from the index. If the index fails, the page stays at its position for a scan.
    mutating func readIndexed(_ plan: IndexPlan) throws -> SourceOutcome {
        if page.isSearch { return try searchIndexed(plan) }
        var (discarded, skipped) = (0, 0)
        // Bounds the work for the entries that are skipped by their attributes.
        var budget = ScanBudget()
        while let range = unreadRange(of: plan) {
            guard !budget.isSpent else { return .pageEnds }
            // Ask for more ids as matches are discarded, so that a selective filter takes few lookups.
            let limit = page.query.limit - page.ids.count + 1 + min(discarded + skipped, Self.discardedMax)
            // Assume that no other queue uses the group's name, until a message shows otherwise.
            let onlyLane = plan.hasLane && discarded == 0
            guard let matches = lookUp(plan, in: range, limit: limit, onlyLane: onlyLane) else { return .exhausted }
            let passed = try offerEntries(matches.ids, untilDiscarding: onlyLane ? 1 : Self.discardedMax - discarded)
            discarded += passed.discarded
            skipped += passed.skipped
            budget.spend(onEntries: passed.skipped)
            if discarded == Self.discardedMax { return .pageEnds }
            if onlyLane, discarded > 0 { continue }
            guard advance(past: matches, in: range, limit: limit) == .exhausted else { return .pageEnds }
            skipToCandidate(of: plan, within: &budget)
        }
        return .exhausted
    }

    /// The ids that the page has yet to check, as far as the index covers them. Nil if the page may read no more.
    func unreadRange(of plan: IndexPlan) -> ClosedRange<UInt64>? {
        guard page.mayRead, let remaining = page.remaining else { return nil }
        let first = max(remaining.lowerBound, snapshot.floor + 1)
        let last = min(remaining.upperBound, plan.indexed)
        return first <= last ? first...last : nil
    }

    /// Nil if the index fails. See `IndexQuery.searchesOnlyLane`.
    func lookUp(_ plan: IndexPlan, in range: ClosedRange<UInt64>, limit: Int, onlyLane: Bool) -> IndexMatches? {
        let isDescending = page.query.order == .descending
        assert(!isDescending || page.hasDescended(to: plan.indexed), "newer entries would be skipped")
        let now = page.query.withExpired ? nil : page.now
        var search = plan.search(range, newestFirst: isDescending, limit: limit, now: now)
        search.isDeleted = page.isDeleted
        search.searchesOnlyLane = onlyLane
        let matches = try? reader.indexer?.store.search(search)
        if matches == nil { reader.indexer?.recheck() }
        return matches
    }

    /// Skips the ids after the last match that the lookup has ruled out.
    mutating func advance(past matches: IndexMatches, in range: ClosedRange<UInt64>, limit: Int) -> SourceOutcome {
        guard !page.isDone else { return .exhausted }
        if let last = matches.stoppedAt {
            page.skip(to: last)
            return .pageEnds
        }
        let end = page.query.order == .ascending ? range.upperBound : range.lowerBound
        if matches.ids.count < limit { page.skip(to: end) }
        return .exhausted
    }

    /// Reads the entries with these ids until the page is full.
    ///
    /// - Returns: how many of them did not match. One that its attributes rule out is not read. It counts as skipped if
    ///   the query allows that, and otherwise as discarded, so that the page ends where it would without that help.
    private mutating func offerEntries(_ ids: [UInt64], untilDiscarding limit: Int) throws
        -> (discarded: Int, skipped: Int)
    {
        var (discarded, skipped) = (0, 0)
        let maySkip = attributes?.maySkip == true
        var unread = attributes?.candidates(among: ids[...]) ?? ids[...]
        var prefetch = PrefetchTrigger()
        var run: ArraySlice<Entry> = []
        for id in ids where !page.isDone && discarded < limit {
            guard id == unread.first else {
                page.skip(to: id)
                if maySkip { skipped += 1 } else { discarded += 1 }
                continue
            }
            if run.isEmpty { run = try consecutiveEntries(of: unread)[...] }
            if run.isEmpty, prefetch.isDue() { log.willRead(unread.map { LogIndex($0) }) }
            unread.removeFirst()
            let entry = try run.popFirst() ?? log.scatteredEntry(at: LogIndex(id))
            guard try !offer(entry) else { continue }
            discarded += 1
            attributes?.recordRead(ofScattered: entry)
        }
        return (discarded, skipped)
    }

    /// Reads the first ids in one step if they are consecutive, as in a queue's backlog. Otherwise returns no entries.
    private func consecutiveEntries(of ids: ArraySlice<UInt64>) throws -> [Entry] {
        guard let first = ids.first else { return [] }
        var last = first
        for id in ids.dropFirst().prefix(Self.runMax) {
            guard id == last + 1 else { break }
            last = id
        }
        guard last - first >= 3 else { return [] }
        return try log.entries(from: LogIndex(first), through: LogIndex(last), bytesMax: 256 << 10)
    }

    /// Whether to end the page early because the index is being built and the rest of the log is too long to scan.
    /// Throws `ReadFailure.indexing` instead if the page is still empty.
    func mustWaitForIndex(above indexed: UInt64) throws -> Bool {
        guard !page.isDone, case .building = reader.indexer?.condition,
            let remaining = page.remaining,
            log.isFar(from: LogIndex(max(remaining.lowerBound - 1, indexed)), to: LogIndex(remaining.upperBound))
        else { return false }
        guard !page.ids.isEmpty else { throw ReadFailure.indexing }
        return true
    }
}
