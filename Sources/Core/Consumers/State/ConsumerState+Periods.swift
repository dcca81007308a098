package import Messaging

extension ConsumerState {
    /// A backward seek replays messages with the current filter. A period stays if its jobs need it.
    ///
    /// - Returns: nil if the periods stay as they are.
    package func periods(of consumer: Consumer, afterSeekTo target: UInt64) -> [MessageFilter.Period]? {
        let position = unreadAfter(consumer)
        let handled = retentionHold(of: consumer.name)
        let passed = consumer.periods.prefix { period in
            if consumer.isDraining, period.through > consumer.routedAfter { return false }
            guard let filter = period.filter else { return true }
            // The seek makes open jobs unread, so a narrower filter would lose them.
            let isCovered = filter.subtracting(consumer.settings.filter) == nil
            return period.through <= (isCovered ? position : handled)
        }
        guard let last = passed.last?.through, target < min(last, position) else { return nil }
        let pending = Array(consumer.periods.dropFirst(passed.count))
        return pending.isEmpty ? [] : [.init(consumer.settings.filter, through: last)] + pending
    }

    /// The draining consumers whose messages a successor has given up, with the routes that they now need.
    func takeovers(of lost: MessageFilter, from successor: Consumer) -> [(consumer: Consumer, route: MessageFilter?)] {
        guard successor.routedAfter > 0 else { return [] }
        return drainingNames.compactMap { table[$0] }.compactMap { consumer in
            let filter = consumer.settings.filter
            guard successor.succeeds(consumer), filter.overlaps(lost) else { return nil }
            let taken = consumers(overlapping: filter).filter { $0.succeeds(consumer) }.map(\.settings.filter)
            // If no filter can express the rest, a wider one would repeat jobs.
            guard let rest = taken.reduce(filter, { $0?.subtracting($1) }), !taken.contains(where: rest.overlaps) else {
                return (consumer, consumer.route)
            }
            return (consumer, rest)
        }
    }

    /// The consumers that took over some of these messages from this one in a cutover, and still get them.
    package func successors(of consumer: Consumer, for filter: MessageFilter) -> [Consumer] {
        guard let end = consumer.periods.last(where: { $0.filter?.overlaps(filter) == true })?.through else {
            return []
        }
        return consumers(overlapping: filter).filter { other in
            let wasInCutover = other.start == end || other.periods.contains { $0.through == end }
            return wasInCutover && !other.isDraining && other.name != consumer.name
        }
    }

    /// For a filter that names no recipient, only the consumers with `keep`, `push` or a cutover.
    private func consumers(overlapping filter: MessageFilter) -> [Consumer] {
        var names = filter.recipientNames.flatMap {
            [$0] + receivers.keeping.values(including: $0) + receivers.others.values(including: $0)
        }
        if names.isEmpty { names = monitored.map { $0.key } + table.periods.map { $0.key } }
        return Set(names).sorted().compactMap { table[$0] }.filter { $0.settings.filter.overlaps(filter) }
    }

    package var drainingNames: [ExactText] { table.periods.filter { $0.value.last?.through == .max }.map { $0.key } }
}

extension Consumer {
    /// The last id before the consumer got its filter, or before it began to drain.
    fileprivate var routedAfter: UInt64 {
        guard isDraining else { return max(start ?? 0, lastCutover) }
        return periods.dropLast().last { $0.filter == settings.filter }?.through ?? lastCutover
    }

    /// False for a consumer that got the same messages beside the draining one, because each had its own jobs.
    fileprivate func succeeds(_ draining: Consumer) -> Bool {
        isDraining ? routedAfter > draining.routedAfter : routedAfter >= draining.routedAfter
    }
}
