import Raft
import Synchronization
import Threads

/// Hands things from any thread to a single one. Senders never wait, and the receiver takes everything at once.
///
/// It holds no more than its senders have outstanding: a client connection has one request at a time, a peer two.
final class Inbox<Element: Sendable>: Sendable, Wakeable {
    private struct State {
        var elements: [Element] = []
        var receiverSleeps = false
    }

    private let state = Mutex(State())
    private let wakeUp = Semaphore()

    /// Adds one thing and wakes the receiver if it sleeps.
    func send(_ element: Element) {
        let receiverSleeps = state.withLock { state in
            state.elements.append(element)
            return state.receiverSleeps
        }
        if receiverSleeps { WakeBatch.wake(self) }
    }

    func wakeReceiver() {
        let mustWake = state.withLock { state in
            defer { state.receiverSleeps = false }
            return state.receiverSleeps
        }
        if mustWake { wakeUp.signal() }
    }

    /// Takes everything there is into `elements`, which must be empty. If there is nothing, waits for the first thing
    /// until `deadline`; nil: for ever.
    func receive(into elements: inout [Element], until deadline: Instant?) {
        if take(into: &elements) { return }
        if let deadline {
            guard deadline > Clocks.monotonic() else { return wakeNoMore() }
            if !wakeUp.wait(until: deadline.nanoseconds) { wakeNoMore() }
        } else {
            wakeUp.wait()
        }
        _ = take(into: &elements, thenSleep: false)
    }

    private func take(into elements: inout [Element], thenSleep: Bool = true) -> Bool {
        state.withLock { state in
            swap(&state.elements, &elements)
            state.receiverSleeps = thenSleep && elements.isEmpty
            return !elements.isEmpty
        }
    }

    /// After a timeout, takes back the request to be woken, or the signal that a sender has already given.
    private func wakeNoMore() {
        let signalled = state.withLock { state in
            defer { state.receiverSleeps = false }
            return !state.receiverSleeps
        }
        if signalled { wakeUp.wait() }
    }
}
