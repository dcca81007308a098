import TandemRaft

/// Estimates the offset of one peer's clock from timed RPC exchanges.
///
/// An asymmetric delay looks like an offset. Fast exchanges limit that error, so the estimate is the median of the
/// fastest quarter.
struct OffsetEstimator {
    private struct Sample {
        var offset: Int64
        var roundTrip: Int64
        var at: Instant
    }

    private var samples: [Sample] = []
    private var estimated: Int64 = 0
    /// The shortest recent round trip in microseconds. Unlike the average, it does not grow with the nodes' load.
    private(set) var roundTrip: Int64 = 0

    private static let samplesMax = 32
    /// Exchanges older than this are ignored, because clocks drift and are set.
    private static let age = Duration.seconds(10)

    /// Adds an exchange that this node initiated or, if `mirrored`, that the peer initiated.
    mutating func add(_ exchange: ClockExchange, mirrored: Bool = false, now: Instant) {
        guard exchange.isPlausible else { return }
        if samples.count == Self.samplesMax { samples.removeFirst() }
        let offset = mirrored ? -exchange.offset : exchange.offset
        samples.append(Sample(offset: offset, roundTrip: exchange.roundTrip, at: now))
        samples.removeAll { now.since($0.at) > Self.age }
        let fast = samples.sorted { $0.roundTrip < $1.roundTrip }.prefix(max(1, samples.count / 4))
        estimated = fast.map(\.offset).sorted()[fast.count / 2]
        roundTrip = fast[0].roundTrip
    }

    /// The shortest recent round trip in microseconds. Nil at first, because the first exchanges include handshakes.
    func settledRoundTrip(now: Instant) -> Int64? {
        guard let first = samples.first, let last = samples.last, now.since(last.at) <= Self.age else { return nil }
        let isSettled = samples.count == Self.samplesMax || last.at.since(first.at) >= .seconds(1)
        return isSettled ? roundTrip : nil
    }

    /// The offset in microseconds; nil without a recent exchange.
    func estimate(now: Instant) -> Int64? {
        guard let last = samples.last, now.since(last.at) <= Self.age else { return nil }
        return estimated
    }
}
