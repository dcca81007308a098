import Raft

/// The requests of one kind to one peer. A few may be under way, and of the others only the newest waits.
struct PeerLane {
    private var inFlight: [(number: UInt64, sent: Instant)] = []
    private var next: OutboundRPC?

    /// Whether a request may go now. If not, it waits, and replaces the one that waited; but a heartbeat never replaces
    /// a hand-over.
    ///
    /// - Parameter patience: after this time a request may be lost, so one more may go.
    mutating func maySend(_ message: OutboundRPC, now: Instant, inFlightMax: Int, patience: Duration?) -> Bool {
        let isLate = patience.map { patience in
            inFlight.count == inFlightMax && now.since(inFlight[inFlight.count - 1].sent) >= patience
        }
        guard inFlight.count < inFlightMax || isLate == true else {
            if case .timeoutNow = next?.request, case .heartbeat = message.request { return false }
            next = message
            return false
        }
        inFlight.append((message.number, now))
        return true
    }

    /// How long the request with this number has been under way; nil if it is not.
    func age(of number: UInt64, now: Instant) -> Duration? {
        inFlight.first { $0.number == number }.map { now.since($0.sent) }
    }

    /// Notes that the request with this number is over.
    ///
    /// - Returns: the request that waited. It is under way now.
    mutating func finish(_ number: UInt64, now: Instant, inFlightMax: Int) -> OutboundRPC? {
        guard let place = inFlight.firstIndex(where: { $0.number == number }) else { return nil }
        inFlight.remove(at: place)
        guard inFlight.count < inFlightMax, let next else { return nil }
        self.next = nil
        inFlight.append((next.number, now))
        return next
    }
}
