import TandemBroker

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
        let filter = consumer.settings.filter
        let others = consumers(overlapping: filter) + removed.overlapping(filter).map(\.consumer)
        let forgotten = others.filter {
            $0.isDraining && $0.name != consumer.name && consumer.hasReplaced($0) && !changed.hasReplaced($0)
        }
        let hasSpace = changed.periods.stored.count + 2 <= ConsumerLimits.periodsMax
        guard let cutover = forgotten.map(\.drainedAfter).max(), hasSpace else { return changed.periods }
        var marked = changed.periods
        marked.markGain(of: changed.settings.filter, at: cutover)
        return marked
    }
}
