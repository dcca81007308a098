import TandemBroker
import TandemConsumers

/// What the `ConsumerChecker` knows about one consumer.
struct ConsumerModel {
    /// Its filter includes the periods before cutovers.
    var settings: ConsumerSettings
    var after: UInt64
    var open: [UInt64: OpenMessage] = [:]
    var attempts: [UInt64: AttemptLedger] = [:]
    /// The messages that were leased or closed since the last seek.
    var delivered: Set<UInt64> = []
    /// The messages that have matched only since a change of the filter. The consumer may skip them.
    private(set) var optional: Set<UInt64> = []
    /// The delivered messages that the consumer stopped matching, although it kept their recipient.
    private var narrowedOut: Set<UInt64> = []
    /// Those of a removed queue. A successor that matches them again can't tell that they were handled.
    private var repeatable: Set<UInt64> = []
    /// The next attempt of each open message of a removed queue. It takes place even if `attempts` is now lower.
    private(set) var inherited: [UInt64: Int] = [:]
    var cursors: [LaneKey: UInt64] = [:]
    /// For a `keep` consumer, the id through which its retention hold is released.
    var released: UInt64 = 0
    /// The last lease of each message that was moved to `deadTo`.
    var moved: Set<Lease> = []
    /// The leases that the current primary has granted to workers with the current rates.
    var grants: [OpenMessage] = []

    init(settings: ConsumerSettings, after: UInt64) {
        self.settings = settings
        self.after = after
    }

    mutating func change(to new: ConsumerSettings, with stored: some Sequence<Message>) {
        let old = settings.filter
        if (new.rate, new.ratePerGroup) != (settings.rate, settings.ratePerGroup) { grants = [] }
        settings = new
        settings.filter.periods = old.periods
        guard settings.filter != old else { return }
        let recipients = new.filter.recipientsOnly
        for message in stored {
            if !old.matches(message) { optional.insert(message.id) }
            let isNarrowedOut = recipients.matches(message) && !new.filter.matches(message)
            if isNarrowedOut, delivered.contains(message.id) { narrowedOut.insert(message.id) }
        }
    }

    /// The consumer must not lease a job again that a removed queue has handled.
    mutating func takePosition(of removed: ConsumerModel) {
        after = max(after, removed.after, removed.released)
        cursors = removed.cursors
        delivered.formUnion(removed.delivered)
        optional.formUnion(removed.optional)
        repeatable.formUnion(removed.narrowedOut.subtracting(removed.open.keys))
        repeatable.formUnion(removed.repeatable)
    }

    mutating func takeOpen(of removed: ConsumerModel) {
        open.merge(removed.open) { own, _ in own }
        attempts.merge(removed.attempts) { own, _ in own }
        delivered.formUnion(removed.open.keys)
        for (id, message) in removed.open { inherited[id] = message.attempt + 1 }
    }

    /// It still knows which messages it has delivered, so no successor may lease those again.
    mutating func rewind(to position: UInt64, retries: [UInt64]) {
        (after, released, cursors) = (position, 0, [:])
        delivered.subtract(retries)
        for id in retries { (open[id], attempts[id]) = (nil, nil) }
    }

    mutating func skip(through target: UInt64) {
        after = max(after, target)
        open = open.filter { $0.key > target }
        attempts = attempts.filter { $0.key > target }
        inherited = inherited.filter { $0.key > target }
    }

    mutating func seekBack(to target: UInt64) {
        cursors = cursors.filter { $0.value < target }
        after = min(target, max(after, cursors.values.min() ?? target))
        open = open.filter { $0.key <= target }
        attempts = attempts.filter { $0.key <= target }
        inherited = inherited.filter { $0.key <= target }
        delivered = delivered.filter { $0 <= target }
        optional = optional.filter { $0 <= target }
        narrowedOut = narrowedOut.filter { $0 <= target }
        repeatable = repeatable.filter { $0 <= target }
    }

    /// Whether a new lease respects the other open messages of its group.
    ///
    /// - Parameter collapses: whether it is a worker's lease of a grouped message, in a queue with `collapse`.
    func groupAllows(_ lease: OpenMessage, beside others: [OpenMessage], collapses: Bool) -> Bool {
        let leased = others.filter { $0.state == .leased }
        let earlierRetries = others.filter { $0.state == .waiting && $0.id < lease.id }
        if collapses {
            // The state may not know the group of a redriven dead letter, which has no stamp.
            let sparesRetry = open[lease.id] == nil && earlierRetries.contains { $0.stamp != .zero }
            guard leased.isEmpty, !sparesRetry else { return false }
        }
        guard settings.ordered else { return leased.count < settings.maxLeasedPerGroup ?? .max }
        // Only earlier messages of the same lease request may be leased, and no earlier one may be left behind.
        let continuesBatch = leased.allSatisfy { $0.stamp == lease.stamp && $0.id < lease.id }
        return leased.count < settings.maxBatchPerGroup ?? 1 && continuesBatch && earlierRetries.isEmpty
    }

    func matches(_ message: Message) -> Bool { settings.filter.matches(message) }

    func isUnread(_ id: UInt64) -> Bool { id > after && !delivered.contains(id) }

    func mayStart(_ id: UInt64) -> Bool { isUnread(id) || repeatable.contains(id) }

    mutating func recordLease(of id: UInt64) {
        delivered.insert(id)
        repeatable.remove(id)
    }

    /// Those of the ascending ids that follow the position, and that the consumer must lease if they match.
    func owed(among ids: [UInt64], through last: UInt64) -> [UInt64] {
        ids.drop { $0 <= after }.prefix { $0 <= last }.filter { isUnread($0) && !optional.contains($0) }
    }

    /// Whether one of these messages replaces the given one.
    func mayCollapse(_ message: Message?, among stored: some Sequence<Message>) -> Bool {
        guard settings.collapse, let message, message.group != nil else { return false }
        return stored.contains {
            $0.id > message.id && $0.group == message.group && isUnread($0.id) && settings.filter.matches($0)
        }
    }

    /// Records a lease, and returns whether the rates allow it.
    mutating func grant(_ lease: OpenMessage) -> Bool {
        guard settings.rate != nil || settings.ratePerGroup != nil else { return true }
        grants.append(lease)
        func allows(_ rate: LeaseRate?, _ leases: [OpenMessage]) -> Bool {
            guard let rate, let first = leases.dropLast(rate.count).last else { return true }
            return lease.since.duration(since: first.since) >= rate.period
        }
        let inGroup = grants.filter { $0.lane.group == lease.lane.group }
        return allows(settings.rate, grants) && allows(settings.ratePerGroup, inGroup)
    }
}
