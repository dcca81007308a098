import Synchronization
package import TandemCoding
import TandemRaft

/// Tracks the latency of syncs.
package final class SyncLatencies: Sendable {
    private struct Ring {
        var samples: [Duration] = []
        var next = 0
        var counts = LatencyHistogram()
    }

    private static let samplesMax = 1024
    private let ring = Mutex(Ring())
    private let now: @Sendable () -> Instant

    init(now: @escaping @Sendable () -> Instant) { self.now = now }

    /// Syncs the file and measures the time.
    func sync(_ file: any DiskFile) throws(StorageError) {
        let start = now()
        try file.sync()
        let duration = now().since(start)
        ring.withLock { ring in
            ring.counts.add(duration)
            if ring.samples.count < Self.samplesMax {
                ring.samples.append(duration)
            } else {
                ring.samples[ring.next] = duration
                ring.next = (ring.next + 1) % Self.samplesMax
            }
        }
    }

    /// A histogram of all syncs since startup.
    package var counts: LatencyHistogram { ring.withLock { $0.counts } }

    /// A latency quantile of the last 1024 syncs, or nil before the first sync.
    ///
    /// - Parameter share: above 0 and up to 1, such as 0.99.
    package func quantile(_ share: Double) -> Duration? {
        precondition(share > 0 && share <= 1, "invalid quantile \(share)")
        let sorted = ring.withLock { $0.samples }.sorted()
        guard !sorted.isEmpty else { return nil }
        return sorted[max(0, Int((Double(sorted.count) * share).rounded(.up)) - 1)]
    }
}
