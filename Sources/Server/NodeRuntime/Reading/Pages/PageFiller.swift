import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemStorage

/// Fills one page from one snapshot. From the oldest ids to the newest, its sources are:
///
/// 1. the carried blocks, up to the snapshot's floor;
/// 2. the entries that the index finds, up to its position;
/// 3. the rest of the log, which is scanned. The scan also covers the second range if the index can't be used.
///
/// In each source, the index can also rule out the entries that lack the query's attributes.
struct PageFiller {
    /// How reading from one source has ended.
    enum SourceOutcome {
        /// The source has nothing more to add, so the next one takes over at the page's position.
        case exhausted
        /// The page must end here, because the source has ids left that the next one must not pass.
        case pageEnds
    }

    let reader: MessageReader
    let snapshot: MessageReader.Snapshot
    /// It keeps its progress if a read fails, so that another filler can continue it.
    var page: PageBuilder
    /// Nil unless the query has attributes.
    let attributes: AttributeFinder?
    /// The entries that `attributes` has last found worth reading.
    var candidateRun: ClosedRange<UInt64>?

    init(reader: MessageReader, snapshot: MessageReader.Snapshot, page: PageBuilder) {
        self.reader = reader
        self.snapshot = snapshot
        self.page = page
        attributes = AttributeFinder(page.query, in: reader.indexer)
    }

    var log: SegmentedLog { reader.log }

    mutating func fill() throws {
        if page.isSearch { return try searchForText() }
        for effort in SearchEffort.attempts(for: page.query) where !page.isDone && page.remaining != nil {
            try readSources(with: effort)
        }
    }

    mutating func readSources(with effort: SearchEffort) throws {
        let plan = reader.plan(page.query, above: snapshot.floor, namesMax: effort.namesMax)
        let usablePlan = plan?.hasLists == true ? plan : nil
        switch page.query.order {
        case .ascending: try readAscending(usablePlan, with: effort)
        case .descending: try readDescending(usablePlan, with: effort)
        }
    }

    private mutating func readAscending(_ plan: IndexPlan?, with effort: SearchEffort) throws {
        guard try readCarried(with: effort) == .exhausted else { return }
        if let plan {
            guard try readIndexed(plan) == .exhausted else { return }
            if try mustWaitForIndex(above: max(plan.indexed, snapshot.floor)) { return }
        }
        try scanLog(within: effort.budget)
    }

    private mutating func readDescending(_ plan: IndexPlan?, with effort: SearchEffort) throws {
        let floor = snapshot.floor
        if let plan {
            let lastIndexed = max(plan.indexed, floor)
            if try !mustWaitForIndex(above: lastIndexed) {
                try scanLogBackwards(downTo: lastIndexed, within: effort.budget)
            }
            if page.hasDescended(to: plan.indexed), try readIndexed(plan) == .exhausted {
                // This scan reads entries only if the index has failed.
                try scanLogBackwards(downTo: floor, within: effort.budget)
            }
        } else {
            try scanLogBackwards(downTo: floor, within: effort.budget)
        }
        if page.hasDescended(to: floor) { _ = try readCarried(with: effort) }
    }

    /// Adds the matching messages up to the compaction floor to the page.
    private mutating func readCarried(with effort: SearchEffort) throws -> SourceOutcome {
        guard let remaining = page.remaining, remaining.lowerBound <= snapshot.floor else { return .exhausted }
        guard page.mayRead else { return .pageEnds }
        let ids = remaining.lowerBound...min(remaining.upperBound, snapshot.floor)
        let isAscending = page.query.order == .ascending
        var checked: UInt64?
        // Keep the progress through blocks without a match, even if a trim interrupts the scan.
        defer { if let checked { page.skip(to: checked) } }
        let stop = try reader.visitCarried(
            ids,
            page.query,
            in: snapshot,
            bytesMax: min(effort.budget.bytesLeft, page.searchBytesLeft),
            namesMax: effort.namesMax,
            attributes: attributes
        ) { item in
            page.skip(before: item.id)
            _ = try page.offer(item.payload, id: item.id)
            return !page.isDone
        } screen: { payload in
            try page.screen(payload)
        } didCheck: { id in
            checked = id
        }
        guard !page.isDone else { return .pageEnds }
        page.skip(to: stop ?? (isAscending ? ids.upperBound : ids.lowerBound))
        return stop == nil ? .exhausted : .pageEnds
    }

    /// Offers the candidates among the ids up to `end`, in the page's order.
    mutating func take(_ entries: [Entry], through end: UInt64) throws {
        for entry in entries where !page.isDone {
            page.skip(before: entry.index.rawValue)
            _ = try offer(entry)
        }
        if !page.isDone { page.skip(to: end) }
    }

    /// Adds the entry to the page if it is a matching message, and otherwise skips it. Returns whether it matches.
    mutating func offer(_ entry: Entry) throws -> Bool {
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
    func hasDescended(to id: UInt64) -> Bool { remaining.map { $0.upperBound <= id } ?? false }
}
