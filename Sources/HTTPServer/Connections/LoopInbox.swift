import Synchronization

/// Messages from other threads to a loop's thread.
enum LoopMessage: Sendable {
    case serve(IncomingConnection)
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
final class ThreadInbox<Message: Sendable>: Sendable {
    let event: WakeEvent
    private let messages = Mutex<[Message]>([])

    init() throws(HTTPServerError) {
        event = try WakeEvent()
    }

    func post(_ message: Message) {
        let wasEmpty = messages.withLock { messages in
            messages.append(message)
            return messages.count == 1
        }
        if wasEmpty { event.raise() }
    }

    /// Swaps the waiting messages for `emptied`, whose memory is used again.
    func take(into emptied: inout [Message]) {
        messages.withLock { messages in swap(&messages, &emptied) }
    }
}
