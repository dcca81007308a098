import DequeModule
import TandemCoding

/// A sliding window that enforces a rate. Each *use*, such as a push request, counts until its own end.
///
/// For 3 uses a minute, the caller adds each use with an end one minute later, and allows another while `count(at:)` is
/// below 3. The window reads no clock. `Pusher` uses it, and leases have `RecentLeases` instead.
package struct RateWindow<Instant: Comparable & Sendable>: Sendable {
    /// The end of each use, in ascending order.
    private var ends: Deque<Instant> = []

    package init() {}

    /// The number of uses that have not ended.
    package func count(at now: Instant) -> Int {
        // A binary search for the first use that ends after `now`.
        let ended = partitionPoint(ends.count) { ends[$0] > now }
        return ends.count - ended
    }

    /// Adds a use that counts until `end`.
    package mutating func add(until end: Instant) {
        // Keep the order even if the clock was set back.
        let latestEnd = ends.last ?? end
        ends.append(max(end, latestEnd))
    }

    /// Removes the uses that have ended.
    package mutating func remove(through now: Instant) {
        while let oldest = ends.first, oldest <= now { ends.removeFirst() }
    }
}
