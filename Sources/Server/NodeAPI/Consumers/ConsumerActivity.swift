import Consumers
import Messaging
import Replica
import Synchronization

/// Counts the consumer operations that this node performs as the primary.
final class ConsumerActivity: Sendable {
    struct Counts {
        var leased = 0
        var acknowledged = 0
        var rejected = 0
        var pushesSucceeded = 0
        var pushesFailed = 0
    }

    let hooks: HookActivity = HookActivity()
    let pushes: PushHistory = PushHistory()
    let counts = Mutex(Counts())
    let histories = ConsumerHistories()
    /// The consumers that workers have leased from. The replicated state does not distinguish them from mailboxes.
    private let leasedFrom = Mutex(MonitoringSlots<Void>())
    private let changedAt = Mutex(ContinuousClock.now)

    /// Whether `recentConsumers` may still have outdated settings.
    var hasRecentChange: Bool { changedAt.withLock { .now < $0 + .seconds(1) } }

    /// The consumers that workers have leased from on this node, except those that always have their own metrics.
    func workQueues(in snapshot: ConsumerSnapshot) -> Set<ExactText> {
        // A replica turn takes this lock too, so the lookups happen outside it.
        let names = Set(leasedFrom.withLock { $0.values }.keys)
        let removed: Set<ExactText> = names.filter { snapshot[$0]?.isMonitored ?? true }
        if !removed.isEmpty { leasedFrom.withLock { $0.removeAll { name, _ in removed.contains(name) } } }
        return names.subtracting(removed)
    }

    /// - Parameter holder: whose share of the `MonitoringSlots` the consumer uses.
    func record(_ request: ConsumerRequest, _ outcome: ConsumerOutcome, holder: String?, at now: Timestamp) {
        guard case .consumer(let name, let operation, _) = request, case .success(let result, _) = outcome else {
            return
        }
        // An ack that schedules messages counts like any other.
        let counted: ConsumerOperation = if case .scheduling(_, with: let ack) = operation { ack } else { operation }
        histories.record(counted, result, of: name, holder: holder, at: now)
        switch (counted, result) {
        case (.set, .consumer(_, isNew: false)), (.remove, _): changedAt.withLock { $0 = .now }
        case (_, .leased(let deliveries)):
            counts.withLock { $0.leased += deliveries.count }
            leasedFrom.withLock { $0.insert((), for: name, holder: holder) }
        case (.ack(let leases, _), _): counts.withLock { $0.acknowledged += leases.count }
        case (.nack(let leases, _, _, _), _): counts.withLock { $0.rejected += leases.count }
        default: break
        }
    }
}
