import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

// Fills a page from three sources. From the oldest ids to the newest, they are:
//
// 1. the carried blocks, up to the snapshot's floor;
// 2. the entries that the index finds, up to its position;
// 3. the rest of the log, which is scanned. The scan also covers the second range if the index can't be used.
extension MessageReader {
    /// How reading from one source has ended.
    enum SourceOutcome {
        /// The source has nothing more to add, so the next one takes over at the page's position.
        case exhausted
        /// The page must end here, because the source has ids left that the next one must not pass.
        case pageEnds
    }

    private static let scanStep: UInt64 = 1024
    private static let runMax: Int = 256
    static let scanStepBytes = 4 << 20
    /// How many index matches one page may discard, for example because of `since`, before it ends early. A search
    /// for a text looks up as many at a time.
    static let unwantedMax = 5000

    func fill(_ page: inout PageBuilder, from snapshot: Snapshot, with effort: SearchEffort) throws {
        let plan = plan(page.query, above: snapshot.floor, namesMax: effort.namesMax).flatMap { $0.hasLists ? $0 : nil }
        switch page.query.order {
        case .ascending: try fillAscending(&page, from: snapshot, plan: plan, with: effort)
        case .descending: try fillDescending(&page, from: snapshot, plan: plan, with: effort)
        }
    }

    private func fillAscending(
        _ page: inout PageBuilder,
        from snapshot: Snapshot,
        plan: IndexPlan?,
        with effort: SearchEffort
    ) throws {
        guard try readCarried(snapshot, into: &page, with: effort) == .exhausted else { return }
        if let plan {
            guard try readIndexed(plan, above: snapshot.floor, into: &page) == .exhausted else { return }
            if try mustWaitForIndex(above: max(plan.indexed, snapshot.floor), page) { return }
        }
        try scanLog(of: snapshot, into: &page, within: effort.budget)
    }

    private func fillDescending(
        _ page: inout PageBuilder,
        from snapshot: Snapshot,
        plan: IndexPlan?,
        with effort: SearchEffort
    ) throws {
        let floor = snapshot.floor
        if let plan {
            let lastIndexed = max(plan.indexed, floor)
            if try !mustWaitForIndex(above: lastIndexed, page) {
                try scanLogBackwards(of: snapshot, downTo: lastIndexed, into: &page, within: effort.budget)
            }
            if page.hasDescended(to: plan.indexed), try readIndexed(plan, above: floor, into: &page) == .exhausted {
                // This scan reads entries only if the index has failed.
                try scanLogBackwards(of: snapshot, downTo: floor, into: &page, within: effort.budget)
            }
        } else {
            try scanLogBackwards(of: snapshot, downTo: floor, into: &page, within: effort.budget)
        }
        if page.hasDescended(to: floor) { _ = try readCarried(snapshot, into: &page, with: effort) }
    }

    // MARK: The index

    /// Whether to end the page early because the index is being built and the rest of the log is too long to scan.
    /// Throws `ReadFailure.indexing` instead if the page is still empty.
    private func mustWaitForIndex(above indexed: UInt64, _ page: PageBuilder) throws -> Bool {
        guard !page.isDone, case .building = indexer?.condition,
            let remaining = page.remaining,
            log.isFar(from: LogIndex(max(remaining.lowerBound - 1, indexed)), to: LogIndex(remaining.upperBound))
        else { return false }
        guard !page.ids.isEmpty else { throw ReadFailure.indexing }
        return true
    }

    /// Adds the matches from the index. If the index fails, the page stays at its position for a scan.
    private func readIndexed(_ plan: IndexPlan, above floor: UInt64, into page: inout PageBuilder) throws
        -> SourceOutcome
    {
        guard let indexer else { return .exhausted }
        let indexed = plan.indexed
        let query = page.query
        var unwanted = 0
        searching: while page.mayRead, let remaining = page.remaining, remaining.lowerBound <= indexed {
            guard floor < min(remaining.upperBound, indexed) else { return .exhausted }
            assert(query.order == .ascending || page.hasDescended(to: indexed), "newer entries would be skipped")
            let known = max(remaining.lowerBound, floor + 1)...min(remaining.upperBound, indexed)
            // Ask for more ids as matches are discarded, so that a selective filter takes few searches.
            let wanted = page.isSearch ? Self.unwantedMax : query.limit - page.ids.count + 1 + unwanted
            let now = query.withExpired ? nil : page.now
            var search = plan.search(
                known,
                newestFirst: query.order == .descending,
                limit: wanted,
                now: now
            )
            search.isDeleted = page.isDeleted
            // Assume that no other queue uses the group's name, until a message shows otherwise.
            search.searchesOnlyLane = plan.lane?.isPlain == false && unwanted == 0
            guard let matches = try? indexer.store.search(search) else {
                indexer.recheck()
                return .exhausted
            }
            let ids = matches.ids
            if page.isSearch {
                try searchEntries(ids, into: &page)
                guard page.mayRead, ids.count < wanted else { return .pageEnds }
            } else {
                var prefetch = PrefetchTrigger()
                var run: ArraySlice<Entry> = []
                for (position, id) in ids.enumerated() where !page.isDone {
                    if run.isEmpty { run = try consecutiveEntries(of: ids[position...])[...] }
                    if run.isEmpty, prefetch.isDue() { log.willRead(ids[position...].map { LogIndex($0) }) }
                    let entry = try run.popFirst() ?? log.scatteredEntry(at: LogIndex(id))
                    if try !offer(entry, to: &page) {
                        unwanted += 1
                        if unwanted == Self.unwantedMax { return .pageEnds }
                        if search.searchesOnlyLane { continue searching }
                    }
                }
            }
            if let last = matches.stoppedAt, !page.isDone {
                page.skip(to: last)
                return .pageEnds
            }
            if ids.count < wanted, !page.isDone {
                page.skip(to: query.order == .ascending ? known.upperBound : known.lowerBound)
            }
        }
        return .exhausted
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

    // MARK: Scans

    // Both scans skip the entries that hold the snapshot's blocks, whose messages `readCarried` supplies. Compaction
    // appends blocks faster than the index follows, and reading them would spend the budget without finding a message.

    /// Scans the log for the rest: the entries newer than the index, or all entries if there is no filter.
    private func scanLog(of snapshot: Snapshot, into page: inout PageBuilder, within budget: ScanBudget) throws {
        var budget = budget
        while page.mayRead, !budget.isSpent, let remaining = page.remaining {
            let first = remaining.lowerBound
            var last = min(remaining.upperBound, first + Self.scanStep - 1)
            if let block = snapshot.contents.directory.blocks(storedIn: first...last).first {
                guard block.index > first else {
                    skip(block, of: &page, within: &budget)
                    continue
                }
                last = block.index - 1
            }
            while page.isSearch, exceeds(LogIndex(first)...LogIndex(last), bytes: page.searchBytesLeft) {
                last -= (last - first + 1) / 2
            }
            let read = try candidates(in: first...last, for: &page, within: &budget)
            try take(read.entries, through: read.last, into: &page)
        }
    }

    /// Reads entries from the newest down to the one after `floor`.
    private func scanLogBackwards(
        of snapshot: Snapshot,
        downTo floor: UInt64,
        into page: inout PageBuilder,
        within budget: ScanBudget
    ) throws {
        var budget = budget
        // The log can only be read forwards, so each step reads only as much as the page is likely to need.
        var step = min(UInt64(page.query.limit) + 1, Self.scanStep)
        while page.mayRead, !budget.isSpent, let remaining = page.remaining, remaining.upperBound > floor {
            let last = remaining.upperBound
            var first = max(remaining.lowerBound, floor + 1, last - min(step, last) + 1)
            if let block = snapshot.contents.directory.blocks(storedIn: first...last).last {
                guard block.index < last else {
                    skip(block, of: &page, within: &budget)
                    continue
                }
                first = block.index + 1
            }
            // A read that exceeds the byte limit lacks the newest entries, so it would spend the budget in vain.
            if exceeds(LogIndex(first)...LogIndex(last), bytes: min(Self.scanStepBytes, page.searchBytesLeft)) {
                step = (last - first + 1) / 2
                continue
            }
            let read = try candidates(in: first...last, for: &page, within: &budget)
            guard read.last == last else {
                // The size was only an estimate, and these messages exceeded the byte limit after all.
                step = max(step / 2, 1)
                continue
            }
            step = min(step * 2, Self.scanStep)
            try take(read.entries.reversed(), through: first, into: &page)
        }
    }

    /// Whether a range has several entries, and more than about this many bytes.
    func exceeds(_ range: ClosedRange<LogIndex>, bytes: Int) -> Bool {
        range.lowerBound < range.upperBound && log.bytes(of: range) > bytes
    }

    /// Reads the start of a range, up to `scanStepBytes`.
    ///
    /// - Returns: the entries that may match, and the last id that was read.
    private func candidates(in ids: ClosedRange<UInt64>, for page: inout PageBuilder, within budget: inout ScanBudget)
        throws -> (entries: [Entry], last: UInt64)
    {
        let first = LogIndex(ids.lowerBound)
        let last = LogIndex(ids.upperBound)
        guard page.screensPayloads else {
            let entries = try log.entries(from: first, through: last, bytesMax: Self.scanStepBytes)
            budget.spend(on: entries)
            return (entries, ids.lowerBound + UInt64(entries.count) - 1)
        }
        var entries: [Entry] = []
        let lastRead = try log.scan(first...last, bytesMax: Self.scanStepBytes) { entry in
            budget.spend(onPayloadBytes: entry.payload.count)
            if entry.holdsCommand, try page.screen(entry.payload) { entries.append(entry) }
        }
        return (entries, lastRead.rawValue)
    }

    /// Passes the entry that holds a block. It counts as an entry without bytes, which bounds the scan of a large log.
    private func skip(_ block: Block, of page: inout PageBuilder, within budget: inout ScanBudget) {
        page.skip(to: block.index)
        budget.spend(onPayloadBytes: 0)
    }

    /// Offers the candidates among the ids up to `end`, in the page's order.
    func take(_ entries: [Entry], through end: UInt64, into page: inout PageBuilder) throws {
        for entry in entries where !page.isDone {
            page.skip(before: entry.index.rawValue)
            _ = try offer(entry, to: &page)
        }
        if !page.isDone { page.skip(to: end) }
    }

    /// Adds the entry to the page if it is a matching message, and otherwise skips it. Returns whether it matches.
    private func offer(_ entry: Entry, to page: inout PageBuilder) throws -> Bool {
        let id = entry.index.rawValue
        if entry.holdsCommand, try page.offer(entry.payload, id: id) { return true }
        page.skip(to: id)
        return false
    }
}

extension Entry {
    var holdsCommand: Bool { kind == .command && !payloadElsewhere }
}

extension PageBuilder {
    var isSearch: Bool { query.contains != nil }

    /// How many more bytes a search for a text may read in this step, from all sources together.
    var searchBytesLeft: Int {
        isSearch ? min(query.scanBytesMax ?? .max, ScanBudget.searchStep.bytesLeft) - scannedBytes : .max
    }

    /// Whether to read further entries. A step of a search does so at least until it has advanced.
    var mayRead: Bool { !isDone && (searchBytesLeft > 0 || remaining?.count == Int(query.through - query.after)) }

    /// Whether a descending page has checked all ids above this one, and has others left.
    fileprivate func hasDescended(to id: UInt64) -> Bool { remaining.map { $0.upperBound <= id } ?? false }
}
