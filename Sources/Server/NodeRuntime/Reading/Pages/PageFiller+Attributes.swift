import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

// Moves a page past the entries that lack its query's attributes. See `MessageQuery.maySkipByAttributes`.
extension PageFiller {
    /// Prepares a step of a scan, with at most one lookup.
    ///
    /// - Parameter ids: the unchecked ids from the page's position on.
    /// - Returns: those to scan next; nil if the page has moved, and has found no candidate yet.
    mutating func nextScanRange(in ids: ClosedRange<UInt64>, within budget: inout ScanBudget) -> ClosedRange<UInt64>? {
        guard let attributes else { return ids }
        let (skipped, run) = skipToCandidate(in: ids, within: &budget)
        if let skipped {
            let bytes = log.bytes(of: LogIndex(skipped.lowerBound)...LogIndex(skipped.upperBound))
            attributes.recordSaving(cost: AttributeFinder.cost(ofEntries: skipped.count, bytes: bytes))
        }
        return run
    }

    /// Moves the page to the next candidate that the index of names covers, as far as the budget allows.
    mutating func skipToCandidate(of plan: IndexPlan, within budget: inout ScanBudget) {
        while attributes != nil, !budget.isSpent, let range = unreadRange(of: plan) {
            guard skipToCandidate(in: range, within: &budget).run == nil else { return }
        }
    }

    private mutating func skipToCandidate(in ids: ClosedRange<UInt64>, within budget: inout ScanBudget)
        -> (skipped: ClosedRange<UInt64>?, run: ClosedRange<UInt64>?)
    {
        let isAscending = page.query.order == .ascending
        let next = isAscending ? ids.lowerBound : ids.upperBound
        if let run = candidateRun, run.contains(next) { return (nil, ids.clamped(to: run)) }
        guard let attributes, attributes.maySkip, let matches = attributes.matches(around: next) else {
            return (nil, ids)
        }
        var skipped = ids.clamped(to: matches.entries)
        candidateRun = matches.firstRun(in: skipped, newestFirst: !isAscending)
        if let run = candidateRun {
            guard !run.contains(next) else { return (nil, run) }
            skipped = isAscending ? next...(run.lowerBound - 1) : (run.upperBound + 1)...next
        }
        page.skip(to: isAscending ? skipped.upperBound : skipped.lowerBound)
        budget.spend(onEntries: AttributeFinder.seekCost + attributes.takeLookupCost())
        return (skipped, candidateRun)
    }
}
