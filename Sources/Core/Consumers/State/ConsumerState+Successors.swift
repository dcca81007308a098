package import TandemBroker
import TandemCollections

// No record says who replaced whom. A consumer *has replaced* a draining one if it gained some of that one's messages
// when the draining began, or later. Here, a cutover renames `mail` to `mailer` after id 5:
//
//                              through 5   after 5     start   has replaced `mail`
//     mail                     its filter  nothing
//     mailer                   nothing     its filter  5       yes: its empty period ends at 5
//     mailer, after seek to 0  its filter  its filter  5       yes: the period is gone, but it started at 5
//     audit, an older reader   its filter  its filter  0       no: it has gained nothing
//
// So removing `mailer` returns the route to `mail`, and removing `audit` does not.
extension ConsumerState {
    /// The draining consumers that get some messages back because a successor loses them, with their new routes.
    func routes(returnedBy successor: Consumer, losing lost: MessageFilter) -> [(Consumer, MessageSet?)] {
        guard !successor.periods.isEmpty || successor.start ?? 0 > 0 else { return [] }
        return drainingNames.compactMap { table[$0] }.compactMap { draining in
            let filter = draining.settings.filter
            guard successor.hasReplaced(draining), filter.overlaps(lost) else { return nil }
            let taken = successors(of: draining).map(\.settings.filter)
            // If no filter can express the rest, a wider one would repeat jobs.
            return (draining, filter.excluding(taken).map { MessageSet($0) } ?? draining.routed)
        }
    }

    /// The same for a queue that is removed and remembered. It shows which stored jobs they get, so it need not have
    /// replaced them.
    func routes(returnedByRemoved removed: Consumer) -> [(Consumer, MessageSet?)] {
        guard let lost = removed.route else { return [] }
        return consumers(overlapping: lost).filter(\.isDraining).compactMap { draining in
            let route = unreplacedRoute(of: draining, yields: true)
            return route != draining.routed || removed.hasReplaced(draining) ? (draining, route) : nil
        }
    }

    /// The consumers that took over some of these messages from this one in a cutover, and still get them.
    package func successors(of consumer: Consumer, for filter: MessageFilter) -> [Consumer] {
        guard let end = consumer.periods.stored.last(where: { $0.filter?.overlaps(filter) == true })?.through else {
            return []
        }
        let others = consumers(overlapping: filter).filter { !$0.isDraining && $0.name != consumer.name }
        return others.filter { $0.hasGained(filter, since: end) }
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
            let routed = filter.parts(in: other.route).filter { other.withholds($0, from: draining) }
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
        successors(of: draining).filter(\.isDraining).map(\.lastCutover).max() ?? 0
    }

    /// The consumers with `keep` that get some of these messages, or got them before a cutover.
    func queues(thatHad filter: MessageFilter) -> [Consumer] {
        candidates(for: filter).filter { $0.settings.keep && $0.filter.variants.contains(where: filter.overlaps) }
    }

    private func successors(of draining: Consumer) -> [Consumer] {
        consumers(overlapping: draining.settings.filter).filter { $0.hasReplaced(draining) }
    }

    func consumers(overlapping filter: MessageFilter) -> [Consumer] {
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
    func hasReplaced(_ draining: Consumer) -> Bool { hasGained(draining.settings.filter, since: draining.drainedAfter) }

    /// Whether this consumer gets a part of its route in place of a draining one, and not as a second reader.
    fileprivate func withholds(_ part: MessageFilter, from draining: Consumer) -> Bool {
        // A consumer that drains itself has a route only where it has replaced all others.
        if isDraining || hasReplaced(draining) { return true }
        let last = draining.lastID(with: part)
        return last == 0 ? settings.keep : hasGained(part, since: last)
    }

    /// The end of the last finished period that has some of these messages; 0 if there is none.
    fileprivate func lastID(with part: MessageFilter) -> UInt64 {
        periods.ended.last { $0.filter?.overlaps(part) == true }?.through ?? 0
    }

    /// The last id before the consumer began to drain; `.max` if it does not.
    var drainedAfter: UInt64 {
        guard isDraining else { return .max }
        let ended = periods.ended
        // If its filter has changed since, the periods of takeovers are those within its route.
        let whole = ended.last { $0.filter == settings.filter } ?? ended.last { $0.filter?.subtracting(route) != nil }
        return whole?.through ?? lastCutover
    }

    /// Whether the consumer got some of these messages in the cutover at this id, or in a later one.
    fileprivate func hasGained(_ filter: MessageFilter, since id: UInt64) -> Bool {
        guard let shared = settings.filter.narrowed(to: filter) else { return false }
        let startedAtCutover = start == id
        return startedAtCutover || periods.lacks(shared, from: id, before: drainedAfter)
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
