import DequeModule
import Dispatch
import Synchronization
import TandemThreads

/// Limits the concurrent requests whose replies may be large.
///
/// NATS closes a connection that has 64 MiB of unread replies, which would fail every other request on it.
final class LargeReplyLimit: Sendable {
    /// Gives the permit back, and reports the size of the reply.
    typealias Release = @Sendable (_ bytes: Int) -> Void

    private struct Waiter {
        let deadline: MonotonicInstant
        let start: @Sendable (Release?) -> Void
    }

    private struct State {
        var used = 0
        /// Incremented when permits are reclaimed, which invalidates the earlier ones.
        var generation = 0
        var bytesSinceSweep = 0
        var isSweepScheduled = false
        var waiters = Deque<Waiter>()
    }

    /// A reply that is known to be smaller needs no permit.
    static let largeBytes = 8 << 10
    private static let permits = 24
    private static let busyBytes = 512 << 10

    private let state = Mutex(State())
    private let reclaims: Bool

    /// - Parameter reclaims: whether to take permits back from requests that seem stuck, so that others can proceed.
    init(reclaims: Bool) { self.reclaims = reclaims }

    /// Calls `start` with a permit, or with nil after the deadline.
    func acquire(until deadline: MonotonicInstant, _ start: @escaping @Sendable (Release?) -> Void) {
        update { $0.waiters.append(Waiter(deadline: deadline, start: start)) }
    }

    private func update(_ change: (inout State) -> Void) {
        let (admitted, generation) = state.withLock { state in
            change(&state)
            let admitted = Array(state.waiters.prefix(Self.permits - state.used))
            state.waiters.removeFirst(admitted.count)
            state.used += admitted.count
            if !state.waiters.isEmpty, !state.isSweepScheduled {
                state.isSweepScheduled = true
                state.bytesSinceSweep = 0
                DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(100), execute: sweep)
            }
            return (admitted, state.generation)
        }
        for waiter in admitted {
            waiter.start { [self] bytes in
                update { state in
                    state.bytesSinceSweep += bytes
                    if state.generation == generation { state.used -= 1 }
                }
            }
        }
    }

    @Sendable private func sweep() {
        var expired: [Waiter] = []
        update { state in
            let now = MonotonicInstant.now
            while (state.waiters.first?.deadline ?? now) < now { expired.append(state.waiters.removeFirst()) }
            // If little data arrives, the permit holders are waiting for a stuck server, so reclaim their permits.
            if reclaims, state.bytesSinceSweep < Self.busyBytes {
                (state.used, state.generation) = (0, state.generation + 1)
            }
            state.isSweepScheduled = false
        }
        for waiter in expired { waiter.start(nil) }
    }
}
