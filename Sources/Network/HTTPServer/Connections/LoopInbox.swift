import Synchronization
import TandemThreads

/// Messages from other threads to a loop's thread.
enum LoopMessage: Sendable {
    indirect case serve(IncomingConnection)
    /// This parked exchange has a response.
    case answered(Exchange)
    /// The deadline of this parked exchange has changed.
    case deadlineMoved(Exchange)
    /// This stream has more to send, is finished, or must be aborted.
    case streamChanged(ResponseStream)
    /// This connection's request got the memory for its body, or timed out.
    case memoryWaitEnded(ConnectionID, MemoryReservation?)
    /// Memory is short.
    case memoryPressure
    case secretChanged
    /// Complete the parked requests that are at least this old as if they had timed out.
    case expireRequests(olderThan: Duration)
    /// Close idle connections after a grace period for in-flight requests, and the others after their next response.
    case drain
    /// Respond to parked requests, close all connections and exit the thread.
    case stop
}

typealias LoopInbox = ThreadInbox<LoopMessage>

/// Passes messages to a thread that waits on descriptors. A batch of messages costs one wake-up.
final class ThreadInbox<Message: Sendable>: Sendable, Wakeable {
    let event: WakeEvent
    private let state = Mutex((messages: [Message](), isRaised: false))

    init() throws(HTTPServerError) {
        event = try WakeEvent()
    }

    func post(_ message: Message) {
        let isRaised = state.withLock { state in
            state.messages.append(message)
            return state.isRaised
        }
        if !isRaised { WakeBatch.wake(self) }
    }

    func wakeReceiver() {
        let mustRaise = state.withLock { state in
            guard !state.isRaised, !state.messages.isEmpty else { return false }
            state.isRaised = true
            return true
        }
        if mustRaise { event.raise() }
    }

    /// Swaps the queued messages with `emptied`, an empty array whose storage is reused.
    func take(into emptied: inout [Message]) {
        state.withLock { state in
            swap(&state.messages, &emptied)
            state.isRaised = false
        }
    }
}
