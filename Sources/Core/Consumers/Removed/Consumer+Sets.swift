import Messaging

extension Consumer {
    /// The messages that the consumer gets if they have this id.
    func messages(at id: UInt64) -> MessageSet? {
        guard let period = filter.period(of: id) else { return MessageSet(settings.filter) }
        return period.messages?.simplified
    }

    /// The periods of a removed queue that gives up some messages after an id. If they are in its route, it drains from
    /// `now` on. Nil if it has none of them.
    func periods(giving share: MessageSet, after last: UInt64, now: UInt64) -> [MessageFilter.Period]? {
        guard mayGet(share, after: last) else { return nil }
        let ended = periods(through: now, splitAt: [last]) { own, id in
            id > last ? own?.subtracting(share.narrowed(to: own?.filter)) : own
        }
        guard let routed, routed.intersection(share) != nil else {
            return ended + periods.filter { $0.through == .max }
        }
        let rest = routed.subtracting(share.narrowed(to: route))
        return ended + [.init(route, through: now), .init(messages: rest, through: .max)]
    }

    /// False if the consumer gets none of these messages after an id.
    func mayGet(_ messages: MessageSet, after last: UInt64) -> Bool {
        filter.segments(after: last).contains { segment in
            let own = MessageSet(segment.filter.withoutExceptions, except: segment.filter.exceptions)
            return own.narrowed(to: messages.filter)?.intersection(messages) != nil
        }
    }

    /// Ends the current period, and changes the messages of each period that has ids.
    ///
    /// - Parameters:
    ///   - ids: after these, the result of `change` may differ.
    ///   - change: gets the messages and the end of a part of a period.
    func periods(
        through now: UInt64,
        splitAt ids: [UInt64],
        change: (MessageSet?, UInt64) -> MessageSet?
    ) -> [MessageFilter.Period] {
        let bounds = Set(ids).sorted()
        var result: [MessageFilter.Period] = []
        for period in periods.filter({ $0.through < .max }) + [.init(messages: routed, through: max(now, lastCutover))]
        {
            let start = result.last?.through ?? 0
            guard start < period.through else {
                result.append(period)
                continue
            }
            let firstPart = result.count
            for end in bounds.filter({ start < $0 && $0 < period.through }) + [period.through] {
                let part = MessageFilter.Period(messages: change(period.messages, end), through: end)
                if result.count > firstPart, result.last?.messages == part.messages { result.removeLast() }
                result.append(part)
            }
        }
        return result
    }
}

extension MessageSet {
    /// As an exception, this leaves only the messages with these ids.
    static func all(except ids: [UInt64]) -> MessageSet {
        MessageSet(MessageFilter(), passedBy: QueuePosition(frontier: .max, pending: Set(ids)))
    }
}
