import Synchronization

/// Limits how many tasks do something at the same time. Waiting tasks get their slots in order.
final class Slots: Sendable {
    private struct Waiter {
        let ticket: UInt64
        let signal: AsyncStream<Void>.Continuation
    }

    private struct State {
        var free: Int
        var lastTicket: UInt64 = 0
        var waiters: [Waiter] = []

        mutating func acquireIfFree() -> Bool {
            guard free > 0 else { return false }
            assert(waiters.isEmpty, "a task waits although a slot is free")
            free -= 1
            return true
        }
    }

    private let state: Mutex<State>

    init(_ count: Int) { state = Mutex(State(free: count)) }

    func acquireIfFree() -> Bool { state.withLock { $0.acquireIfFree() } }

    /// Returns false if the time passes first, or the task is cancelled.
    ///
    /// - Parameter time: nil to wait for as long as the other tasks hold their slots.
    func acquire(within time: Duration?) async -> Bool {
        if acquireIfFree() { return true }
        let (turn, signal) = AsyncStream<Void>.makeStream()
        let ticket = state.withLock { state -> UInt64? in
            if state.acquireIfFree() { return nil }
            state.lastTicket += 1
            state.waiters.append(Waiter(ticket: state.lastTicket, signal: signal))
            return state.lastTicket
        }
        guard let ticket else { return true }
        let timer = time.map { time in
            Task {
                try? await Task.sleep(for: time)
                signal.finish()
            }
        }
        for await _ in turn {}
        timer?.cancel()
        return state.withLock { state in
            // `release` removes the waiter to which it passes a slot.
            guard let place = state.waiters.firstIndex(where: { $0.ticket == ticket }) else { return true }
            state.waiters.remove(at: place)
            return false
        }
    }

    func release() {
        let next = state.withLock { state -> Waiter? in
            guard state.waiters.isEmpty else { return state.waiters.removeFirst() }
            state.free += 1
            return nil
        }
        next?.signal.finish()
    }
}
