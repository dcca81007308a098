/// Collects a request's body. It performs no I/O, so that limits can be tested without sockets.
struct RequestIntake {
    /// What to do at the end of the body.
    enum EndAction: Equatable {
        case handle(body: [UInt8])
        case refuse(Refusal)
    }

    /// The next step after a chunk of the request body.
    enum ChunkAction: Equatable {
        case proceed
        /// The body is too large even to discard, so send the refusal while the client is still sending.
        case refuseNow(Refusal)
        /// The client was refused and continues to send: close the connection.
        case close
    }

    /// Set once the body is refused. The rest is read and discarded first, so that the client can read the refusal.
    private(set) var refusal: Refusal?
    private var hasRefused = false
    private(set) var body: [UInt8]
    private(set) var receivedBytes = 0
    private let bodyBytesMax: Int
    private let expectedBytes: Int
    private let keepsBody: Bool

    /// The number of excess bytes to discard before sending the refusal. The server discards as many again after
    /// sending it, in case the client reads the refusal late.
    static let discardedBytesMax = 16 * 1024 * 1024
    /// The maximum capacity to allocate up front for an announced length. Once the client has filled it, the buffer
    /// grows to that length in one step.
    static let reservedBytesMax = 256 * 1024

    init(announcedBytes: Int?, bodyBytesMax: Int, keepsBody: Bool = true, buffer: [UInt8] = []) {
        body = buffer
        self.keepsBody = keepsBody
        self.bodyBytesMax = bodyBytesMax
        expectedBytes = min(announcedBytes ?? 0, bodyBytesMax)
        if expectedBytes > 0 { body.reserveCapacity(min(expectedBytes, Self.reservedBytesMax)) }
    }

    /// Handles a chunk of the body.
    mutating func received(_ piece: some Collection<UInt8>) -> ChunkAction {
        receivedBytes += piece.count
        guard receivedBytes > bodyBytesMax else {
            guard refusal == nil else { return .proceed }
            guard keepsBody else {
                body += piece.prefix(Request.discardedBodyStartBytes - body.count)
                return .proceed
            }
            if receivedBytes > Self.reservedBytesMax { body.reserveCapacity(expectedBytes) }
            body.append(contentsOf: piece)
            return .proceed
        }
        discard(because: .bodyTooLarge(limit: bodyBytesMax))
        guard receivedBytes > bodyBytesMax + Self.discardedBytesMax, let refusal else { return .proceed }
        if !hasRefused {
            hasRefused = true
            return .refuseNow(refusal)
        }
        return receivedBytes > bodyBytesMax + 2 * Self.discardedBytesMax ? .close : .proceed
    }

    /// Discards the body, and refuses the request when it ends. Only the first refusal is kept.
    mutating func discard(because refusal: Refusal) {
        guard self.refusal == nil else { return }
        self.refusal = refusal
        body = []
    }

    consuming func ended() -> EndAction {
        if let refusal { .refuse(refusal) } else { .handle(body: body) }
    }
}
