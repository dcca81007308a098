import DequeModule
import TandemRaft

/// Limits the keys that batches with a key for each message store through this node. All senders share one key table,
/// so a large import would otherwise evict the keys that others still need for their retries.
struct BatchKeyShare {
    /// A batch with at most this many new keys may exceed the share by half, so that an import does not stop an outbox.
    private static let smallBatchKeysMax: Int = 100

    private let share: Int
    private let window: Duration
    /// The keys of each second in which there were any, oldest first.
    private var periods: Deque<(end: Instant, count: Int)> = []
    private var total = 0

    init(limit: Int, window: Duration) {
        share = limit
        self.window = window
    }

    /// Nil if a batch with this many new keys may be stored now.
    mutating func refusal(of count: Int, now: Instant) -> NotAccepted? {
        let limit: Int = count > Self.smallBatchKeysMax ? share : share + share / 2
        while let oldest = periods.first, oldest.end + window <= now { total -= periods.removeFirst().count }
        guard total >= limit else { return nil }
        var rest = total
        let last = periods.first { period in
            rest -= period.count
            return rest < limit
        }
        return .tooManyKeys(limit: limit, retryAfter: ((last?.end ?? now) + window).since(now))
    }

    mutating func add(_ count: Int, now: Instant) {
        if periods.last?.end ?? .zero <= now { periods.append((end: now + .seconds(1), count: 0)) }
        periods[periods.count - 1].count += count
        total += count
    }
}
