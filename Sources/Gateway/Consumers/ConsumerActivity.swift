import Consumers
import Replica
import Synchronization

/// What this node has done for consumers as the primary.
final class ConsumerActivity: Sendable {
    struct Counts {
        var leased = 0
        var acknowledged = 0
        var rejected = 0
        var pushesSucceeded = 0
        var pushesFailed = 0
    }

    let counts = Mutex(Counts())
    private let changedAt = Mutex(ContinuousClock.now)

    /// Whether `recentConsumers` may still have outdated settings.
    var hasRecentChange: Bool { changedAt.withLock { .now < $0 + .seconds(1) } }

    func record(_ request: ConsumerRequest, _ outcome: ConsumerOutcome) {
        guard case .consumer(_, let operation, _) = request, case .success(let result, _) = outcome else { return }
        switch (operation, result) {
        case (.set, .consumer(_, isNew: false)), (.remove, _): changedAt.withLock { $0 = .now }
        case (_, .leased(let deliveries)): counts.withLock { $0.leased += deliveries.count }
        case (.ack(let leases, _), _): counts.withLock { $0.acknowledged += leases.count }
        case (.nack(let leases, _, _, _), _): counts.withLock { $0.rejected += leases.count }
        default: break
        }
    }
}
