package import TandemBroker
import TandemMessageIndex
package import TandemMessageQueries
import TandemRaft
import TandemStorage

extension MessageReader {
    /// Ranges up to this size are counted in the log, because an unfiltered index search visits every sender.
    private static let countedInLogBytes = 4 << 20
    /// The maximum number of pages that are read for a filter that the index can't check completely.
    private static let countedPagesMax: Int = 8
    /// A shorter range without a match is cheap to read again.
    private static let rememberedIDsMin: UInt64 = 1000

    /// Counts the messages of the filter and lane that are neither expired nor deleted, up to `limit`.
    /// The work is bounded, so the count can stop early. It fails with `indexing` instead if the cause is an index that
    /// is corrupt or being rebuilt.
    package func count(
        _ filter: MessageFilter,
        lane: LaneKey? = nil,
        after: UInt64,
        through: UInt64,
        limit: Int,
        at moment: Timestamp? = nil,
        excess: MessageQuery.Excess = .included,
        completion: @escaping @Sendable (Result<MessageCount, ReadFailure>) -> Void
    ) {
        precondition(filter.since == nil, "the index can't count by time")
        read(completion) { [self] in
            guard limit > 0 else { return MessageCount(0, emptyThrough: after) }
            var query = MessageQuery(filter, after: after, through: through, limit: limit)
            query.lane = lane
            query.time = moment
            query.excess = excess
            return try filter.periods.isEmpty ? countVisible(query) : countAcrossPeriods(query)
        }
    }

    func countVisible(_ query: MessageQuery) throws -> MessageCount {
        var query = query
        // A looser rule brings messages back, so such a range does not stay empty.
        if let limits = limits(for: query) { return try count(query, within: limits) }
        query.excess = .included
        var rest = query
        rest.after = emptyRanges.start(of: query)
        let result = try count(rest)
        let hasSearchedFar = result.emptyThrough >= rest.after + Self.rememberedIDsMin || result.stoppedAt != nil
        if hasSearchedFar { emptyRanges.record(query, emptyThrough: result.emptyThrough) }
        return result
    }

    func countPages(_ query: MessageQuery) throws -> MessageCount {
        var result = MessageCount(0, emptyThrough: query.after)
        var rest = query
        for _ in 0..<Self.countedPagesMax {
            let found = try readPage(rest)
            if result.count == 0 { result.emptyThrough = found.firstID.map { $0 - 1 } ?? found.scannedThrough }
            result.count += found.messages.count
            rest.limit -= found.messages.count
            rest.after = found.scannedThrough
            guard found.more, rest.limit > 0 else { return result }
        }
        result.stoppedAt = rest.after
        return result
    }

    /// - Parameter carriedBytesMax: how much to read of the blocks that compaction has carried.
    func count(_ query: MessageQuery, carriedBytesMax: Int = 8 * ScanBudget.bytesMax) throws -> MessageCount {
        let (after, last, limit) = (query.after, LogIndex(query.through), query.limit)
        let now = query.time ?? time.now
        let snapshot = try snapshot()
        let plan = self.plan(query, above: snapshot.floor)
        if plan?.isExact == false { return try countPages(query) }
        let isDeleted = snapshot.isDeleted
        var position = LogIndex(max(after, snapshot.floor))
        var count = 0
        func stopping(at id: UInt64) -> MessageCount {
            MessageCount(count, emptyThrough: count == 0 ? id : after, stoppedAt: id)
        }
        if after < min(snapshot.floor, last.rawValue) {
            let ids = after + 1...min(snapshot.floor, last.rawValue)
            let stop = try visitCarried(ids, query, in: snapshot, bytesMax: carriedBytesMax) { item in
                let expires = try Command.expiry(of: item.payload)
                if Visibility(isDeleted: isDeleted(item.id), expires: expires, now: now).isVisible { count += 1 }
                return count < limit
            }
            if let stop { return stopping(at: stop) }
        }
        var hasIndexFailed = false
        if let indexer, let plan, case let indexed = min(LogIndex(plan.indexed), last), position < indexed,
            plan.hasLists || log.bytes(of: position.next...indexed) > Self.countedInLogBytes
        {
            let ids = position.next.rawValue...indexed.rawValue
            var search = plan.search(ids, limit: limit - count, now: now)
            search.isDeleted = isDeleted
            search.rowBudget = ScanBudget.entriesMax
            if let matches = try? indexer.store.search(search) {
                position = matches.stoppedAt.map { LogIndex($0) } ?? indexed
                count += matches.ids.count
            } else {
                hasIndexFailed = true
                indexer.recheck()
            }
        }
        var page = PageBuilder(query: query, now: now)
        page.isDeleted = isDeleted
        var budget = ScanBudget()
        while count < limit, position < last, !budget.isSpent {
            let entries = try log.entries(from: position.next, through: last, bytesMax: ScanBudget.stepBytes)
            budget.spend(on: entries)
            count += try entries.count { entry in
                try entry.holdsCommand && Message(entry.payload, id: entry.index.rawValue).map(page.wants) == true
            }
            position = position.advanced(by: entries.count)
        }
        let isIncomplete = count < limit && position < last
        if isIncomplete, hasIndexFailed || indexer?.isBuilding == true { throw ReadFailure.indexing }
        return isIncomplete ? stopping(at: position.rawValue) : MessageCount(min(count, limit), emptyThrough: after)
    }
}
