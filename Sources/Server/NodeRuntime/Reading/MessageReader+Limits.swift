import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemRetention
import TandemStateMachine
import TandemStorage

// Reads that omit the messages beyond the limits of retention rules.
extension MessageReader {
    struct PublishedLimits {
        var limits: RuleLimits?
        var gaps: RecipientGaps?
        /// Caches the last id before a second since 1970.
        var places: [UInt64: UInt64] = [:]
    }

    private static let placesMax = 1000

    var limits: RuleLimits? { published.withLock { $0.limits } }

    func hide(beyond limits: RuleLimits?) {
        published.withLock { $0 = PublishedLimits(limits: limits, gaps: $0.gaps) }
        // The limits of a later index take effect with `advance`.
        visible.withLock { if $0.index == limits?.appliedIndex { $0.limits = limits } }
    }

    func limits(in attempt: Attempt?) -> RuleLimits? {
        guard let attempt else { return limits }
        return attempt.state.limits
    }

    func publish(gaps: RecipientGaps?) { published.withLock { $0.gaps = gaps } }

    /// The last message that a reader with this filter may have lost to a limit; 0 if there is none.
    func lastRemoved(matching filter: MessageFilter, in contents: LogContents) -> UInt64 {
        guard contents.isCompacted, let gaps = published.withLock({ $0.gaps }) else {
            return contents.lastRemoved(matching: filter)
        }
        return gaps.lastRemoved(matching: filter, in: contents)
    }

    func lastRemoved(for query: MessageQuery, in contents: LogContents) -> UInt64 {
        query.gapFilter.map { lastRemoved(matching: $0, in: contents) } ?? 0
    }

    /// Nil unless the query is for a new stream.
    func priorLosses(of query: MessageQuery) throws -> PriorLosses? {
        guard let origin = query.origin else { return nil }
        let contents = try snapshot().contents
        let last = query.filter.segments().reduce(UInt64(0)) { earlier, segment in
            var part = query
            part.filter = segment.filter
            return max(earlier, lastRemoved(for: part, in: contents))
        }
        let current = PriorLosses(through: origin.through, lastRemoved: last, limits: limits, time: time.now)
        return origin.initialState(current: current)
    }

    /// Nil if no limit concerns the query.
    func limits(for query: MessageQuery, in attempt: Attempt? = nil) -> RuleLimits? {
        guard query.excess != .included, let limits = limits(in: attempt) else { return nil }
        return limits.mayHideMessages(of: query.filter) ? limits : nil
    }

    func pageWithinLimits(_ query: MessageQuery, _ limits: RuleLimits, in attempt: Attempt?) throws -> QueryResult {
        let now = time.now
        let extent = try extent(of: query, limits, at: now)
        let prior = try priorLosses(of: query)
        let gapFilter = query.excess == .reportedAsGap ? query.gapFilter : nil
        let judge: @Sendable (Message) -> Visibility = { message in
            let visibility = limits.visibility(of: message, at: now, reportingGapsTo: gapFilter)
            let isPrior = visibility.isGap && prior?.includes(hidden: message) == true
            return isPrior ? .beyondLimit(isGap: false) : visibility
        }
        var visible = query
        var lastHidden: UInt64 = 0
        if query.order == .descending {
            visible.after = extent.allThrough
        } else if query.excess == .reportedAsGap, query.after < extent.allThrough {
            lastHidden = try lastGap(of: query, through: extent.allThrough, since: prior, judge)
        }
        let snapshots = { try self.snapshot(for: attempt) }
        var result = try buildPage(visible, snapshots: snapshots) { page in
            if query.order == .ascending { page.skip(to: extent.allThrough) }
            page.lastHidden = lastHidden
            page.limits = judge
        }
        if query.order == .ascending, result.scannedThrough < extent.someThrough { result.precedesGap = true }
        return result
    }

    func pageOfExcess(_ query: MessageQuery) throws -> QueryResult {
        let empty = QueryResult(messages: [], more: false, scannedThrough: query.through)
        guard let limits = limits(for: query) else { return empty }
        let now = time.now
        var stored = query
        stored.excess = .included
        stored.through = try extent(of: query, limits, at: now).someThrough
        var result = try readPage(stored)
        result.messages.removeAll { limits.visibility(of: $0, at: now).isVisible }
        return result
    }

    /// Reads only the messages that may or may not be hidden. The index counts the later ones.
    func count(_ query: MessageQuery, within limits: RuleLimits) throws -> MessageCount {
        var doubtful = query
        doubtful.through = try extent(of: query, limits, at: time.now).someThrough
        let first = try countPages(doubtful)
        guard first.stoppedAt == nil, first.count < query.limit else { return first }
        var rest = query
        rest.after = doubtful.through
        rest.limit -= first.count
        var total = try count(rest)
        total.count += first.count
        if first.count > 0 { total.emptyThrough = first.emptyThrough }
        return total
    }

    /// The last of the hidden messages that leaves a gap; 0 if there is none. If unsure, it reports a gap.
    private func lastGap(
        of query: MessageQuery,
        through last: UInt64,
        since prior: PriorLosses?,
        _ judge: (Message) -> Visibility
    ) throws -> UInt64 {
        var hidden = MessageQuery(query.filter, after: query.after, through: last, order: .descending, limit: 1)
        if let prior, let limits = prior.limits {
            let hiddenBefore = try extent(of: hidden, limits, at: prior.time).allThrough
            hidden.after = max(hidden.after, min(hiddenBefore, prior.through))
        }
        // The last message settles it, unless it is a handled job.
        for limit in [1, 1000] {
            hidden.limit = limit
            let found = try readPage(hidden)
            let lost = found.messages.first { judge($0).isGap }
            if let lost { return lost.id }
            guard found.more else { return 0 }
        }
        return last
    }

    /// The result lies within the query's range.
    private func extent(of query: MessageQuery, _ limits: RuleLimits, at now: Timestamp) throws -> RuleLimits.Extent {
        let own = query.gapFilter
        func lastOlder(than age: UInt64) throws -> ClosedRange<UInt64> {
            let second = (now.millisecondsSinceEpoch - min(age, now.millisecondsSinceEpoch)) / 1000
            let earlier = try place(beforeSecond: second, limits)
            return try earlier...max(earlier, place(beforeSecond: second + 1, limits))
        }
        var extent = try limits.extent(of: own ?? query.filter, lastOlder: lastOlder)
        if query.addressesOutsiders {
            // A skip must not pass visible messages to outsiders, or reveal the limits of one that the filter names.
            let hasNames = !query.filter.addressees.isEmpty || query.filter.recipientPrefix != nil
            extent.allThrough = try hasNames ? 0 : limits.extent(of: query.filter, lastOlder: lastOlder).allThrough
        }
        if own == nil { extent.someThrough = 0 }
        extent.allThrough = max(query.after, min(extent.allThrough, query.through))
        extent.someThrough = max(query.after, min(extent.someThrough, query.through))
        return extent
    }

    private func place(beforeSecond second: UInt64, _ limits: RuleLimits) throws -> UInt64 {
        if let known = published.withLock({ $0.places[second] }) { return known }
        let last = min(limits.appliedIndex, log.summary.last.index.rawValue)
        let moment = Timestamp(millisecondsSinceEpoch: second * 1000)
        let place = try snapshot().contents.place(before: moment, through: last, in: log)
        published.withLock {
            // Earlier limits end the search at an earlier index.
            guard $0.limits === limits else { return }
            if $0.places.count >= Self.placesMax { $0.places = [:] }
            $0.places[second] = place
        }
        return place
    }
}
