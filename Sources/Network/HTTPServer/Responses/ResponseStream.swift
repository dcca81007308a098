import Synchronization

/// The body of a streamed response, such as an event stream. Any thread may write, and the connection's loop sends.
package final class ResponseStream: Sendable {
    package struct Options: Sendable {
        /// Sent when the stream is idle, so that proxies keep the connection open and dead clients are detected.
        package var heartbeat: (every: Duration, bytes: [UInt8])?
        /// A client that falls behind by more than this many bytes is disconnected.
        package var bufferBytesMax: Int

        package init(heartbeat: (every: Duration, bytes: [UInt8])? = nil, bufferBytesMax: Int = 256 * 1024) {
            self.heartbeat = heartbeat
            self.bufferBytesMax = bufferBytesMax
        }
    }

    private struct Shared {
        var state: StreamState
        var onEnd: (@Sendable () -> Void)?
        var onDrained: (@Sendable () -> Void)?
    }

    let connectionID: ConnectionID
    let heartbeat: (every: Duration, bytes: [UInt8])?
    private let inbox: LoopInbox
    private let shared: Mutex<Shared>

    init(first: [UInt8], connectionID: ConnectionID, inbox: LoopInbox, options: Options) {
        self.connectionID = connectionID
        self.inbox = inbox
        heartbeat = options.heartbeat
        shared = Mutex(Shared(state: StreamState(first: first, bufferBytesMax: options.bufferBytesMax)))
    }

    /// Queues bytes to send, and holds `reservation` until they are sent. Returns false if the stream is finished, or
    /// the client has disconnected or was dropped for being too slow.
    @discardableResult
    package func write(_ bytes: [UInt8], holding reservation: MemoryReservation? = nil) -> Bool {
        let (action, isOpen) = shared.withLock { shared in
            let action = shared.state.write(bytes, holding: reservation)
            return (action, shared.state.phase == .open)
        }
        if action == .tell { inbox.post(.streamChanged(self)) }
        return isOpen
    }

    /// Ends the body once the buffered bytes are sent.
    package func finish() {
        if shared.withLock({ $0.state.finish() }) == .tell { inbox.post(.streamChanged(self)) }
    }

    /// Drops what is not sent yet and closes the connection, so that the client can tell that the body is incomplete.
    package func cut() {
        let onDrained = shared.withLock { shared in
            shared.state.cut()
            return shared.onDrained.take()
        }
        onDrained?()
        inbox.post(.streamChanged(self))
    }

    /// Calls `body` when the stream ends for any reason, or immediately if it has ended. Replaces any earlier callback.
    package func onEnd(_ body: @escaping @Sendable () -> Void) {
        let isOver = shared.withLock { shared in
            if shared.state.phase != .over { shared.onEnd = body }
            return shared.state.phase == .over
        }
        if isOver { body() }
    }

    package var bufferedBytes: Int { shared.withLock { $0.state.bufferedBytes } }

    /// Calls `body` when the buffer is empty, or immediately if it is empty now or the stream has ended. Replaces any
    /// earlier callback.
    package func whenDrained(_ body: @escaping @Sendable () -> Void) {
        let isDrained = shared.withLock { shared in
            let isDrained = shared.state.bufferedBytes == 0
            if !isDrained { shared.onDrained = body }
            return isDrained
        }
        if isDrained { body() }
    }

    // MARK: - For the loop's thread only

    var holdsMemory: Bool { shared.withLock { $0.state.holdsMemory } }

    var isCut: Bool { shared.withLock { $0.state.phase == .cut } }

    func next(atMost count: Int) -> StreamState.Supply {
        let (supply, onDrained) = shared.withLock { shared in
            let supply = shared.state.next(atMost: count)
            return (supply, shared.state.bufferedBytes == 0 ? shared.onDrained.take() : nil)
        }
        onDrained?()
        return supply
    }

    /// Returns false if the library was not waiting.
    func stopWaiting() -> Bool {
        shared.withLock { $0.state.stopWaiting() }
    }

    /// Called when the connection no longer uses the stream.
    func end() {
        let (onDrained, onEnd) = shared.withLock { shared in
            defer { shared.onEnd = nil }
            return (shared.onDrained.take(), shared.state.end() ? shared.onEnd : nil)
        }
        onDrained?()
        onEnd?()
    }
}
