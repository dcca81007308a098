import Synchronization
import Threads

/// Messages from other threads to a loop's thread.
enum LoopMessage: Sendable {
    indirect case serve(IncomingConnection)
    /// This parked exchange was answered.
    case answered(Exchange)
    /// The deadline of this parked exchange has changed.
    case deadlineMoved(Exchange)
    /// This stream has more to send, is finished, or must be cut.
    case streamChanged(ResponseStream)
    /// This connection's request got the memory for its body, or timed out.
    case memoryWaitEnded(ConnectionID, MemoryReservation?)
    /// Memory is short.
    case memoryPressure
    case secretChanged
    /// Close idle connections soon, for a request may be on its way, and every other one after its next reply.
    case drain
    /// Answer parked requests, close everything, and end the thread.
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

    /// Swaps the waiting messages for `emptied`, whose memory is used again.
    func take(into emptied: inout [Message]) {
        state.withLock { state in
            swap(&state.messages, &emptied)
            state.isRaised = false
        }
    }
}
