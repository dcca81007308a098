/// The four NTP timestamps of one request and its reply (RFC 5905 §8), in microseconds since 1970.
package struct ClockExchange: Hashable, Sendable {
    /// When the request was sent, by the requester's wall clock.
    package var sent: Int64
    /// When the request arrived, by the responder's wall clock.
    package var received: Int64
    /// When the reply was sent, by the responder's wall clock.
    package var answered: Int64
    /// When the reply arrived, by the requester's wall clock.
    package var returned: Int64

    package init(sent: Int64, received: Int64, answered: Int64, returned: Int64) {
        self.sent = sent
        self.received = received
        self.answered = answered
        self.returned = returned
    }

    /// How far the responder's clock is ahead of the requester's, assuming symmetric network delay.
    var offset: Int64 { ((received - sent) + (answered - returned)) / 2 }

    /// The network round-trip time. The error of `offset` is at most half of it.
    var roundTrip: Int64 { (returned - sent) - (answered - received) }

    /// The offset nearest to `estimate` that some split of the round trip into two delays would explain.
    func nearestPossibleOffset(to estimate: Int64) -> Int64 { min(max(estimate, answered - returned), received - sent) }

    /// False if a clock was set during the exchange, or if a timestamp is out of range.
    var isPlausible: Bool {
        let times = 0..<Int64(1) << 53
        return [sent, received, answered, returned].allSatisfy(times.contains) && answered >= received && roundTrip >= 0
    }
}
