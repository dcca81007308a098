import TandemThreads

// Applies the memory budget to connections: requests wait for memory, and stalled clients lose theirs.
extension ConnectionLoop {
    /// The memory that is allowed for a connection covers a body of this size, with its copies.
    private static let uncountedBytesMax = 1024

    /// What a request body of this size counts against, if anything.
    private func account(forBody bytes: Int) -> (budget: MemoryBudget, use: MemoryBudget.Use)? {
        if bytes > MemoryBudget.exemptBytesMax { return (environment.memory, .requests) }
        guard bytes > Self.uncountedBytesMax, environment.kind != .peers else { return nil }
        return environment.configuration.smallBodyMemory.map { ($0, .smallBodies) }
    }

    /// Returns false if the memory for a request body of this size is not available now.
    func reserveBody(_ bytes: Int, for connection: Connection) -> Bool {
        guard let (budget, use) = account(forBody: bytes) else { return true }
        let cost = bytes * environment.configuration.bodyCopies
        if let reservation = connection.reservation { return reservation.grow(to: cost) }
        connection.reservation = budget.reserve(cost, for: use, share: connection.memoryShare)
        connection.progress = TransferProgress(at: .now)
        return connection.reservation != nil
    }

    /// Suspends a request before its body is read, so that TCP slows the client down. After the resumption, the library
    /// presents the request's head again.
    func awaitMemory(forBody bytes: Int, on connection: Connection) {
        guard let (budget, use) = account(forBody: bytes) else { preconditionFailure("the body needs no memory") }
        let configuration = environment.configuration
        connection.phase = .awaitingMemory
        connection.hasAwaitedMemory = true
        suspend(connection)
        let cost = bytes * configuration.bodyCopies
        budget.reserve(cost, for: use, share: connection.memoryShare, within: configuration.memoryWait) {
            [inbox = environment.inbox, id = connection.id] in inbox.post(.memoryWaitEnded(id, $0))
        }
    }

    func endMemoryWait(of connection: Connection, with reservation: MemoryReservation?) {
        guard case .awaitingMemory = connection.phase else { return }
        connection.reservation = reservation
        connection.progress = TransferProgress(at: .now)
        connection.phase = .awaitingHead
        proceed(connection)
        receive(on: connection, until: now + receiveTimeout)
    }

    /// Frees the memory of clients that neither send their request nor read their response.
    func disconnectStalledClients() {
        let limit = now - environment.configuration.stallTimeout
        for connection in slots.all where connection.progress.lastAdvance <= limit {
            guard connection.reservation != nil || connection.stream?.holdsMemory == true else { continue }
            // Skip a client whose socket is ready, because in that case this loop causes the delay, not the client.
            switch connection.phase {
            case .receiving where !connection.hasUnreadBytes: connection.intake?.discard(because: .overloaded)
            case .replying where !connection.isWritable: close(connection)
            case .streaming where !connection.isWritable: connection.stream?.cut()
            default: continue
            }
            (connection.reservation, connection.unsent) = (nil, nil)
            environment.serverCounters.stalledClients.add(1)
        }
    }
}

/// Tracks when a client last made progress on a body. A trickle of bytes does not count as progress.
struct TransferProgress {
    private static let stepBytes = 16 << 10

    private(set) var lastAdvance: MonotonicInstant
    private var bytesSince = 0

    init(at now: MonotonicInstant) { lastAdvance = now }

    mutating func add(_ bytes: Int) {
        bytesSince += bytes
        if bytesSince >= Self.stepBytes { self = TransferProgress(at: .now) }
    }
}
