import Synchronization
import TandemAPI
import TandemNodeRuntime
import TandemReplica
import TandemSecurity
import TandemSharedAPI

/// Tells whether the cluster is running out of what a daily allowance protects.
final class Scarcity: Sendable {
    private struct State {
        var measuredAt: UInt64?
        var scarce: Set<Quota> = []
        /// The total of applied idempotency keys at each recent measurement, oldest first.
        var keys: [(second: UInt64, total: Int)] = []
    }

    /// How long a client can rely on its idempotency key.
    private static let keySeconds: UInt64 = 600
    /// Measuring starts only when a subject has used its allowance, which is a tenth of the table.
    private static let recentKeysMax = ReplicaStatus.keysMax / 10 * 9

    private let replica: any ReplicaService
    private let state = Mutex(State())

    init(replica: any ReplicaService) { self.replica = replica }

    /// Measures at most once a second, because a subject beyond its allowance asks with every request.
    func affects(_ quota: Quota) -> Bool {
        let second = replica.time.seconds
        return state.withLock { state in
            if state.measuredAt != second { measure(&state, at: second) }
            return state.scarce.contains(quota)
        }
    }

    private func measure(_ state: inout State, at second: UInt64) {
        let status = replica.status
        let total = status.metrics.appliedKeys
        // Samples from the future are left over from before a clock change.
        state.keys.removeAll { $0.second + Self.keySeconds < second || $0.second >= second }
        state.keys.append((second: second, total: total))
        state.measuredAt = second
        state.scarce = []
        if total - state.keys[0].total >= Self.recentKeysMax { state.scarce.insert(.keys) }
        let diskProblems = status.problems.filter { $0.name == .diskFilling || $0.name == .diskFull }
        if diskProblems.contains(where: { !$0.isEarlyWarning }) { state.scarce.insert(.stored) }
        if replica.isStateHalfFull { state.scarce.formUnion([.schedules, .deletions]) }
    }
}
