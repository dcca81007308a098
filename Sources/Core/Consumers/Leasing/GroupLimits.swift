import Messaging

/// Decides whether a group may lease, and unblocks it when a rate or `delay` stops holding it back.
final class GroupLimits: DispatcherPart {
    /// Holds the starts of leases instead of their ends, so that they still count after a change of the period.
    private final class RecentLeases {
        var all = RateWindow<Timestamp>()
        var byGroup = RateWindow<Timestamp>()
        /// When the first of them stops counting.
        var timer: Deadline?
    }

    /// Only in the primary's memory, so a failover allows one extra burst. They are not part of a `DeliveryQueue`,
    /// because an idle queue is dropped long before a period may end.
    private var recentLeases: [ExactText: RecentLeases] = [:]
    /// The groups whose first unread message waits for `delay`. The timers of `recentLeases` have no group.
    private var timers = SortedMap<Deadline, ExactText?>()
    private let tracker: OpenTracker

    init(_ tracker: OpenTracker) {
        self.tracker = tracker
        super.init(tracker.context)
    }

    /// - Parameters:
    ///   - id: the message, if it is a retry; 0 to resume an expired lease, which has passed the rate and the order.
    ///   - planned: how many messages of the group are about to be leased.
    func mayLease(_ group: ExactText, of consumer: Consumer, retry id: UInt64 = .max, planned: Int) -> Bool {
        if let rate = consumer.settings.ratePerGroup, id > 0 {
            let used = recentLeases[consumer.name]?.byGroup.count(of: group) ?? 0
            guard planned < rate.count - used else { return false }
        }
        guard let limit = consumer.settings.groupLimit else { return true }
        let activity = context.state.open[consumer.name]?.activity(of: group) ?? GroupActivity()
        guard consumer.settings.ordered else { return activity.leased + planned < limit }
        // A batch is a prefix of its group: first the retries in id order, then the unread messages.
        let followsRetry = activity.waiting.ids().dropFirst(planned).prefix(1).contains { $0 < id }
        let precedesLeases = activity.leased > 0 && id < (activity.leasedIDs.first ?? 0)
        let isLocked = activity.leased > 0 && !(precedesLeases && consumer.settings.retriesWithinBatch)
        return !isLocked && planned < batchSize(of: consumer) && !followsRetry
    }

    /// An ordered consumer's first packed retry. Its group is unknown, so no later message may overtake it.
    func orderBarrier(of consumer: Consumer) -> UInt64? {
        consumer.settings.ordered ? context.state.open[consumer.name]?.packed.redriven.firstID : nil
    }

    /// How many consecutive messages of a group an ordered consumer's lease request may take.
    func batchSize(of consumer: Consumer) -> Int {
        guard let size = consumer.settings.maxBatchPerGroup, orderBarrier(of: consumer) == nil else { return 1 }
        return size
    }

    /// How many more leases the consumer's `rate` allows.
    func allowance(of consumer: Consumer) -> Int {
        consumer.settings.rate.map { $0.count - (recentLeases[consumer.name]?.all.count ?? 0) } ?? .max
    }

    /// When a message has waited for the consumer's `delay`; nil if that time has come.
    func endOfDelay(of message: Message, for consumer: Consumer) -> Timestamp? {
        guard let delay = consumer.settings.delay else { return nil }
        let end = message.timestamp.adding(delay)
        // Timestamps never go back. If the clock was ahead or is set back, a group must not wait until it catches up.
        let isFromTheFuture = message.timestamp > now.adding(max(delay, DispatchContext.clockTolerance))
        return end <= now || isFromTheFuture ? nil : end
    }

    func wake(_ group: ExactText, at end: Deadline) { timers.set(end, group) }

    override var timeUntilDue: Duration? { timers.timeUntilFirst(from: now) }

    override func advance() { fireTimers(through: now, limit: Self.stepsPerTurn) }

    func fireTimers(through time: Timestamp, limit: Int) {
        for _ in 0..<limit {
            guard let (_, group) = timers.first, let name = timers.popFirst(through: time)?.consumer else { return }
            if let group { queues[name]?.lanes.unblock(group) } else { updateRates(of: name, at: time) }
            queues.wake(queues[name])
        }
    }

    func record(_ messages: [Message], leasedTo consumer: Consumer) {
        guard consumer.settings.rate != nil || consumer.settings.ratePerGroup != nil else { return }
        let recent = recentLeases[consumer.name] ?? RecentLeases()
        recentLeases[consumer.name] = recent
        for message in messages {
            if consumer.settings.rate != nil { recent.all.add(until: now) }
            if consumer.settings.ratePerGroup != nil { recent.byGroup.add(until: now, group: message.lane.group) }
        }
        while recent.byGroup.count > ConsumerLimits.rememberedLeases { endFirst(in: &recent.byGroup, consumer.name) }
        updateRates(of: consumer.name, at: now)
    }

    /// Stops counting each rate's oldest lease if its period has ended, and sets the timer for the next one. Also call
    /// this after the consumer was removed or its rates have changed.
    func updateRates(of name: ExactText, at time: Timestamp) {
        guard let recent = recentLeases[name] else { return }
        func nextEnd(in window: inout RateWindow<Timestamp>, _ rate: LeaseRate?) -> Deadline? {
            if rate == nil { window = RateWindow() }
            guard let rate, let start = window.first else { return nil }
            if start.adding(rate.period) <= time { endFirst(in: &window, name) }
            return window.first.map { Deadline($0.adding(rate.period), 0, name) }
        }
        let rates = context[name]?.settings
        if let timer = recent.timer { timers.remove(timer) }
        recent.timer = lesser(nextEnd(in: &recent.all, rates?.rate), nextEnd(in: &recent.byGroup, rates?.ratePerGroup))
        if let timer = recent.timer { timers.set(timer, nil) } else { recentLeases[name] = nil }
    }

    private func endFirst(in window: inout RateWindow<Timestamp>, _ name: ExactText) {
        queues.wake(queues[name])
        guard let group = window.removeFirst() else { return }
        queues[name]?.lanes.unblock(group)
        tracker.index.unblockOne(in: group, of: name)
    }
}
