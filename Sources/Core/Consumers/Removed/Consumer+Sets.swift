import TandemBroker

extension Consumer {
    /// The messages that the consumer gets if they have this id.
    func messages(at id: UInt64) -> MessageSet? {
        guard let period = filter.period(of: id) else { return MessageSet(settings.filter) }
        return period.messages?.simplified
    }

    /// The periods of a removed queue that loses some messages after an id in a takeover. If they are in its route, it
    /// drains from `now` on. Nil if it has none of them.
    func periods(losing messages: MessageSet, after last: UInt64, now: UInt64) -> Periods? {
        guard mayGet(messages, after: last) else { return nil }
        var changed = periods(through: now, splitAt: [last]) { own, id in
            id > last ? own?.subtracting(messages.narrowed(to: own?.filter)) : own
        }
        guard let routed, routed.intersection(messages) != nil else { return changed }
        changed.mark(formerRoute: route, at: now)
        changed.joinPeriods(with: settings.filter)
        return Periods(changed.ended, then: .draining(route: routed.subtracting(messages.narrowed(to: route))))
    }

    /// The periods of a draining consumer whose route changes after an id. With its whole filter, it stops draining.
    func periods(changingRouteTo new: MessageSet?, after last: UInt64) -> Periods {
        assert(isDraining, "the route of an active consumer is its filter")
        var ended = periods.ended
        if ended.last?.messages == routed { _ = ended.popLast() }
        ended.append(.init(messages: routed, through: last))
        return Periods(ended, then: new == MessageSet(settings.filter) ? .active : .draining(route: new))
    }

    /// See `Periods.focused(on:)`. The result is only for reading.
    func focused(on filter: MessageFilter) -> Consumer {
        var focused = self
        focused.periods = periods.focused(on: filter)
        return focused
    }

    /// False if the consumer gets none of these messages after an id.
    func mayGet(_ messages: MessageSet, after last: UInt64) -> Bool {
        if routed?.narrowed(to: messages.filter)?.intersection(messages) != nil { return true }
        return focused(on: messages.filter).filter.segments(after: last).contains { segment in
            let own = MessageSet(segment.filter.withoutExceptions, except: segment.filter.exceptions)
            return own.narrowed(to: messages.filter)?.intersection(messages) != nil
        }
    }

    /// Ends the current period, and then applies `Periods.changingMessages`.
    func periods(through now: UInt64, splitAt ids: [UInt64], change: (MessageSet?, UInt64) -> MessageSet?) -> Periods {
        var all = periods
        all.ended.append(.init(messages: routed, through: max(now, lastCutover)))
        return all.changingMessages(splitAt: ids, change)
    }
}

extension MessageSet {
    /// Omits the exceptions that have none of the filter's messages.
    func focused(on other: MessageFilter) -> MessageSet {
        guard !exceptions.isEmpty else { return self }
        let relevant = exceptions.compactMap { $0.filter.overlaps(other) ? $0.focused(on: other) : nil }
        return MessageSet(filter, passedBy: position, except: relevant)
    }

    /// The number of exceptions at all depths. Eight listed recipients take about as long as one of those.
    var cost: Int {
        let ofRecipients = filter.recipients.count / 8
        return exceptions.isEmpty ? ofRecipients : exceptions.reduce(ofRecipients) { $0 + 1 + $1.cost }
    }

    /// As an exception, this leaves only the messages with these ids.
    static func all(except ids: [UInt64]) -> MessageSet {
        MessageSet(MessageFilter(), passedBy: QueuePosition(frontier: .max, pending: Set(ids)))
    }
}
