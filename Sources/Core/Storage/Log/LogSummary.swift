import TandemCoding
package import TandemRaft

/// The bounds, terms and membership indexes of a log.
package struct LogSummary: Hashable, Sendable {
    /// The entry before the first one; `.zero` if the log begins with entry 1.
    package var base: EntryID
    package var baseChain: ChainValue
    /// The last entry; the same as `base` if the log is empty.
    package var last: EntryID
    package var lastChain: ChainValue
    /// The terms of the entries, in order. Unreadable records are omitted.
    package var termRuns: [TermRun]
    /// The indexes of `membership` entries, oldest first. Unreadable records are omitted.
    package var membershipIndexes: [LogIndex]

    package static let empty = LogSummary(emptyAfter: .zero, .empty)

    /// An empty log that continues after this entry.
    package init(emptyAfter base: EntryID, _ chain: ChainValue) {
        self.base = base
        baseChain = chain
        last = base
        lastChain = chain
        termRuns = []
        membershipIndexes = []
    }

    /// The term of an entry in the log or of `base`. Nil for any other index.
    package func term(at index: LogIndex) -> Term? {
        if index == base.index { return base.term }
        guard index > base.index, index <= last.index else { return nil }
        let later = partitionPoint(termRuns.count) { termRuns[$0].firstIndex > index }
        return termRuns.isEmpty ? nil : termRuns[max(0, later - 1)].term
    }

    // MARK: Changes

    /// Adds one entry after the last.
    mutating func append(_ id: EntryID, _ kind: Entry.Kind, _ chain: ChainValue) {
        precondition(id.index == last.index.next, "entry \(id) does not follow \(last)")
        if termRuns.last?.term != id.term { termRuns.append(TermRun(firstIndex: id.index, term: id.term)) }
        if kind == .membership { membershipIndexes.append(id.index) }
        last = id
        lastChain = chain
    }

    /// Adds a segment's part of the log after the last entry.
    mutating func append(_ segment: SegmentSummary) {
        for run in segment.termRuns where run.term != termRuns.last?.term { termRuns.append(run) }
        membershipIndexes += segment.membershipIndexes
        last = segment.tip.id
        lastChain = segment.tip.chain
    }

    /// The term runs of `range`, which must be in the log.
    func termRuns(of range: ClosedRange<LogIndex>) -> [TermRun] {
        var runs = term(at: range.lowerBound).map { [TermRun(firstIndex: range.lowerBound, term: $0)] } ?? []
        runs += termRuns.filter { $0.firstIndex > range.lowerBound && $0.firstIndex <= range.upperBound }
        return runs
    }

    /// Advances the end of the log to `id`, past entries that are unknown.
    mutating func skip(to id: EntryID, _ chain: ChainValue) {
        last = id
        lastChain = chain
    }

    /// Adds the terms and membership indexes of repaired entries. They must be contiguous and within the log.
    mutating func fill(_ entries: ArraySlice<Entry>) {
        guard let first = entries.first?.index, let end = entries.last?.index else { return }
        let termBehind = term(at: end.next)
        var runs = termRuns.filter { $0.firstIndex < first }
        let behind = termRuns.filter { $0.firstIndex > end.next }
        for entry in entries where runs.last?.term != entry.term {
            runs.append(TermRun(firstIndex: entry.index, term: entry.term))
        }
        if let term = termBehind, runs.last?.term != term { runs.append(TermRun(firstIndex: end.next, term: term)) }
        termRuns = runs + behind
        membershipIndexes.removeAll { first <= $0 && $0 <= end }
        membershipIndexes += entries.filter { $0.kind == .membership }.map(\.index)
        membershipIndexes.sort()
    }

    /// Removes all entries after `id`, which may precede `base`.
    mutating func truncate(to id: EntryID, _ chain: ChainValue) {
        while let run = termRuns.last, run.firstIndex > id.index { termRuns.removeLast() }
        while let index = membershipIndexes.last, index > id.index { membershipIndexes.removeLast() }
        if id.index < base.index {
            base = id
            baseChain = chain
        }
        last = id
        lastChain = chain
    }

    /// Removes the entries through `id`, which must be in the log or immediately precede it.
    mutating func trim(to id: EntryID, _ chain: ChainValue) {
        let first = id.index.next
        if let run = termRuns.lastIndex(where: { $0.firstIndex <= first }) {
            termRuns.removeFirst(run)
            termRuns[0].firstIndex = first
        }
        if id.index == last.index { termRuns = [] }
        membershipIndexes.removeAll { $0 < first }
        base = id
        baseChain = chain
    }
}
