package import TandemBroker
import TandemCollections

extension ConsumerState {
    /// A backward seek replays messages with the current filter. A period stays if its jobs need it.
    ///
    /// - Returns: nil if the periods stay as they are.
    package func periods(of consumer: Consumer, afterSeekTo target: UInt64) -> Periods? {
        // Within the queue's own filter, an exception only says that some queue has had a job.
        var plain = consumer
        plain.periods = consumer.periods.changingMessages(splitAt: [target]) { own, end in
            guard let own, target < end, own.filter.isWithin(consumer.settings.filter) else { return own }
            return MessageSet(own.filter)
        }
        return periods(of: plain, replayingAfter: target) ?? (plain.periods == consumer.periods ? nil : plain.periods)
    }

    private func periods(of consumer: Consumer, replayingAfter target: UInt64) -> Periods? {
        let position = unreadAfter(consumer)
        let handled = retentionHold(of: consumer.name)
        let passed = consumer.periods.ended.prefix { period in
            if period.through > consumer.drainedAfter { return false }
            guard let filter = period.filter else { return true }
            // The seek makes open jobs unread, so a narrower filter would lose them.
            let isCovered = filter.isWithin(consumer.settings.filter)
            return period.through <= (isCovered ? position : handled)
        }
        guard let last = passed.last?.through, target < min(last, position) else { return nil }
        var replaying = consumer
        replaying.periods.ended.removeFirst(passed.count)
        if !replaying.periods.isEmpty {
            replaying.periods.ended.insert(.init(consumer.settings.filter, through: last), at: 0)
        }
        return periods(of: replaying, keepingGainsOf: consumer)
    }

    /// Gives a consumer its whole filter after an id. Of the messages of its former filters, it keeps the unread ones.
    func periods(of consumer: Consumer, startingAfter start: UInt64) -> Periods {
        let whole = MessageSet(consumer.settings.filter)
        let position = unreadAfter(consumer)
        var changed = consumer
        changed.periods = consumer.periods.changingMessages(splitAt: [start, position]) { own, end in
            guard end > start else { return own }
            return end <= position ? whole : MessageSet.union([whole, own])
        }
        return periods(of: changed, keepingGainsOf: consumer)
    }

    /// After a backward seek, only a consumer's start may show which queue it has replaced. A new filter moves it.
    func periods(of consumer: Consumer, recordingStartThrough last: UInt64) -> Periods {
        guard let start = consumer.start, 0 < start, start <= last, consumer.periods.isEmpty else {
            return consumer.periods
        }
        var moved = consumer
        moved.start = nil
        return periods(of: moved, keepingGainsOf: consumer)
    }

    /// If a consumer would no longer show that it has replaced a draining one, this adds a mark at that cutover.
    /// Otherwise, the draining consumer would take back too few jobs, or some that this one still gets.
    private func periods(of changed: Consumer, keepingGainsOf consumer: Consumer) -> Periods {
        let removedOnes = removed.overlapping(consumer.settings.filter).map(\.consumer)
        let forgotten = (consumers(overlapping: consumer.settings.filter) + removedOnes).filter { other in
            guard other.isDraining, other.name != consumer.name else { return false }
            let (filter, end) = (other.settings.filter, other.drainedAfter)
            return consumer.hasGained(filter, since: end) && !changed.hasGained(filter, since: end)
        }
        let hasSpace = changed.periods.stored.count + 2 <= ConsumerLimits.periodsMax
        guard let cutover = forgotten.map(\.drainedAfter).max(), hasSpace else { return changed.periods }
        var marked = changed.periods
        marked.markGain(of: changed.settings.filter, at: cutover)
        return marked
    }

    /// The draining consumers whose messages a successor has given up, with the routes that they now need.
    func takeovers(of lost: MessageFilter, from successor: Consumer) -> [(consumer: Consumer, route: MessageSet?)] {
        guard !successor.periods.isEmpty || successor.start ?? 0 > 0 else { return [] }
        return drainingNames.compactMap { table[$0] }.compactMap { consumer in
            let filter = consumer.settings.filter
            let end = consumer.drainedAfter
            guard successor.hasGained(filter, since: end), filter.overlaps(lost) else { return nil }
            let taken = consumers(gaining: filter, since: end).map(\.settings.filter)
            // If no filter can express the rest, a wider one would repeat jobs.
            return (consumer, filter.excluding(taken).map { MessageSet($0) } ?? consumer.routed)
        }
    }

    /// The draining queues that take over from a removed one, with their new routes. The removed queue shows which
    /// stored jobs they get, so they need not have been replaced by it.
    func takeovers(fromRemoved removed: Consumer) -> [(consumer: Consumer, route: MessageSet?)] {
        guard let lost = removed.route else { return [] }
        return consumers(overlapping: lost).filter(\.isDraining).compactMap { consumer in
            let route = unreplacedRoute(of: consumer, yields: true)
            return route != consumer.routed || removed.hasReplaced(consumer) ? (consumer, route) : nil
        }
    }

    /// The consumers that took over some of these messages from this one in a cutover, and still get them.
    package func successors(of consumer: Consumer, for filter: MessageFilter) -> [Consumer] {
        guard let end = consumer.periods.stored.last(where: { $0.filter?.overlaps(filter) == true })?.through else {
            return []
        }
        return consumers(gaining: filter, since: end).filter { !$0.isDraining && $0.name != consumer.name }
    }

    /// Whether the consumer drains although no other one gets its messages any more.
    package func drainsWithoutSuccessor(_ name: ExactText) -> Bool {
        guard table.periods[name] != nil, let consumer = table[name], consumer.isDraining else { return false }
        return consumers(overlapping: consumer.settings.filter).allSatisfy { $0.name == name || $0.route == nil }
    }

    /// A draining consumer's route, together with the rest of its filter that no other queue gets in its place.
    ///
    /// - Parameter yields: whether it leaves messages to another draining queue that has had them more recently.
    func unreplacedRoute(of draining: Consumer, yields: Bool = false) -> MessageSet? {
        let filter = draining.settings.filter
        let others = consumers(overlapping: filter).filter { $0.name != draining.name }
        let taken = others.flatMap { other in
            let routed = filter.parts(in: other.route).filter { other.hasReplaced(draining, in: $0) }
            guard yields, other.isDraining else { return routed }
            let shared = filter.parts(in: other.settings.filter)
            return routed + shared.filter { other.lastID(with: $0) > draining.lastID(with: $0) }
        }
        guard draining.routed?.exceptions.isEmpty != false else {
            let lacking = taken.filter { draining.routed?.narrowed(to: $0) != MessageSet($0) }
            return MessageSet(filter).subtracting(filters: lacking)
        }
        // If no filter can express the rest, a wider one would repeat jobs.
        let rest = filter.excluding(taken.compactMap { $0.subtracting(draining.route) })
        return rest.map { MessageSet($0) } ?? draining.routed
    }

    /// The last message that belongs to a queue that replaced a draining one, and that now drains too.
    func lastJob(ofFormerSuccessorsOf draining: Consumer) -> UInt64 {
        let successors = consumers(gaining: draining.settings.filter, since: draining.drainedAfter)
        return successors.filter(\.isDraining).map(\.lastCutover).max() ?? 0
    }

    /// The consumers with `keep` that get some of these messages, or got them before a cutover.
    func queues(thatHad filter: MessageFilter) -> [Consumer] {
        candidates(for: filter).filter { $0.settings.keep && $0.filter.variants.contains(where: filter.overlaps) }
    }

    private func consumers(gaining filter: MessageFilter, since id: UInt64) -> [Consumer] {
        consumers(overlapping: filter).filter { $0.hasGained(filter, since: id) }
    }

    private func consumers(overlapping filter: MessageFilter) -> [Consumer] {
        candidates(for: filter).filter { $0.settings.filter.overlaps(filter) }
    }

    /// For a filter that names no recipient, only the consumers with `keep`, `push` or a cutover.
    private func candidates(for filter: MessageFilter) -> [Consumer] {
        var names = filter.recipientNames.flatMap {
            [$0] + receivers.withKeep.values(including: $0) + receivers.others.values(including: $0)
        }
        if names.isEmpty { names = monitored.map { $0.key } + table.periods.map { $0.key } }
        return Set(names).sorted().compactMap { table[$0] }
    }

    package var drainingNames: [ExactText] {
        table.periods.filter { Periods(stored: $0.value).isDraining }.map { $0.key }
    }
}

extension Consumer {
    /// Whether this consumer got some messages of a draining one, when that began to drain or later.
    func hasReplaced(_ draining: Consumer) -> Bool { hasGained(draining.settings.filter, since: draining.drainedAfter) }

    /// The same for a part of its route. A draining consumer has a route only where it has replaced all others.
    fileprivate func hasReplaced(_ draining: Consumer, in part: MessageFilter) -> Bool {
        if isDraining || hasReplaced(draining) { return true }
        let last = draining.lastID(with: part)
        return last == 0 ? settings.keep : hasGained(part, since: last)
    }

    /// The end of the last finished period that has some of these messages; 0 if there is none.
    fileprivate func lastID(with part: MessageFilter) -> UInt64 {
        periods.ended.last { $0.filter?.overlaps(part) == true }?.through ?? 0
    }

    /// The periods of a draining consumer whose route changes after an id. With its whole filter, it stops draining.
    func periods(changingRouteTo new: MessageSet?, after last: UInt64) -> Periods {
        assert(isDraining, "the route of an active consumer is its filter")
        var ended = periods.ended
        if ended.last?.messages == routed { _ = ended.popLast() }
        ended.append(.init(messages: routed, through: last))
        return Periods(ended, then: new == MessageSet(settings.filter) ? .active : .draining(route: new))
    }

    /// The last id before the consumer began to drain; `.max` if it does not.
    fileprivate var drainedAfter: UInt64 {
        guard isDraining else { return .max }
        let ended = periods.ended
        // If its filter has changed since, the periods of takeovers are those within its route.
        let whole = ended.last { $0.filter == settings.filter } ?? ended.last { $0.filter?.subtracting(route) != nil }
        return whole?.through ?? lastCutover
    }

    /// Whether the consumer got some of these messages in the cutover at this id, or in a later one.
    fileprivate func hasGained(_ filter: MessageFilter, since id: UInt64) -> Bool {
        guard let shared = settings.filter.narrowed(to: filter) else { return false }
        // A backward seek removes periods, but leaves the start.
        return start == id || periods.lacks(shared, from: id, before: drainedAfter)
    }
}

extension MessageFilter {
    /// The messages that match both filters, split by recipient if one of them names its recipients.
    fileprivate func parts(in other: MessageFilter?) -> [MessageFilter] {
        guard let shared = narrowed(to: other) else { return [] }
        let names = shared.recipientNames
        return names.isEmpty ? [shared] : names.compactMap { shared.narrowed(to: MessageFilter(recipient: $0.text)) }
    }
}
