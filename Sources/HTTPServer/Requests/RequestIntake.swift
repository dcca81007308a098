/// Receives a request's body. Pure, so that limits can be tested without sockets.
struct RequestIntake {
    enum Phase: Equatable {
        /// Can transition to: `discarding`.
        case receiving
        /// The body is too large. It is read and dropped, and then answered, so that the client can read the answer.
        /// Can transition to: nothing.
        case discarding(Refusal)
    }

    /// What to do at the end of the body.
    enum EndAction: Equatable {
        case handle(body: [UInt8])
        case refuse(Refusal)
    }

    /// The next step after a chunk of the request body.
    enum ChunkAction: Equatable {
        case proceed
        /// The body is too large even to drop: refuse it while the client still sends.
        case refuseNow(Refusal)
        /// The client was refused and continues to send: close the connection.
        case close
    }

    private(set) var phase = Phase.receiving
    private var hasRefused = false
    private(set) var body: [UInt8]
    private(set) var receivedBytes = 0
    private let bodyBytesMax: Int
    private let keepsBody: Bool

    /// How many bytes are read beyond the limit so that the client can read the answer, and once more after that
    /// answer, for a client that reads late.
    static let discardedBytesMax = 16 * 1024 * 1024
    /// How much memory is reserved at once for an announced length. Longer bodies grow.
    static let reservedBytesMax = 256 * 1024

    init(announcedBytes: Int?, bodyBytesMax: Int, keepsBody: Bool = true, buffer: [UInt8] = []) {
        body = buffer
        self.keepsBody = keepsBody
        self.bodyBytesMax = bodyBytesMax
        if let announcedBytes { body.reserveCapacity(min(announcedBytes, Self.reservedBytesMax, bodyBytesMax)) }
    }

    /// The answer, if the body is being discarded.
    var refusal: Refusal? {
        if case .discarding(let refusal) = phase { refusal } else { nil }
    }

    /// Takes a piece of the body.
    mutating func received(_ piece: some Collection<UInt8>) -> ChunkAction {
        receivedBytes += piece.count
        guard receivedBytes > bodyBytesMax else {
            if keepsBody, phase == .receiving { body.append(contentsOf: piece) }
            return .proceed
        }
        discard(because: .bodyTooLarge(limit: bodyBytesMax))
        guard receivedBytes > bodyBytesMax + Self.discardedBytesMax, case .discarding(let refusal) = phase else {
            return .proceed
        }
        if !hasRefused {
            hasRefused = true
            return .refuseNow(refusal)
        }
        return receivedBytes > bodyBytesMax + 2 * Self.discardedBytesMax ? .close : .proceed
    }

    /// From now on drops everything, and answers `refusal` at the end. The first refusal counts.
    mutating func discard(because refusal: Refusal) {
        guard phase == .receiving else { return }
        phase = .discarding(refusal)
        body = []
    }

    consuming func ended() -> EndAction {
        switch phase {
        case .receiving: .handle(body: body)
        case .discarding(let refusal): .refuse(refusal)
        }
    }
}
