import Messaging

/// Enforces `rate` and `ratePerGroup`, and wakes a queue when one of its leases stops counting.
///
/// The counts are only in the primary's memory, so a failover allows one extra burst. They are not part of a
/// `DeliveryQueue`, because an idle queue is dropped long before a period may end.
final class LeaseRates: DispatcherPart {
    /// Holds the starts of leases instead of their ends, so that they still count after a change of the period.
    private struct Window {
        var starts = RateWindow<Timestamp>()
        var period = Duration.zero

        var count: Int { starts.count }
        var firstEnd: Timestamp? { starts.firstEnd?.adding(period) }

        mutating func follow(_ rate: LeaseRate?) {
            if let rate { period = rate.period } else { starts = RateWindow() }
        }

        @discardableResult
        mutating func remove(through end: Timestamp, limit: Int) -> [ExactText] {
            guard end.millisecondsSinceEpoch >= period.wholeMilliseconds else { return [] }
            let start = Timestamp(millisecondsSinceEpoch: end.millisecondsSinceEpoch - period.wholeMilliseconds)
            return starts.remove(through: end == .latest ? end : start, limit: limit)
        }
    }

    private final class Windows {
        var all = Window()
        var byGroup = Window()

        var firstEnd: Timestamp? { lesser(all.firstEnd, byGroup.firstEnd) }

        func follow(_ settings: ConsumerSettings) {
            all.follow(settings.rate)
            byGroup.follow(settings.ratePerGroup)
        }
    }

    /// Only the consumers with a lease that still counts.
    private var windows: [ExactText: Windows] = [:]
    /// The `firstEnd` of each of `windows`.
    private var ends = SortedMap<Deadline, Void>()

    private let tracker: OpenTracker

    init(_ tracker: OpenTracker) {
        self.tracker = tracker
        super.init(tracker.context)
    }

    /// How many more leases this rate allows the consumer.
    func allowance(_ rate: LeaseRate, of name: ExactText) -> Int {
        max(rate.count - (windows[name]?.all.count ?? 0), 0)
    }

    /// How many more leases this rate allows the group.
    func allowance(_ rate: LeaseRate, of name: ExactText, group: ExactText) -> Int {
        max(rate.count - (windows[name]?.byGroup.starts.count(of: group) ?? 0), 0)
    }

    func record(_ messages: [Message], leasedTo consumer: Consumer) {
        guard consumer.settings.rate != nil || consumer.settings.ratePerGroup != nil else { return }
        let settings = consumer.settings
        update(consumer.name) { windows in
            windows.follow(settings)
            for message in messages {
                if settings.rate != nil { windows.all.starts.add(until: now) }
                if settings.ratePerGroup != nil { windows.byGroup.starts.add(until: now, group: message.lane.group) }
            }
            let excess = max(windows.byGroup.count - ConsumerLimits.rememberedLeases, 0)
            unblock(windows.byGroup.remove(through: .latest, limit: excess), of: consumer.name)
        }
    }

    /// Makes the consumer's recent leases count towards its new rates. The caller unblocks its groups.
    func change(to consumer: Consumer) { update(consumer.name) { $0.follow(consumer.settings) } }

    /// Drops a consumer's counts.
    func forget(_ name: ExactText) {
        update(name) { ($0.all, $0.byGroup) = (Window(), Window()) }
    }

    override var timeUntilDue: Duration? { ends.timeUntilFirst(from: now) }

    override func advance() {
        if !ends.isEmpty { endLeases(through: now, limit: Self.stepsPerTurn) }
    }

    /// Stops counting up to `limit` leases whose periods have ended.
    func endLeases(through time: Timestamp, limit: Int) {
        var budget = limit
        while budget > 0, let name = ends.popFirst(through: time)?.consumer {
            update(name) { windows in
                let before = windows.all.count + windows.byGroup.count
                windows.all.remove(through: time, limit: budget)
                unblock(windows.byGroup.remove(through: time, limit: budget), of: name)
                budget -= before - windows.all.count - windows.byGroup.count
            }
            queues.wake(queues[name])
        }
    }

    /// Each element of `groups` allows one more lease.
    private func unblock(_ groups: [ExactText], of name: ExactText) {
        for group in groups {
            queues[name]?.lanes.unblock(group)
            tracker.index.unblockOne(in: group, of: name)
        }
    }

    /// Changes a consumer's windows, and keeps `windows` and `ends` in step with them.
    private func update(_ name: ExactText, _ change: (Windows) -> Void) {
        let own = windows[name] ?? Windows()
        if let end = own.firstEnd { ends.remove(Deadline(end, 0, name)) }
        change(own)
        if let end = own.firstEnd { ends.set(Deadline(end, 0, name), ()) }
        windows[name] = own.firstEnd == nil ? nil : own
    }
}
