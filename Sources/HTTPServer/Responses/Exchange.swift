import Synchronization
import Threads

/// Receives the outcome of a request, on its connection's thread.
package protocol ResponseObserver: AnyObject, Sendable {
    /// - Parameter time: since the request was completely received.
    func sending(status: Int, after time: Duration)
}

/// One request and its answer. Of several answers, deadlines and hang-ups the first counts, and the others are dropped.
package final class Exchange: Sendable {
    /// The response to an exchange: complete or streamed.
    enum Reply: Sendable {
        indirect case response(Response)
        case rendered(@Sendable () -> Response)
        indirect case streamed(Response, ResponseStream)
    }

    /// What a passed deadline means for the loop.
    enum Expiry {
        /// The exchange was answered or given up before.
        case settled
        case later(MonotonicInstant)
        /// The exchange has its answer now: resume the connection.
        case answered
    }

    private struct Shared {
        var state = ExchangeState<Reply>()
        var deadline: MonotonicInstant
        var onDeadline: (@Sendable () -> Response)?
        var onHangUp: (@Sendable () -> Void)?
        var observer: (any ResponseObserver)?
        var isAbandoned = false

        /// Takes out what the exchange holds for its owner, to be released outside the lock.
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

    /// Answers, from any thread, at any time. A second answer is dropped.
    package func respond(_ response: Response) { answer(.response(response)) }

    /// Answers with what `render` makes on the connection's loop thread, so it must not block.
    package func respond(with render: @escaping @Sendable () -> Response) { answer(.rendered(render)) }

    /// Answers with a body of unknown length: first `head` with its body, then whatever is written to the stream, until
    /// it is finished. If the exchange was already answered, the returned stream has ended.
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

    /// Sets this exchange's own deadline, from now. If it passes without an answer, `otherwise` is rendered on the
    /// loop's thread and sent.
    package func park(until duration: Duration, otherwise: @escaping @Sendable () -> Response) {
        let deadline = MonotonicInstant.now + duration
        let (wasParked, replaced) = shared.withLock { shared -> (Bool, (@Sendable () -> Response)?) in
            // After the answer, nobody would ever drop the closure, and it may hold this exchange.
            guard shared.state.isOpen else { return (false, nil) }
            let replaced = shared.onDeadline
            shared.deadline = deadline
            shared.onDeadline = otherwise
            return (shared.state.isParked, replaced)
        }
        _ = consume replaced
        if wasParked { inbox.post(.deadlineMoved(self)) }
    }

    /// Calls `body` if the client goes away before there is an answer; at once if it already has, or was answered. Only
    /// the latest body is kept.
    package func onHangUp(_ body: @escaping @Sendable () -> Void) {
        let isOver = shared.withLock { shared in
            let isOver = shared.isAbandoned || !shared.state.isOpen
            if !isOver { shared.onHangUp = body }
            return isOver
        }
        if isOver { body() }
    }

    package func observe(with observer: any ResponseObserver) { shared.withLock { $0.observer = observer } }

    /// Names the TCP connection. When the connection ends, the server calls `connectionClosed(tag)`; at once if it
    /// already has.
    package func tagConnection(_ tag: String) {
        if !self.tag.set(tag) { connectionClosed(tag) }
    }

    /// Returns false if the answer came too late.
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

    /// If the deadline has passed, answers with `park`'s reply or with `fallback`.
    func expire(at now: MonotonicInstant, fallback: @escaping @Sendable () -> Response) -> Expiry {
        let (expiry, unused): (Expiry, Callbacks) = shared.withLock { shared in
            guard shared.state.isParked else { return (.settled, Callbacks()) }
            guard shared.deadline <= now else { return (.later(shared.deadline), Callbacks()) }
            _ = shared.state.answer(.rendered(shared.onDeadline ?? fallback))
            // The client may go away before it gets this: then the handler must still be told.
            defer { shared.onDeadline = nil }
            return (.answered, Callbacks(onDeadline: shared.onDeadline))
        }
        _ = consume unused
        return expiry
    }

    /// Answers as at the deadline, because the server stops; what the handler has begun may still be done. Returns true
    /// if the connection must be resumed.
    func conclude(fallback: @escaping @Sendable () -> Response) -> Bool {
        let (action, unused) = shared.withLock { shared in
            let action = shared.state.answer(.rendered(shared.onDeadline ?? fallback))
            return (action, action == .drop ? Callbacks() : shared.takeCallbacks())
        }
        _ = consume unused
        return action == .resume
    }

    /// Notes that the client went away. Returns true if it was still waiting for an answer; the owner has been told.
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
