import Synchronization
import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// Counts the requests to each hook that this node has decided. The counts are not replicated, because a forged request
/// must not cause a write.
final class HookActivity: Sendable {
    enum Result {
        case accepted
        case duplicate
        case rejected(String)
    }

    struct Counts {
        var accepted: Int = 0
        var duplicates: Int = 0
        var rejected: Int = 0
        var lastAccepted: Timestamp?
        var lastRejection: (time: Timestamp, reason: String)?
        /// Whether the latest request was rejected.
        var isRejecting: Bool = false

        fileprivate mutating func add(_ result: Result, at time: Timestamp) {
            isRejecting = false
            switch result {
            case .accepted:
                accepted += 1
                lastAccepted = time
            case .duplicate: duplicates += 1
            case .rejected(let reason):
                rejected += 1
                lastRejection = (time, reason)
                isRejecting = true
            }
        }
    }

    private struct State {
        var byHook: [ExactText: Counts] = [:]
        /// The hooks that have their own metrics.
        var monitored: MonitoringSlots<Void> = MonitoringSlots()
        var unmonitored: Counts = Counts()
    }

    private let state: Mutex<State> = Mutex(State())

    subscript(name: ExactText) -> Counts { state.withLock { $0.byHook[name] } ?? Counts() }

    func record(_ result: Result, of hook: Hook, at time: Timestamp) {
        let name = hook.name
        state.withLock { state in
            if state.byHook[name] == nil {
                // Only the primary learns of removals, so start over once most entries must be of removed hooks.
                if state.byHook.count >= 2 * Hook.countMax { state = State() }
                state.monitored.insert((), for: name, holder: hook.owner?.claims.slotHolder)
            }
            state.byHook[name, default: Counts()].add(result, at: time)
            if state.monitored.values[name] == nil { state.unmonitored.add(result, at: time) }
        }
    }

    func forget(_ name: ExactText) {
        state.withLock { state in
            state.byHook[name] = nil
            state.monitored.remove(name)
        }
    }

    func add(to metrics: inout MetricsText, of hooks: HookTable) {
        metrics.add("hooks", .gauge, "Hooks in the cluster.", Double(hooks.count))
        metrics.begin("hook_requests_total", .counter, "Incoming webhooks that this node has decided.")
        let (names, others) = state.withLock { ($0.monitored.values.keys, $0.unmonitored) }
        let series = names.filter { hooks[$0] != nil }.sorted().map { ($0.text, self[$0]) }
        for (name, counts) in [("", others)] + series {
            metrics.add("hook_requests_total", ["hook": name, "result": "accepted"], Double(counts.accepted))
            metrics.add("hook_requests_total", ["hook": name, "result": "duplicate"], Double(counts.duplicates))
            metrics.add("hook_requests_total", ["hook": name, "result": "rejected"], Double(counts.rejected))
        }
    }
}
