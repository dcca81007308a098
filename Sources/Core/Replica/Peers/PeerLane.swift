import TandemRaft

/// The requests of one kind to one peer. Only consecutive appends are in flight together. Any other request waits until
/// the lane is empty, so that a retry never competes with its original for a slow link.
struct PeerLane {
    private var inFlight: [(number: UInt64, sent: Instant)] = []
    /// The last entry of the request that was sent last, if it had entries.
    private var lastSent: EntryID?
    /// The newest request that could not be sent, or the newest run of consecutive appends.
    private var queued: [OutboundRPC] = []

    /// Whether a request may be sent now. If not, it continues or replaces the queued requests, except that a heartbeat
    /// never replaces or overtakes a TimeoutNow. On a slow link, overlapping heartbeats would keep it waiting forever.
    ///
    /// - Parameter timeout: after this time, a request is presumed lost and one more may be sent.
    mutating func maySend(_ message: OutboundRPC, now: Instant, inFlightMax: Int, timeout: Duration?) -> Bool {
        if case .timeoutNow = queued.last?.request, case .heartbeat = message.request { return false }
        let isLate = timeout.map { timeout in
            inFlight.count == inFlightMax && now.since(inFlight[inFlight.count - 1].sent) >= timeout
        }
        let isNext = queued.isEmpty && hasRoom(for: message, inFlightMax)
        guard isNext || isLate == true else {
            let continuesQueue = queued.count < inFlightMax && message.follows(queued.last?.lastEntry)
            if !continuesQueue { queued.removeAll() }
            queued.append(message)
            return false
        }
        recordSent(message, now: now)
        return true
    }

    /// How long the request with this number has been in flight; nil if it is not.
    func age(of number: UInt64, now: Instant) -> Duration? {
        inFlight.first { $0.number == number }.map { now.since($0.sent) }
    }

    /// Records that the request with this number has finished.
    ///
    /// - Returns: the queued requests that the caller must now send.
    mutating func finish(_ number: UInt64, now: Instant, inFlightMax: Int) -> [OutboundRPC] {
        inFlight.removeAll { $0.number == number }
        var released: [OutboundRPC] = []
        while let next = queued.first, hasRoom(for: next, inFlightMax) {
            recordSent(next, now: now)
            released.append(queued.removeFirst())
        }
        return released
    }

    private func hasRoom(for message: OutboundRPC, _ inFlightMax: Int) -> Bool {
        inFlight.isEmpty || inFlight.count < inFlightMax && message.follows(lastSent)
    }

    private mutating func recordSent(_ message: OutboundRPC, now: Instant) {
        inFlight.append((message.number, now))
        lastSent = message.lastEntry
    }
}

extension OutboundRPC {
    fileprivate var lastEntry: EntryID? {
        if case .appendEntries(let append) = request { append.entries.last?.id } else { nil }
    }

    fileprivate func follows(_ entry: EntryID?) -> Bool {
        if case .appendEntries(let append) = request { append.previous == entry } else { false }
    }
}
