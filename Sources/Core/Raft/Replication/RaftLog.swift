import DequeModule

/// Raft's view of the log: the term at every index, the recent entries in memory, and how much of the log is durable.
///
/// ```
///  base │ on disk only                │ in memory                               │
///       │ terms known, payloads not   │ firstInMemory                 lastIndex │
///       └────────────────────────── durableIndex ≤ submittedIndex ≤ lastIndex ──┘
/// ```
/// Invariants: base.index ≤ durableIndex ≤ submittedIndex ≤ lastIndex; every entry above `durableIndex` is in memory;
/// the log, its submitted part and its in-memory part all begin and end on batch boundaries.
package struct RaftLog: Sendable {
    /// A write that was passed to the shell and is not yet known to be durable.
    private struct Write: Sendable {
        let token: PersistToken
        /// The durable index once this write completes. A truncation lowers it, so that removed entries never count as
        /// durable (the append ABA race in etcd-io/raft).
        var through: LogIndex
    }

    /// The snapshot's last entry, which precedes the log's first one, and its chain value.
    private(set) var base: EntryID
    private var baseChain: ChainValue
    /// The terms of the log; never empty. The first run starts at `base`, and includes any entries of the same term.
    private var runs: [TermRun]
    private var memory: Deque<Entry> = []
    /// The index of the first entry in `memory`, or `lastIndex + 1` if it is empty.
    private(set) var firstInMemory: LogIndex
    /// The chain values of the entries directly before `firstInMemory`. Never empty; the last value belongs to entry
    /// `firstInMemory - 1`.
    private var chainsBeforeMemory: [ChainValue]
    private(set) var lastIndex: LogIndex
    private(set) var durableIndex: LogIndex
    /// The last index passed to the shell to be written.
    private(set) var submittedIndex: LogIndex
    /// The truncation with which the next write must begin.
    private var pendingCut: LogIndex?
    private var writes: Deque<Write> = []
    /// The memory used by entries up to `releasedIndex`, which may be evicted.
    private var releasedBytes = 0
    private var releasedIndex: LogIndex

    init(_ restored: RestoredState) {
        base = restored.base
        baseChain = restored.baseChain
        runs = [TermRun(firstIndex: restored.base.index, term: restored.base.term)]
        for run in restored.termRuns where run.term != runs[runs.count - 1].term { runs.append(run) }
        firstInMemory = restored.lastIndex.next
        chainsBeforeMemory = restored.chains
        lastIndex = restored.lastIndex
        durableIndex = restored.lastIndex
        submittedIndex = restored.lastIndex
        releasedIndex = restored.lastIndex
    }

    // MARK: Queries

    var lastEntry: EntryID { EntryID(term: runs[runs.count - 1].term, index: lastIndex) }

    /// The chain value of the whole log.
    var lastChain: ChainValue { memory.last?.chain ?? chainsBeforeMemory[chainsBeforeMemory.count - 1] }

    /// The term at `index`; nil before `base` or after the last entry.
    func term(at index: LogIndex) -> Term? {
        guard index >= base.index, index <= lastIndex else { return nil }
        return runs[run(holding: index)].term
    }

    /// Whether the log, including `base`, has an entry with this index and term.
    func contains(_ entry: EntryID) -> Bool { term(at: entry.index) == entry.term }

    /// The chain value at `index`, if it is still known: at `base`, for entries in memory and, after a restart, from
    /// the last applied entry onwards.
    func chain(at index: LogIndex) -> ChainValue? {
        guard index <= lastIndex else { return nil }
        if index >= firstInMemory { return memory[firstInMemory.distance(to: index)].chain }
        let place = chainsBeforeMemory.count + firstInMemory.distance(to: index)
        if place >= 0 { return chainsBeforeMemory[place] }
        return index == base.index ? baseChain : nil
    }

    /// The last entry at or below `index` whose term is at most `term`, or `base` if there is none. No later entry can
    /// match the other node's log (end of Raft §5.3).
    func lastEntry(atOrBelow index: LogIndex, termAtMost term: Term) -> EntryID {
        var index = min(index, lastIndex)
        for run in runs.reversed() where run.firstIndex <= index {
            if run.term <= term { return EntryID(term: run.term, index: index) }
            index = run.firstIndex > base.index ? run.firstIndex.previous : base.index
        }
        return base
    }

    /// The entries in `range`, or nil if any of them is not in memory.
    func entries(in range: ClosedRange<LogIndex>) -> [Entry]? {
        guard range.lowerBound >= firstInMemory, range.upperBound <= lastIndex else { return nil }
        let start = firstInMemory.distance(to: range.lowerBound)
        return Array(memory[start...(start + range.lowerBound.distance(to: range.upperBound))])
    }

    /// As many whole batches as fit the limits, but at least one. `index` must be in memory and start a batch.
    ///
    /// - Parameter limit: the last entry to return, which must end a batch.
    func batches(from index: LogIndex, through limit: LogIndex, entriesMax: Int, bytesMax: Int) -> [Entry] {
        precondition(index >= firstInMemory && index <= limit, "entries \(index) to \(limit) are not in memory")
        precondition(limit <= lastIndex, "the log ends at \(lastIndex), before \(limit)")
        let start = firstInMemory.distance(to: index)
        var end = start
        var bytes = 0
        for position in start...firstInMemory.distance(to: limit) {
            bytes += memory[position].payload.count
            if end > start && (position - start >= entriesMax || bytes > bytesMax) { break }
            if !memory[position].continues { end = position + 1 }
        }
        return Array(memory[start..<end])
    }

    private func run(holding index: LogIndex) -> Int {
        var low = 0
        var high = runs.count - 1
        if runs[high].firstIndex <= index { return high }
        while high - low > 1 {
            let middle = (low + high) / 2
            if runs[middle].firstIndex <= index { low = middle } else { high = middle }
        }
        return low
    }

    // MARK: Mutation

    mutating func append(_ entry: Entry) {
        let last = lastEntry
        precondition(
            entry.index == last.index.next && entry.term >= last.term,
            "entry \(entry.id) cannot follow \(last)"
        )
        if entry.term > last.term { runs.append(TermRun(firstIndex: entry.index, term: entry.term)) }
        memory.append(entry)
        lastIndex = entry.index
    }

    /// Removes every entry above `index`.
    mutating func truncate(after index: LogIndex) {
        precondition(index >= base.index, "the log cannot be cut at \(index), before its base \(base)")
        guard index < lastIndex else { return }
        while runs.count > 1, runs[runs.count - 1].firstIndex > index { runs.removeLast() }
        if index >= firstInMemory.previous {
            memory.removeLast(memory.count - firstInMemory.distance(to: index) - 1)
        } else {
            let removed = index.next.distance(to: firstInMemory)
            precondition(removed < chainsBeforeMemory.count, "entry \(index.next) was applied and cannot be cut off")
            memory.removeAll()
            chainsBeforeMemory.removeLast(removed)
            firstInMemory = index.next
        }
        releasedIndex = min(releasedIndex, index)
        lastIndex = index
        durableIndex = min(durableIndex, index)
        if index < submittedIndex {
            pendingCut = index
            submittedIndex = index
        }
        for place in writes.indices where writes[place].through > index { writes[place].through = index }
    }

    /// Compacts the log through `last`, which must be applied, durable and the end of a batch.
    mutating func trim(through last: EntryID, chain: ChainValue) {
        guard last.index > base.index else { return }
        precondition(contains(last) && last.index <= durableIndex, "the log cannot begin after \(last)")
        base = last
        baseChain = chain
        while runs.count > 1, runs[1].firstIndex <= base.index { runs.removeFirst() }
        runs[0] = TermRun(firstIndex: base.index, term: base.term)
        while let oldest = memory.first, oldest.index <= base.index {
            memory.removeFirst()
            if oldest.index <= releasedIndex { releasedBytes -= oldest.footprint }
            chainsBeforeMemory = [oldest.chain]
            firstInMemory = oldest.index.next
        }
        releasedIndex = max(releasedIndex, base.index)
    }

    /// Discards all entries and continues after `last`, the final entry of a snapshot.
    mutating func reset(to last: EntryID, chain: ChainValue) {
        base = last
        baseChain = chain
        runs = [TermRun(firstIndex: last.index, term: last.term)]
        memory.removeAll()
        releasedBytes = 0
        chainsBeforeMemory = [chain]
        firstInMemory = last.index.next
        lastIndex = last.index
        // It is safe to advance `durableIndex` before the snapshot is written: writes complete in order, so later
        // entries become durable only after the snapshot.
        durableIndex = last.index
        submittedIndex = last.index
        releasedIndex = last.index
        pendingCut = nil
        for place in writes.indices { writes[place].through = last.index }
    }

    // MARK: Persistence

    var hasUnsubmitted: Bool { pendingCut != nil || submittedIndex < lastIndex }

    /// Adds the unsubmitted truncation and entries to `persist`, and tracks the write by its token.
    mutating func submit(into persist: inout Persist) {
        persist.truncateAfter = pendingCut
        if submittedIndex < lastIndex {
            persist.entries = Array(memory[firstInMemory.distance(to: submittedIndex.next)...])
        }
        pendingCut = nil
        submittedIndex = lastIndex
        writes.append(Write(token: persist.token, through: lastIndex))
    }

    /// Records that every write up to `token` is durable.
    mutating func persisted(_ token: PersistToken) {
        while let write = writes.first, write.token <= token {
            durableIndex = max(durableIndex, write.through)
            writes.removeFirst()
        }
    }

    // MARK: Memory

    /// Makes entries up to `index` evictable, and evicts the oldest while they use more than `bytesMax`.
    mutating func release(through index: LogIndex, keeping bytesMax: Int) {
        precondition(index <= durableIndex, "entry \(index) is not on disk")
        while releasedIndex < index {
            releasedIndex = releasedIndex.next
            guard releasedIndex >= firstInMemory else { continue }
            releasedBytes += memory[firstInMemory.distance(to: releasedIndex)].footprint
        }
        while releasedBytes > bytesMax, firstInMemory <= releasedIndex { forgetOldestBatch() }
    }

    private mutating func forgetOldestBatch() {
        var batchContinues = true
        while batchContinues, let oldest = memory.popFirst() {
            batchContinues = oldest.continues
            releasedBytes -= oldest.footprint
            chainsBeforeMemory.replaceSubrange(chainsBeforeMemory.indices, with: CollectionOfOne(oldest.chain))
            firstInMemory = oldest.index.next
        }
    }
}

extension Entry {
    /// An entry's approximate memory use excluding its payload, so that empty entries also count towards limits.
    package static let overhead = 64

    var footprint: Int { payload.count + Self.overhead }
}
