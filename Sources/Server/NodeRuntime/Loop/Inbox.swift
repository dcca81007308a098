import Synchronization
import TandemRaft
import TandemThreads

/// Handles an inbox's elements on a sender's thread, in place of the sleeping receiver.
protocol InboxSubstitute: AnyObject, Sendable {
    /// Takes and handles the elements. Returns whether the receiver's thread may stay asleep.
    func handleElements() -> Bool
}

/// A multi-producer, single-consumer queue. Senders never block, and the receiver takes all elements at once.
///
/// It is bounded by the senders' outstanding requests: one per client connection, and two per peer.
final class Inbox<Element: Sendable>: Sendable, Wakeable {
    private struct State {
        var elements: [Element] = []
        var receiverSleeps = false
        var substitute: (any InboxSubstitute)?
        var isSubstituteRunning = false
        /// Ends the receiver's current or next wait, even without elements.
        var isInterrupted = false
    }

    private let state = Mutex(State())
    private let wakeUp = Semaphore()

    /// Adds one element and wakes the receiver if it sleeps.
    func send(_ element: Element) {
        let receiverSleeps = state.withLock { state in
            state.elements.append(element)
            return state.receiverSleeps
        }
        if receiverSleeps { WakeBatch.wake(self) }
    }

    @specialized(where Element == ThreadInput)
    func wakeReceiver() {
        let mustWake = state.withLock { state in
            // No wake-up is needed while an `InboxSubstitute` runs, because it checks for new elements when it returns.
            guard state.receiverSleeps, !state.isSubstituteRunning, state.isInterrupted || !state.elements.isEmpty
            else { return false }
            state.receiverSleeps = false
            return true
        }
        if mustWake { wakeUp.signal() }
    }

    func setSubstitute(_ substitute: (any InboxSubstitute)?) { state.withLock { $0.substitute = substitute } }

    @specialized(where Element == ThreadInput)
    func runReceiver() {
        let substitute = state.withLock { state -> (any InboxSubstitute)? in
            guard state.receiverSleeps, !state.isSubstituteRunning, !state.elements.isEmpty else { return nil }
            state.isSubstituteRunning = state.substitute != nil
            return state.substitute
        }
        if let substitute {
            let maySleep = substitute.handleElements()
            state.withLock { state in
                state.isSubstituteRunning = false
                if !maySleep { state.isInterrupted = true }
            }
        }
        wakeReceiver()
    }

    /// Moves all elements into `elements`, which must be empty. If there are none, waits for one until `deadline`.
    func receive(into elements: inout [Element], until deadline: Instant?) {
        wait(until: deadline)
        take(into: &elements)
    }

    /// Moves all elements into `elements`, which must be empty.
    func take(into elements: inout [Element]) { state.withLock { swap(&$0.elements, &elements) } }

    /// Returns once there are elements, or at `deadline`. Without one, it waits indefinitely.
    func wait(until deadline: Instant?) {
        let sleeps = state.withLock { state in
            state.receiverSleeps = state.elements.isEmpty && !state.isInterrupted
            state.isInterrupted = false
            return state.receiverSleeps
        }
        guard sleeps else { return }
        guard let deadline else { return wakeUp.wait() }
        if deadline <= Clocks.monotonic() || !wakeUp.wait(until: deadline.nanoseconds) { stopSleeping() }
    }

    /// After a timeout, cancels the wake-up request, or consumes the signal if a sender has already sent it.
    private func stopSleeping() {
        let signalled = state.withLock { state in
            defer { state.receiverSleeps = false }
            return !state.receiverSleeps
        }
        if signalled { wakeUp.wait() }
    }
}
