/// A histogram of latencies.
package struct LatencyHistogram: Hashable, Sendable {
    /// The upper bounds of the buckets, in milliseconds.
    package static let limits: [Double] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000]
    private static let attosecondLimits: [Int128] = limits.map { Int128($0 * 1e6) * 1_000_000_000 }
    private static let zeroCounts = [UInt64](repeating: 0, count: limits.count + 1)

    /// The number of samples in each bucket (not cumulative). Upper bounds are inclusive; the last bucket has none.
    package private(set) var counts = zeroCounts
    package private(set) var total = Duration.zero

    package init() {}

    package mutating func add(_ time: Duration) {
        let attoseconds = time.attoseconds
        counts[Self.attosecondLimits.firstIndex { attoseconds <= $0 } ?? Self.limits.count] += 1
        total += time
    }
}
