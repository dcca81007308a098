import Synchronization
import TandemConsumers
import TandemHTTPTransport
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Wakes the requests that wait for a job to finish. Each of them has a connection, which bounds their number.
///
/// One task polls the published state for all of them. So leases and acks pay nothing, and a failover does not matter.
final class JobWatch: Sendable {
    private struct Waiter: Sendable {
        /// The applied index at which the job was last seen pending.
        var checked: UInt64
        let deadline: MonotonicInstant
        let hangUp: CancellationToken
        let isPending: @Sendable (ConsumerSnapshot) -> Bool
        let wake: @Sendable (()) -> Void
    }

    private struct State {
        var arrivals: [Waiter] = []
        var isPolling = false
    }

    private static let interval = Duration.milliseconds(25)

    private let replica: any QueueReplica
    private let lifecycle: Lifecycle
    private let state = Mutex(State())

    init(replica: any QueueReplica, lifecycle: Lifecycle) {
        self.replica = replica
        self.lifecycle = lifecycle
    }

    /// Waits until `isPending` is false for a state after `index`, the deadline passes, or the node stops.
    ///
    /// - Throws: `CallbackDropped` after a hang-up.
    func wait(
        after index: UInt64,
        until deadline: MonotonicInstant,
        hangUp: CancellationToken,
        while isPending: @escaping @Sendable (ConsumerSnapshot) -> Bool
    ) async throws {
        try await awaiting { (wake: @escaping @Sendable (()) -> Void) in
            add(Waiter(checked: index, deadline: deadline, hangUp: hangUp, isPending: isPending, wake: wake))
        }
    }

    private func add(_ waiter: Waiter) {
        let wasPolling = state.withLock { state in
            defer { state.isPolling = true }
            state.arrivals.append(waiter)
            return state.isPolling
        }
        if !wasPolling { Task { await poll() } }
    }

    private func poll() async {
        var waiters: [Waiter] = []
        while takeArrivals(into: &waiters) {
            // Nothing cancels this task.
            try? await Task.sleep(for: Self.interval)
            let snapshot = replica.recentConsumers
            waiters = waiters.compactMap { check($0, in: snapshot) }
        }
    }

    /// Returns false if polling has ended, because no request waits.
    private func takeArrivals(into waiters: inout [Waiter]) -> Bool {
        state.withLock { state in
            waiters += state.arrivals
            state.arrivals = []
            state.isPolling = !waiters.isEmpty
            return state.isPolling
        }
    }

    /// Returns the waiter if it continues to wait.
    private func check(_ waiter: Waiter, in snapshot: ConsumerSnapshot) -> Waiter? {
        guard !waiter.hangUp.isCancelled else { return nil }
        let hasFinished = snapshot.log.applied > waiter.checked && !waiter.isPending(snapshot)
        if hasFinished || waiter.deadline <= .now || lifecycle.isStopping {
            waiter.wake(())
            return nil
        }
        var waiter = waiter
        waiter.checked = max(waiter.checked, snapshot.log.applied)
        return waiter
    }
}
