import TandemBroker
import TandemCollections

/// Decides whether a group may lease, and unblocks it when a rate or `delay` stops holding it back.
///
/// - `maxLeasedPerGroup`, `ordered` and `collapse` need only the group's leased and waiting messages, which the
///   replicated state lists as its `GroupActivity`.
/// - `rate` and `ratePerGroup` need the `RecentLeases`, which this type keeps.
/// - `delay` needs only the message's timestamp.
///
/// `LeaseSelector` asks `mayLease` for each message that it plans, and calls `record` for a committed plan. In every
/// turn, `advance` fires the timers that mark the end of a rate's period or of a `delay`, and wakes their queues.
final class GroupLimits: DispatcherPart {
    /// The kind of message that a group wants to lease.
    enum Candidate {
        case unread
        /// The open message with this id, which waits for a retry.
        case retry(UInt64)
        /// A timed-out lease that its worker extends. It has already passed the rate and the order.
        case resumedLease
    }

    /// What happens when a deadline in `timers` is reached.
    private enum Timer {
        /// The group's first unread message has waited for `delay`.
        case delayEnds(group: ExactText)
        /// The consumer's oldest recent lease stops counting towards its rate.
        case periodEnds
    }

    /// The leases that count towards one consumer's rates.
    private final class Rates {
        /// Those that count towards `rate`.
        var all = RecentLeases()
        /// Those that count towards `ratePerGroup`.
        var byGroup = RecentLeases()
        /// When the first of them stops counting. It is a key of `timers`.
        var deadline: Deadline?
    }

    /// By consumer. Only in the primary's memory, so a failover allows one extra burst. They are not part of a
    /// `DeliveryQueue`, because an idle queue is dropped long before a period may end.
    private var rates: [ExactText: Rates] = [:]
    private var timers = SortedMap<Deadline, Timer>()
    /// Its index has the retries that are set aside while their group may not lease.
    private let tracker: OpenTracker

    init(_ tracker: OpenTracker) {
        self.tracker = tracker
        super.init(tracker.context)
    }

    // MARK: Decisions

    /// Whether the group's rate, its limit of leases and its order allow it to lease the candidate.
    ///
    /// - Parameter planned: how many other messages of the group are about to be leased.
    func mayLease(_ candidate: Candidate, in group: ExactText, of consumer: Consumer, planned: Int) -> Bool {
        if let rate = consumer.settings.ratePerGroup, candidate.countsTowardsRate {
            let used = rates[consumer.name]?.byGroup.count(of: group) ?? 0
            guard planned < rate.count - used else { return false }
        }
        guard let limit = consumer.settings.leaseLimit(in: group) else { return true }
        let activity = context.state.open[consumer.name]?.activity(of: group) ?? GroupActivity()
        // With `collapse`, an unread message replaces the retries of its group, so it need not wait for them.
        let replacesRetries = if case .unread = candidate { consumer.settings.collapses(group) } else { false }
        guard consumer.settings.ordered, !replacesRetries else { return activity.leased + planned < limit }
        return keepsOrder(candidate, in: activity, of: consumer, planned: planned)
    }

    /// Whether the candidate is next in an ordered group: first come the retries in id order, then the unread messages.
    private func keepsOrder(_ candidate: Candidate, in activity: GroupActivity, of consumer: Consumer, planned: Int)
        -> Bool
    {
        if activity.leased > 0 {
            // A leased message blocks its group. Only an SQS queue makes an exception, as SQS does: an earlier message
            // may be retried while the rest of its group batch is still leased.
            guard consumer.settings.retriesWithinBatch else { return false }
            guard let firstLeased = activity.leasedIDs.first, candidate.precedes(firstLeased) else { return false }
        }
        // The plan has already taken the group's first `planned` retries. If the retries have the ids 3 and 7, and
        // `planned` is 1, the candidate may be 7, but not an unread message.
        let nextRetry = activity.waiting.ids().dropFirst(planned).prefix(1)
        let overtakesRetry = nextRetry.contains { candidate.follows($0) }
        return planned < groupBatchSize(of: consumer) && !overtakesRetry
    }

    /// An ordered consumer's first packed retry. Its group is unknown, so no later message may overtake it.
    func orderBarrier(of consumer: Consumer) -> UInt64? {
        guard consumer.settings.ordered else { return nil }
        return context.state.open[consumer.name]?.packed.redriven.firstID
    }

    /// The size of a group batch: how many consecutive messages of an ordered group one lease request may take.
    func groupBatchSize(of consumer: Consumer) -> Int {
        guard let size = consumer.settings.maxBatchPerGroup, orderBarrier(of: consumer) == nil else { return 1 }
        return size
    }

    /// How many more leases the consumer's `rate` allows; nil if it has none.
    func rateAllowance(of consumer: Consumer) -> Int? {
        guard let rate = consumer.settings.rate else { return nil }
        let used = rates[consumer.name]?.all.count ?? 0
        return rate.count - used
    }

    /// When a message has waited for the consumer's `delay`; nil if that time has come.
    func endOfDelay(of message: Message, for consumer: Consumer) -> Timestamp? {
        guard let delay = consumer.settings.delay else { return nil }
        let end = message.timestamp.adding(delay)
        // Timestamps never go back. If the clock was ahead or is set back, a group must not wait until it catches up.
        let isFromTheFuture = message.timestamp > now.adding(max(delay, DispatchContext.clockTolerance))
        return end <= now || isFromTheFuture ? nil : end
    }

    // MARK: Timers

    /// Unblocks the group when its first message has waited for `delay`.
    func unblock(_ group: ExactText, at end: Deadline) { timers.set(end, .delayEnds(group: group)) }

    override var timeUntilDue: Duration? { timers.timeUntilFirst(from: now) }

    override func advance() { fireTimers(through: now, limit: Self.stepsPerTurn) }

    /// Fires up to `limit` timers that are due by this time. After the clock was set back, the dispatcher fires all.
    func fireTimers(through time: Timestamp, limit: Int) {
        for _ in 0..<limit {
            guard let timer = timers.first?.value, let deadline = timers.popFirst(through: time) else { return }
            let name = deadline.consumer
            switch timer {
            case .delayEnds(let group): queues[name]?.lanes.unblock(group)
            case .periodEnds: updateRates(of: name, at: time)
            }
            queues.wake(queues[name])
        }
    }

    // MARK: Rates

    /// Counts new leases towards the consumer's rates.
    func record(_ messages: [Message], leasedTo consumer: Consumer) {
        let hasRate = consumer.settings.rate != nil
        let hasGroupRate = consumer.settings.ratePerGroup != nil
        guard hasRate || hasGroupRate else { return }
        let recent = rates[consumer.name] ?? Rates()
        rates[consumer.name] = recent
        for message in messages {
            if hasRate { recent.all.add(startedAt: now) }
            if hasGroupRate { recent.byGroup.add(startedAt: now, group: message.lane.group) }
        }
        // Bound the memory, at the price of allowing the oldest groups a lease early.
        while recent.byGroup.count > ConsumerLimits.rememberedLeases {
            forgetOldest(in: &recent.byGroup, of: consumer.name)
        }
        updateRates(of: consumer.name, at: now)
    }

    /// Stops counting each rate's oldest lease if its period has ended, and sets the timer for the next one. Also call
    /// this after the consumer was removed or its rates have changed.
    func updateRates(of name: ExactText, at time: Timestamp) {
        guard let recent = rates[name] else { return }
        if let deadline = recent.deadline { timers.remove(deadline) }
        let settings = context[name]?.settings
        let rateEnd = update(&recent.all, under: settings?.rate, of: name, at: time)
        let groupRateEnd = update(&recent.byGroup, under: settings?.ratePerGroup, of: name, at: time)
        guard let end = lesser(rateEnd, groupRateEnd) else {
            rates[name] = nil
            return
        }
        let deadline = Deadline(end, Deadline.wholeConsumer, name)
        recent.deadline = deadline
        timers.set(deadline, .periodEnds)
    }

    /// Updates the leases of one rate, and returns when the oldest remaining one stops counting.
    private func update(_ leases: inout RecentLeases, under rate: LeaseRate?, of name: ExactText, at time: Timestamp)
        -> Timestamp?
    {
        guard let rate else {
            leases = RecentLeases()
            return nil
        }
        if let start = leases.oldestStart, start.adding(rate.period) <= time { forgetOldest(in: &leases, of: name) }
        return leases.oldestStart?.adding(rate.period)
    }

    /// Stops counting a rate's oldest lease, which allows one more.
    private func forgetOldest(in leases: inout RecentLeases, of name: ExactText) {
        queues.wake(queues[name])
        guard let group = leases.removeOldest() else { return }
        queues[name]?.lanes.unblock(group)
        tracker.index.unblockOne(in: group, of: name)
    }
}

extension GroupLimits.Candidate {
    fileprivate var countsTowardsRate: Bool {
        switch self {
        case .unread, .retry: true
        case .resumedLease: false
        }
    }

    /// Whether the candidate comes before the open message with this id, in the order of their group.
    fileprivate func precedes(_ other: UInt64) -> Bool {
        switch self {
        case .unread: false
        case .retry(let id): id < other
        case .resumedLease: true
        }
    }

    /// Whether the candidate comes after the open message with this id. A retry does not follow itself.
    fileprivate func follows(_ other: UInt64) -> Bool {
        switch self {
        case .unread: true
        case .retry(let id): id > other
        case .resumedLease: false
        }
    }
}
