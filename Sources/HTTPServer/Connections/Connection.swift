import Threads

/// The place of a connection in its loop, distinct from earlier connections in the same place.
struct ConnectionID: Equatable, Sendable {
    let slot: Int
    let generation: UInt32

    /// The key for epoll, which returns 64 bits.
    var key: UInt64 { UInt64(generation) << 32 | UInt64(UInt32(truncatingIfNeeded: slot)) }
}

/// One TCP connection. Only its loop's thread touches it.
final class Connection {
    enum Phase {
        /// Between requests. Can transition to: `awaitingHead`.
        case idle
        /// The request line has arrived. Can transition to: `awaitingMemory`, `receiving`, `replying`, `idle`.
        case awaitingHead
        /// The connection is suspended until there is memory for the body. Can transition to: `awaitingHead`.
        case awaitingMemory
        /// The body is arriving. Can transition to: `handling`, `replying`, `idle`.
        case receiving
        /// The handler is running. Can transition to: `parked`, `replying`.
        case handling
        /// The connection is suspended. Can transition to: `resuming`.
        case parked
        /// The connection was resumed, and the library has not called back yet. Can transition to: `replying`, `idle`.
        case resuming
        /// The reply is queued. Can transition to: `idle`.
        case replying
        /// A reply of unknown length is being sent. Can transition to: `streamWaiting`, `idle`.
        case streaming
        /// The connection is suspended until there is more to send. Can transition to: `streaming`.
        case streamWaiting
    }

    let id: ConnectionID
    let library: MHDConnection
    let socket: Socket
    let tag = ConnectionTag()
    unowned let loop: ConnectionLoop

    var transport = Transport.plain
    /// Set for TLS. `socket` is then one end of a socket pair.
    var tunnel: Tunnel?
    var permit: AddressLimiter.Permit?
    var phase = Phase.idle
    /// Whether a refusal was sent without the library. Nothing more is sent then, and no handler sees the request.
    var hasLastWords = false
    /// The request's target, unless it is refused.
    var target: RequestTarget?
    var targetRefusal: Refusal?
    var (headerBuffer, bodyBuffer) = (ReusedBuffer(), ReusedBuffer())
    var head: RequestHead?
    var admission: Admission?
    var intake: RequestIntake?
    /// Set while `handling`, `parked` or `resuming`.
    var exchange: Exchange?
    /// Set while `streaming` or `streamWaiting`, from the answer on.
    var stream: ResponseStream?
    /// Whether the connection ends after its first reply, because it has no place of its own.
    var isServedOnce = false
    /// Whether the current reply has told the client that the connection ends after it.
    var endsAfterReply = false
    /// When the loop acts because the phase lasts too long.
    var deadline: MonotonicInstant
    /// While `idle`: when the next request must have begun.
    var idleUntil: MonotonicInstant
    /// While `awaitingHead` or `receiving`: when the request must be complete.
    var receiveUntil: MonotonicInstant
    /// When the handler was called.
    var handledAt: MonotonicInstant
    /// Whether the watcher waits for the client's hang-up. It does so until the descriptor is closed.
    var isWatched = false
    /// The memory of the body that is being received or sent.
    var reservation: MemoryReservation?
    /// Whether the current request has already waited for memory.
    var hasAwaitedMemory = false
    /// While `replying`: the rest of a large body, which other connections may share.
    var unsent: ArraySlice<UInt8>?
    var progress: TransferProgress

    init(
        id: ConnectionID,
        library: MHDConnection,
        socket: Socket,
        loop: ConnectionLoop,
        deadline: MonotonicInstant
    ) {
        self.id = id
        self.library = library
        self.socket = socket
        self.loop = loop
        self.deadline = deadline
        idleUntil = deadline
        receiveUntil = deadline
        handledAt = deadline
        progress = TransferProgress(at: loop.now)
    }

    /// Ends the exchange, because its response is about to be sent.
    func endExchange(status: Int) { exchange.take()?.observer?.sending(status: status, after: .now - handledAt) }

    var awaitsHead: Bool {
        if case .awaitingHead = phase { return true }
        return false
    }

    var isReceiving: Bool {
        if case .receiving = phase { return true }
        return false
    }
}

/// Keeps the memory of a small array for a connection's next request. If a handler still has the array, it is left
/// alone and new memory is allocated.
struct ReusedBuffer {
    private static let bytesMax = 1024
    private var bytes: [UInt8]?

    mutating func keep(_ used: [UInt8]) { if used.capacity <= Self.bytesMax { bytes = used } }

    /// Returns an empty array.
    mutating func take() -> [UInt8] {
        guard var bytes = bytes.take() else { return [] }
        bytes.removeAll(keepingCapacity: true)
        return bytes
    }
}
