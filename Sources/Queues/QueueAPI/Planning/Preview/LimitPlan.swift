import TandemBroker
import TandemConsumers

/// The part of a `ScanPlan` that finds the messages which a retention limit would newly remove.
struct LimitPlan {
    private static let queuesMax: Int = 20_000

    private(set) var scans: [ScanPlan.Scan] = []

    private let before: Setup
    private let after: Setup
    /// No limit above this size is exceeded.
    private let logSize: RetentionPolicy
    /// Before and after the changes.
    private let consumers: [RecipientClaims]

    private var reachablePolicy: RetentionPolicy { after.policy.tightened(from: logSize) }

    init(_ difference: SetupDifference, logSize: RetentionPolicy) {
        before = difference.before
        after = difference.after
        self.logSize = logSize
        consumers = [difference.before, difference.after].map { RecipientClaims($0.consumers.state) }
        if before.rules != after.rules { addRules(of: difference) }
        addPolicy()
        let sizeRules = after.rules.sorted.filter { $0.untilHandled && $0.limitsSize }
        for queue in difference.queues where queue.changesClaim { addIndirectEffects(of: queue, under: sizeRules) }
        // Messages that come under the policy's `maxMessages` displace those of other recipients.
        let widensPolicy =
            before.rules.sorted.contains(where: difference.withdraws)
            || difference.queues.contains { $0.endsCleanup || mayEndCleanupOfRemovedQueue($0) }
        if widensPolicy, reachablePolicy.maxMessages != nil { scans.append(.newestFirst(MessageFilter())) }
    }

    /// The cleanup of a removed queue ends where another queue takes its messages over, unless that cleans them all up.
    private func mayEndCleanupOfRemovedQueue(_ queue: QueueChange) -> Bool {
        guard let new = queue.new?.settings, new.filter != queue.old?.settings.filter else { return false }
        return before.consumers.state.removedQueues(overlapping: new.filter).map(\.consumer.settings).contains {
            $0.removeHandled != nil && (new.removeHandled == nil || $0.filter.subtracting(new.filter) != nil)
        }
    }

    private mutating func addRules(of difference: SetupDifference) {
        for rule in before.rules.sorted where difference.withdraws(rule) {
            scans.append(.stored(rule.filter, after: 0, through: .max))
        }
        lazy var queues = difference.after.consumers.consumers(prefix: "", limit: Self.queuesMax)
        for rule in after.rules.sorted where rule != before.rules[rule.name] {
            let old = before.rules[rule.name].flatMap { difference.withdraws($0) ? nil : $0 }
            if rule.removesHandled, old?.removesHandled != true { addHandled(rule.filter, by: queues) }
            addLimits(of: rule) { [before] isKept in old.map { before.limits(of: $0, isKept: isKept) } }
            guard rule.untilHandled, rule.limitsSize else { continue }
            let oldQuota = old.flatMap { $0.untilHandled && $0.isQuota ? $0.limits : nil }
            addYielding(rule.filter, under: rule.limits.tightened(from: oldQuota ?? RetentionPolicy()))
        }
    }

    /// No message is handled before a queue with `keep` has reached it, so a backlog need not be read.
    private mutating func addHandled(_ filter: MessageFilter, by queues: [Consumer]) {
        let snapshot = after.consumers
        let readers = queues.filter { queue in
            queue.settings.keep && (!queue.periods.isEmpty || queue.settings.filter.intersection(filter) != nil)
        }
        let last = queues.count < Self.queuesMax ? readers.map { snapshot.lanes(of: $0).frontier }.max() : .max
        if let last { scans.append(.stored(filter, after: 0, through: last)) }
    }

    private mutating func addPolicy() {
        let beginsToDrop = after.dropsUnhandled && !before.dropsUnhandled
        if after.excessBytes > before.excessBytes || beginsToDrop { scans.append(.excess) }
        addLimits(of: nil) { [before] in before.limits(of: nil, isKept: $0) }
    }

    private mutating func addLimits(of rule: RetentionRule?, replacing old: (_ isKept: Bool) -> RetentionPolicy?) {
        let filter = rule?.filter ?? MessageFilter()
        let tightened = [false, true].map { isKept in
            after.limits(of: rule, isKept: isKept).tightened(from: old(isKept) ?? RetentionPolicy())
                .tightened(from: logSize)
        }
        if let age = tightened[0].maxAge { scans.append(.older(filter, thanMilliseconds: age)) }
        if tightened.contains(where: \.limitsSize) { scans.append(.newestFirst(filter)) }
    }

    /// A queue also decides which limits apply to its recipients' messages that it does not await: the jobs of
    /// consumers without `keep`, and the messages that filters reject.
    private mutating func addIndirectEffects(of queue: QueueChange, under rules: [RetentionRule]) {
        for recipients in [queue.old, queue.new].compactMap({ $0?.settings.filter.recipientsOnly }) {
            for rule in rules {
                if let shared = recipients.intersection(rule.filter) { addYielding(shared, under: rule.limits) }
            }
        }
        // Where its cleanup ends, the policy applies.
        let policy = reachablePolicy
        guard queue.endsCleanup, !policy.isUnlimited, let recipients = queue.old?.settings.filter.recipientsOnly,
            consumers.contains(where: { $0.othersMayAwait(recipients) })
        else { return }
        if let age = policy.maxAge { scans.append(.older(recipients, thanMilliseconds: age)) }
        if policy.limitsSize { scans.append(.newestFirst(MessageFilter())) }
    }

    /// Even a quota removes the messages that yield space. Most queues have none, so their backlog need not be read.
    private mutating func addYielding(_ filter: MessageFilter, under limits: RetentionPolicy) {
        guard limits.tightened(from: logSize).limitsSize else { return }
        let mayYield = consumers.contains { $0.othersMayAwait(filter) || $0.mayReject(filter) }
        if mayYield { scans.append(.newestFirst(filter)) }
    }
}
