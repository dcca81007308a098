/// Decides when the leader may send a peer another append while earlier ones are in flight.
///
/// Each append costs both nodes a request and the peer a sync. A nearby peer therefore gets one at a time, and the
/// entries that arrive meanwhile share the next one. A distant peer gets several, so that a write does not wait for
/// the round trip of the previous append. The window affects only speed, never safety.
struct AppendWindow {
    /// The network's round-trip time to the peer. Zero if it is unknown, or if the peer can't take pipelined appends.
    var roundTrip = Duration.zero
    /// No further append is sent while this many bytes are in flight.
    private var bytesMax = Self.bytesMin

    private static let bytesMin = 64 << 10

    /// The maximum number of appends in flight.
    func size(_ settings: RaftSettings) -> Int {
        guard settings.appendSpacing > .zero else { return settings.appendsInFlightMax }
        let fitting = Int(roundTrip.wholeNanoseconds / settings.appendSpacing.wholeNanoseconds)
        return min(max(fitting, 1), settings.appendsInFlightMax)
    }

    /// The earliest time for the append that follows `flights`; nil if it must wait for a reply.
    func opening(after flights: [Progress.InFlightAppend], _ settings: RaftSettings) -> Instant? {
        guard let newest = flights.last else { return .zero }
        let size = size(settings)
        guard flights.count < size, flights.bytes < bytesMax else { return nil }
        // Pace the second half. Otherwise a steady load would fill the window at once, and then wait for a reply.
        return 2 * flights.count < size ? .zero : newest.sent + roundTrip / size
    }

    /// Limits the bytes in flight to what the peer takes in a round trip and a heartbeat interval. Concurrent appends
    /// share the link, so more bytes would only delay the oldest append, and the heartbeats.
    mutating func acknowledged(_ append: Progress.InFlightAppend, _ settings: RaftSettings, now: Instant) {
        let elapsed = max(now.since(append.sent), roundTrip, .milliseconds(1))
        let allowed = roundTrip + settings.heartbeatInterval
        let growth = min(2, Double(allowed.wholeNanoseconds) / Double(elapsed.wholeNanoseconds))
        bytesMax = max(Self.bytesMin, Int(Double(append.bytesAhead + append.bytes) * growth))
    }
}

extension [Progress.InFlightAppend] {
    var bytes: Int { reduce(0) { $0 + $1.bytes } }
}
