import Synchronization
package import TandemBroker
package import TandemConsumers
import TandemNodeRuntime
package import TandemReplica

/// What this node has seen of workers, hooks and pushes. It exists only in memory.
package final class ConsumerActivity: Sendable {
    let hooks = HookActivity()
    package let pushes = PushHistory()
    private let replica: any QueueReplica
    /// A replica turn takes this lock, so readers work on a copy.
    private let recorded = Mutex(ConsumerHistories())
    private let changedAt = Mutex(ContinuousClock.now)

    init(replica: any QueueReplica) { self.replica = replica }

    var histories: ConsumerHistories {
        collectTimeouts()
        return recorded.withLock { $0 }
    }

    package func history(of name: ExactText) -> ConsumerHistory? { histories[name] }

    /// Whether `recentConsumers` may still have outdated settings.
    var hasRecentChange: Bool { changedAt.withLock { .now < $0 + .seconds(1) } }

    /// - Parameter holder: whose share of the `MonitoringSlots` the consumer uses.
    package func record(_ request: ConsumerRequest, _ outcome: ConsumerOutcome, holder: String?, at now: Timestamp) {
        guard case .consumer(let name, let operation, _) = request, case .success(let result, _) = outcome else {
            return
        }
        // A retry may follow a timeout, which the history must know before the retry's ack.
        if case .leased(let deliveries) = result, deliveries.contains(where: { $0.attempt > 1 }) { collectTimeouts() }
        // An ack that schedules messages counts like any other.
        let counted = if case .scheduling(_, with: let ack) = operation { ack } else { operation }
        recorded.withLock { $0.record(counted, result, of: name, holder: holder, at: now) }
        switch (counted, result) {
        case (.set, .consumer(_, isNew: false)), (.change, _), (.remove, _), (.retire, _):
            changedAt.withLock { $0 = .now }
        default: break
        }
    }

    /// Forgets what a committed transaction has removed, or created again.
    package func record(_ transaction: SetupTransaction, after earlier: ConsumerSnapshot, at now: Timestamp) {
        changedAt.withLock { $0 = .now }
        for case .request(let request) in transaction.steps {
            if case .consumer(_, .remove, _) = request {
                record(request, .success(.done, copies: 1), holder: nil, at: now)
            }
            guard case .hook(let name, let provider, _) = request else { continue }
            if provider == nil || earlier.state.hooks[name] == nil { hooks.forget(name) }
        }
    }

    private func collectTimeouts() {
        // Read them under the lock, because an older list would lack the last recorded timeout, and be counted again.
        recorded.withLock { $0.record(replica.status.metrics.leaseTimeouts) }
    }
}
