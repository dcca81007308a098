import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemStorage

/// Finds the lanes, other than the plain one, that may have matching messages in a range. The work is bounded, so the
/// result may cover only the start of the range. Only compacted and unindexed messages are read from the log.
struct LaneFinder {
    /// In a range of up to this many ids, reading all lane summaries is about as cheap as a search.
    private static let unsearchedIDsMax: UInt64 = 1024

    private let reader: MessageReader
    private let filter: MessageFilter
    private var search: LaneSearch

    private init(_ reader: MessageReader, _ filter: MessageFilter, after: UInt64, limit: Int) {
        self.reader = reader
        self.filter = filter
        search = LaneSearch(filter, after: after, limit: limit)
    }

    /// - Returns: each lane with a lower bound for the id of its first message, and the last id that was checked.
    static func lanes(in reader: MessageReader, of filter: MessageFilter, after: UInt64, through: UInt64, limit: Int)
        throws -> (found: [(lane: LaneKey, first: UInt64)], through: UInt64)
    {
        // The index sees only plain filters, so each period is searched alone. The first with any lane ends the search.
        for segment in filter.segments(after: after, through: through) {
            var finder = LaneFinder(reader, segment.filter, after: segment.after, limit: limit)
            try finder.read(through: segment.through, limit: limit)
            let search = finder.search
            if !search.found.isEmpty || search.checked < segment.through { return (search.found, search.checked) }
        }
        return ([], through)
    }

    /// Whether a range is too long to scan, and the index knows of a lane in it.
    static func hasFarLanes(in reader: MessageReader, _ ids: ClosedRange<UInt64>) -> Bool {
        guard ids.count > ScanBudget.entriesMax else { return false }
        var finder = LaneFinder(reader, MessageFilter(), after: ids.lowerBound - 1, limit: 1)
        finder.readSummaries(through: ids.upperBound)
        return !finder.search.found.isEmpty
    }

    private mutating func read(through end: UInt64, limit: Int) throws {
        let snapshot = try reader.snapshot()
        if case let carried = min(snapshot.floor, end), search.checked < carried {
            let ids = search.checked + 1...carried
            let query = MessageQuery(filter, after: search.checked, through: carried, limit: limit)
            let stop = try reader.visitCarried(ids, query, in: snapshot, skipsPlain: true) { item in
                if let envelope = try item.envelope { search.add(envelope, id: item.id) }
                return !search.isFull
            }
            if !search.isFull { search.skip(to: stop ?? carried) }
            guard search.checked == carried else { return }
        }
        let indexed = min(reader.indexer?.position.rawValue ?? 0, end)
        if search.checked < indexed, !search.isFull { readIndexed(through: indexed) }
        try scanLog(through: end)
    }

    /// Skips the messages of other recipients and senders, if the range is long enough to repay a search.
    private mutating func readIndexed(through end: UInt64) {
        let query = MessageQuery(filter, after: search.checked, through: end, limit: 1)
        let isLong = end - search.checked > Self.unsearchedIDsMax
        guard isLong, let indexer = reader.indexer, let plan = reader.plan(query, above: search.checked), plan.hasLists
        else { return readSummaries(through: end) }
        let messages = plan.search(search.checked + 1...end, limit: 1, now: nil)
        do { try search.run(in: indexer.store, near: messages) } catch { indexer.recheck() }
    }

    /// Leaves the rest to a scan of the log if the index fails.
    private mutating func readSummaries(through end: UInt64) {
        do { try reader.indexer?.store.findLanes(&search, through: end) } catch { reader.indexer?.recheck() }
    }

    private mutating func scanLog(through end: UInt64) throws {
        var budget = ScanBudget()
        while search.checked < end, !search.isFull, !budget.isSpent {
            let first = LogIndex(search.checked + 1)
            let entries = try reader.log.entries(from: first, through: LogIndex(end), bytesMax: ScanBudget.stepBytes)
            budget.spend(on: entries)
            for entry in entries where !search.isFull {
                if entry.holdsCommand, let envelope = try Command.envelope(of: entry.payload) {
                    search.add(envelope, id: entry.index.rawValue)
                }
                search.skip(to: entry.index.rawValue)
            }
        }
    }
}
