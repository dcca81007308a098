import Synchronization
import TandemThreads

/// Receives the outcome of a request, on its connection's thread.
package protocol ResponseObserver: AnyObject, Sendable {
    /// - Parameter time: the time since the request was fully received.
    func sending(status: Int, after time: Duration)
}

/// A request and its response. The handler, the deadline and a disconnect race to complete it, and the first one wins.
package final class Exchange: Sendable {
    /// The response to an exchange: complete or streamed.
    enum Reply: Sendable {
        indirect case response(Response)
        case rendered(@Sendable () -> Response)
        indirect case streamed(Response, ResponseStream)
    }

    /// The result of checking an exchange's deadline.
    enum Expiry {
        /// The exchange was already completed or abandoned.
        case settled
        case later(MonotonicInstant)
        /// The exchange timed out and now has a response, so the loop must resume the connection.
        case answered
    }

    private struct Shared {
        var state = ExchangeState<Reply>()
        var deadline: MonotonicInstant
        var onDeadline: (@Sendable () -> Response)?
        var onHangUp: (@Sendable () -> Void)?
        var observer: (any ResponseObserver)?
        var isAbandoned = false

        /// Removes the application's callbacks, so that the caller can release them outside the lock.
        mutating func takeCallbacks() -> Callbacks {
            defer { (onDeadline, onHangUp) = (nil, nil) }
            return Callbacks(onDeadline: onDeadline, onHangUp: onHangUp)
        }
    }

    private struct Callbacks {
        var onDeadline: (@Sendable () -> Response)?
        var onHangUp: (@Sendable () -> Void)?
    }

    package let request: Request
    let connectionID: ConnectionID
    private let inbox: LoopInbox
    private let tag: ConnectionTag
    private let connectionClosed: @Sendable (String) -> Void
    private let shared: Mutex<Shared>

    init(
        request: Request,
        connectionID: ConnectionID,
        tag: ConnectionTag,
        deadline: MonotonicInstant,
        inbox: LoopInbox,
        connectionClosed: @escaping @Sendable (String) -> Void
    ) {
        self.request = request
        self.connectionID = connectionID
        self.tag = tag
        self.inbox = inbox
        self.connectionClosed = connectionClosed
        shared = Mutex(Shared(deadline: deadline))
    }

    /// Sends a response. It may be called from any thread at any time, and only the first response is used.
    package func respond(_ response: Response) { answer(.response(response)) }

    /// Sends the response that `render` returns. `render` runs on the connection's loop thread and must not block.
    package func respond(with render: @escaping @Sendable () -> Response) { answer(.rendered(render)) }

    /// Sends a response of unknown length: `head` and its body, followed by everything written to the stream until it
    /// is finished. If the exchange is already complete, the returned stream has ended.
    package func respondStreaming(_ head: Response, options: ResponseStream.Options = .init()) -> ResponseStream {
        let stream = ResponseStream(
            first: head.body,
            connectionID: connectionID,
            inbox: inbox,
            options: options
        )
        if !answer(.streamed(head, stream)) { stream.end() }
        return stream
    }

    /// Sets the exchange's deadline, relative to now. If it passes without a response, `otherwise` is rendered on the
    /// loop's thread and sent.
    package func park(until duration: Duration, otherwise: @escaping @Sendable () -> Response) {
        let deadline = MonotonicInstant.now + duration
        let (wasParked, replaced) = shared.withLock { shared -> (Bool, (@Sendable () -> Response)?) in
            // Don't store the closure in a completed exchange. The closure may retain the exchange, and would leak.
            guard shared.state.isOpen else { return (false, nil) }
            let replaced = shared.onDeadline
            shared.deadline = deadline
            shared.onDeadline = otherwise
            return (shared.state.isParked, replaced)
        }
        _ = consume replaced
        if wasParked { inbox.post(.deadlineMoved(self)) }
    }

    /// Calls `body` if the client disconnects before there is a response. Calls it immediately if the exchange is
    /// already complete or abandoned. Replaces any earlier callback.
    package func onHangUp(_ body: @escaping @Sendable () -> Void) {
        let isOver = shared.withLock { shared in
            let isOver = shared.isAbandoned || !shared.state.isOpen
            if !isOver { shared.onHangUp = body }
            return isOver
        }
        if isOver { body() }
    }

    package func observe(with observer: any ResponseObserver) { shared.withLock { $0.observer = observer } }

    /// Tags the TCP connection. The server calls `connectionClosed(tag)` when the connection closes, or immediately if
    /// it is already closed.
    package func tagConnection(_ tag: String) {
        if !self.tag.set(tag) { connectionClosed(tag) }
    }

    /// Returns false if the exchange was already complete.
    @discardableResult
    private func answer(_ answer: Reply) -> Bool {
        let (action, unused) = shared.withLock { shared in
            let action = shared.state.answer(answer)
            return (action, action == .drop ? Callbacks() : shared.takeCallbacks())
        }
        _ = consume unused
        if action == .resume { inbox.post(.answered(self)) }
        return action != .drop
    }

    // MARK: - For the loop's thread only

    /// When the loop must check this exchange, if it is still parked then.
    var deadline: MonotonicInstant { shared.withLock { $0.deadline } }

    var observer: (any ResponseObserver)? { shared.withLock { $0.observer } }

    func handlerReturned() -> ExchangeState<Reply>.HandlerAction {
        shared.withLock { $0.state.handlerReturned() }
    }

    func takeResponse() -> Reply? {
        let (answer, unused) = shared.withLock { ($0.state.takeResponse(), $0.takeCallbacks()) }
        _ = consume unused
        return answer
    }

    /// If the deadline has passed, responds with the closure given to `park`, or else with `fallback`.
    func expire(at now: MonotonicInstant, fallback: @escaping @Sendable () -> Response) -> Expiry {
        let (expiry, unused): (Expiry, Callbacks) = shared.withLock { shared in
            guard shared.state.isParked else { return (.settled, Callbacks()) }
            guard shared.deadline <= now else { return (.later(shared.deadline), Callbacks()) }
            _ = shared.state.answer(.rendered(shared.onDeadline ?? fallback))
            // Keep `onHangUp`, to notify the handler if the client disconnects before the timeout response is sent.
            defer { shared.onDeadline = nil }
            return (.answered, Callbacks(onDeadline: shared.onDeadline))
        }
        _ = consume unused
        return expiry
    }

    /// Completes the exchange as if it had timed out. The handler's work may still take effect. Returns true if the
    /// connection must be resumed.
    func conclude(fallback: @escaping @Sendable () -> Response) -> Bool {
        let (action, unused) = shared.withLock { shared in
            let action = shared.state.answer(.rendered(shared.onDeadline ?? fallback))
            return (action, action == .drop ? Callbacks() : shared.takeCallbacks())
        }
        _ = consume unused
        return action == .resume
    }

    /// Records that the client disconnected and calls `onHangUp`. Returns true if there was no response yet.
    func peerIsGone() -> Bool {
        let (wasOwed, unsent, callbacks) = shared.withLock { shared in
            let (wasOwed, unsent) = shared.state.peerIsGone()
            if wasOwed { shared.isAbandoned = true }
            return (wasOwed, unsent, shared.takeCallbacks())
        }
        callbacks.onHangUp?()
        if case .streamed(_, let stream) = unsent { stream.end() }
        return wasOwed
    }
}
