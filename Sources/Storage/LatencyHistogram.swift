/// A histogram of latencies.
package struct LatencyHistogram: Hashable, Sendable {
    /// The upper limits of the classes, in milliseconds.
    package static let limits: [Double] = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000]

    /// How many durations fell into each class: above the limit before, up to its own. The last class has no limit.
    package private(set) var counts = [UInt64](repeating: 0, count: limits.count + 1)
    package private(set) var total = Duration.zero

    package init() {}

    package mutating func add(_ time: Duration) {
        let milliseconds = time / .milliseconds(1)
        counts[Self.limits.firstIndex { milliseconds <= $0 } ?? Self.limits.count] += 1
        total += time
    }
}
