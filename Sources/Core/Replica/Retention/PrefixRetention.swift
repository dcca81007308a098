import Consumers
import Messaging
import Raft
import Storage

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

        init(_ state: ReplicatedState) {
            let broker = state.broker
            let keepsPerMessage = broker.hasPolicyLimits && !broker.keepHoldsLog && state.consumers.hasKeepingConsumer
            if broker.compaction.lastCarry != nil || state.consumers.needsRecords {
                self = .nothing
            } else {
                self = keepsPerMessage || !broker.compaction.rules.isEmpty ? .expiry : .policyAndExpiry
            }
        }
    }

    let context: ReplicaContext
    private let clock: ClockMonitor
    private let fence: RemovalFence
    /// The applied index at which the latest check began, and its `RetentionCheck.heldAfter`.
    private var checked = (basis: UInt64.max, heldAfter: UInt64.max)
    /// The last entry whose deletion this node has proposed.
    private(set) var proposed: UInt64 = 0

    init(clock: ClockMonitor, fence: RemovalFence) {
        context = clock.context
        self.clock = clock
        self.fence = fence
    }

    func beginCheck(_ state: ReplicatedState, scope: Scope) {
        let broker = state.broker
        let policy = scope == .policyAndExpiry ? broker.retention : nil
        checked = (broker.appliedIndex, state.consumers.retentionHold?.after ?? .max)
        var check = RetentionCheck(
            log: log,
            broker: broker,
            policy: policy ?? RetentionPolicy(),
            now: clock.retentionTime,
            expiredGracePeriod: settings.tuning.expiredGracePeriod,
            heldAfter: checked.heldAfter
        )
        if policy?.maxBytes != nil {
            let countedThrough = max(checked.heldAfter, broker.floor, proposed)
            check.unhandledScan = UnhandledScan(consumers: state.consumers, after: countedThrough, now: clock.time)
        }
        shell.begin(.findExcess(check))
    }

    /// Proposes the deletion that the latest check has found, if it is still safe. Returns whether it was appended.
    func forget(through last: UInt64, _ state: ReplicatedState) -> Bool {
        guard last > max(state.broker.floor, proposed), fence.isCurrent(checked.basis) else { return false }
        // Skip the deletion if a consumer was created or rewound during the check. The next check accounts for it.
        guard latestHold(state) >= min(last, checked.heldAfter) else { return false }
        proposed = last
        return fence.propose(.forget(through: last))
    }

    /// The retention hold that `keep` consumers will have once the records in flight are applied.
    private func latestHold(_ applied: ReplicatedState) -> UInt64 {
        var state = applied
        let (first, last) = (LogIndex(state.broker.appliedIndex).next, node.status.last.index)
        if first <= last, let entries = node.entries(in: first...last), entries.contains(where: { $0.kind == .record })
        {
            // If an entry is invalid, hold all messages. The applier reports the error.
            do { for entry in entries { try state.apply(entry) } } catch { return 0 }
        }
        return state.consumers.retentionHold?.after ?? .max
    }

    /// If this node's own proposal was rejected or overwritten, the next check proposes it again.
    func proposalSettled(_ requestResult: RequestResult) {
        switch requestResult {
        case .rejected(ReplicaContext.ownTicket, _), .overwritten(ReplicaContext.ownTicket): proposed = 0
        default: break
        }
    }
}
