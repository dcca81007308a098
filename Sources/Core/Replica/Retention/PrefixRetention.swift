import Messaging
import TandemConsumers
import TandemRaft
import TandemStorage

/// Removes a prefix of the log with a `forget` directive, which copies nothing. Formats 2 and 3 have no other way to
/// remove messages. Later formats use it until the first carry.
///
/// A `RetentionCheck` finds the end of the prefix on the disk thread, and `forget` then proposes the directive.
final class PrefixRetention: ReplicaComponent {
    /// What removing a prefix can enforce. The `Cleaner` enforces the rest.
    enum Scope {
        case policyAndExpiry
        /// Some messages must be kept longer than their neighbors in the log.
        case expiry
        /// A prefix may hold carried messages, or records that are still needed.
        case nothing

        /// - Parameter keepsTotals: whether carries count the unhandled messages that they remove, and keep the keys of
        ///   hooks. A prefix can do neither.
        init(_ state: ReplicatedState, keepsTotals: Bool) {
            let broker = state.broker
            let consumers = state.consumers
            let keepsPerMessage = broker.hasPolicyLimits && !broker.keepHoldsLog && consumers.hasKeepingConsumer
            let needsCarries = keepsTotals && (consumers.hasWatchedConsumer || !consumers.hooks.isEmpty)
            if broker.compaction.lastCarry != nil || consumers.needsRecords || needsCarries {
                self = .nothing
            } else {
                self = keepsPerMessage || state.exemptsFromPolicy ? .expiry : .policyAndExpiry
            }
        }
    }

    let context: ReplicaContext
    private let clock: ClockMonitor
    private let fence: RemovalFence
    /// The applied index at which the latest check began.
    private var basis = UInt64.max

    init(clock: ClockMonitor, fence: RemovalFence) {
        context = clock.context
        self.clock = clock
        self.fence = fence
    }

    func beginCheck(_ state: ReplicatedState, scope: Scope) {
        let broker = state.broker
        let policy = scope == .policyAndExpiry ? broker.retention : nil
        basis = broker.appliedIndex
        var check = RetentionCheck(
            log: log,
            broker: broker,
            policy: policy ?? RetentionPolicy(),
            now: clock.retentionTime,
            expiredGracePeriod: settings.tuning.expiredGracePeriod
        )
        if policy?.isUnlimited == false { check.consumers = state.consumers }
        if policy?.maxBytes != nil {
            check.unhandledScan = UnhandledScan(consumers: state.consumers, after: broker.floor, now: clock.time)
        }
        shell.begin(.findExcess(check))
    }

    /// Proposes the deletion that the latest check has found, if it is still safe. Returns whether it was appended.
    func forget(through last: UInt64, _ state: ReplicatedState) -> Bool {
        // The fence also stops the deletion if a consumer was created or rewound during the check.
        guard last > state.broker.floor, fence.isCurrent(basis) else { return false }
        return fence.propose(.forget(through: last))
    }
}
