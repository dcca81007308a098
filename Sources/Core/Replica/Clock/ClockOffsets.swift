package import TandemRaft

/// How far the clocks of the other members are ahead of this node's.
///
/// The primary exchanges heartbeats with each other member, so both sides measure their offset directly. Offsets
/// between backups are derived from those that the primary reports.
package struct ClockOffsets {
    private var measured: [NodeID: OffsetEstimator] = [:]
    /// Exchanges that this node initiated and has not yet reported to the peer.
    private var untold: [NodeID: ClockExchange] = [:]
    /// The offsets from this node's clock that follow from the primary's last report.
    private var derived: (offsets: [NodeID: Int64], at: Instant)?

    /// Offsets expire after this time, like the samples of `OffsetEstimator`.
    private static let age = Duration.seconds(10)

    /// Adds an exchange that this node initiated.
    mutating func record(_ exchange: ClockExchange, with peer: NodeID, now: Instant) {
        measured[peer, default: OffsetEstimator()].add(exchange, now: now)
        untold[peer] = exchange
    }

    /// Records the clock metadata of a peer's request.
    mutating func record(_ note: PeerClock.RequestMetadata, from peer: NodeID, now: Instant) {
        guard let exchange = note.exchange, exchange.isPlausible else { return }
        measured[peer, default: OffsetEstimator()].add(exchange, mirrored: true, now: now)
        guard let offsets = note.offsets, let estimate = measuredOffset(of: peer, now: now) else { return }
        // The report is relative to the peer's clock as of this exchange. If that clock was set, the estimate still
        // describes the old one, and would shift every reported clock by the same error.
        let base = -exchange.nearestPossibleOffset(to: -estimate)
        let plausible = offsets.filter { $0.value.magnitude < 1 << 53 }
        derived = (Dictionary(uniqueKeysWithValues: plausible.map { (NodeID($0.key), base + $0.value) }), now)
    }

    /// The clock metadata for the next request to `peer`. Each exchange is reported once.
    ///
    /// - Parameter others: the members whose offsets to include; empty unless this node is the primary.
    mutating func takeNote(for peer: NodeID, others: [NodeID], now: Instant) -> PeerClock.RequestMetadata {
        var note = PeerClock.RequestMetadata(exchange: untold.removeValue(forKey: peer))
        let offsets = others.filter { $0 != peer }.compactMap { id in
            measuredOffset(of: id, now: now).map { (id.rawValue, $0) }
        }
        if !offsets.isEmpty { note.offsets = Dictionary(uniqueKeysWithValues: offsets) }
        return note
    }

    /// The round-trip time to show to operators, in microseconds; nil without enough recent exchanges with `peer`.
    package func settledRoundTrip(to peer: NodeID, now: Instant) -> Int64? {
        measured[peer]?.settledRoundTrip(now: now)
    }

    /// The offset in microseconds; nil if nothing recent is known.
    package func offset(of peer: NodeID, now: Instant) -> Int64? {
        if let own = measuredOffset(of: peer, now: now) { return own }
        guard let derived, now.since(derived.at) <= Self.age else { return nil }
        return derived.offsets[peer]
    }

    /// The network's round-trip time; zero if it was never measured.
    func roundTrip(to peer: NodeID) -> Duration { .microseconds(measured[peer]?.roundTrip ?? 0) }

    /// Like `offset(of:now:)`, but only from exchanges with `peer`, so that it depends on no third clock.
    func measuredOffset(of peer: NodeID, now: Instant) -> Int64? { measured[peer]?.estimate(now: now) }
}
