import TandemThreads

/// A connection's slot in its loop. The generation distinguishes it from earlier connections in the same slot.
struct ConnectionID: Equatable, Sendable {
    let slot: Int
    let generation: UInt32

    /// The ID packed into a 64-bit epoll key.
    var key: UInt64 { UInt64(generation) << 32 | UInt64(UInt32(truncatingIfNeeded: slot)) }
}

/// One TCP connection. Only its loop's thread may access it.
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
        /// The response is queued. Can transition to: `idle`.
        case replying
        /// A response of unknown length is being sent. Can transition to: `streamWaiting`, `idle`.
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
    var address = IPAddress(bits: 0)
    /// Set for TLS. `socket` is then one end of a socket pair.
    var tunnel: Tunnel?
    var permit: AddressLimiter.Permit?
    var phase = Phase.idle
    /// Whether a refusal was written directly to the socket. If so, nothing more is sent and no handler is called.
    var hasSentRefusal = false
    /// Whether the loop has closed the connection, and waits for the library to notice.
    var isClosing: Bool = false
    /// The request target, or nil if it was refused.
    var target: RequestTarget?
    var targetRefusal: Refusal?
    var (headerBuffer, bodyBuffer) = (ReusedBuffer(), ReusedBuffer())
    var head: RequestHead?
    /// Whether `head` announces a chunked body.
    var hasChunkedBody: Bool = false
    var admission: Admission?
    var intake: RequestIntake?
    /// Set while `handling`, `parked` or `resuming`.
    var exchange: Exchange?
    /// Set while `streaming` or `streamWaiting`.
    var stream: ResponseStream?
    /// Whether the connection closes after its first response, because it borrows a slot reserved for peers.
    var isServedOnce = false
    /// Whether the current response has `Connection: close`.
    var endsAfterReply = false
    /// When the loop next checks the current phase for a timeout.
    var deadline: MonotonicInstant
    /// While `idle`: the deadline for the start of the next request.
    var idleUntil: MonotonicInstant
    /// While `awaitingHead` or `receiving`: the deadline for receiving the complete request.
    var receiveUntil: MonotonicInstant
    /// When the handler was called.
    var handledAt: MonotonicInstant
    /// Whether the socket is watched for a client disconnect. The watch lasts until the descriptor is closed.
    var isWatched = false
    /// The memory reserved for the body that is being received or sent.
    var reservation: MemoryReservation?
    /// Whether the current request has already waited for memory.
    var hasAwaitedMemory = false
    /// While `replying`: the unsent part of a large body, whose storage other connections may share.
    var unsent: ArraySlice<UInt8>?
    /// While `replying`: the response's `DeliveryReceipt`. Nil if the client had already closed the connection.
    var receipt: DeliveryReceipt?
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

    var awaitsHead: Bool { phase == .awaitingHead }

    var isReceiving: Bool { phase == .receiving }
}

/// Retains a small array's storage for the connection's next request. If a handler still references the array,
/// copy-on-write allocates new storage.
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
