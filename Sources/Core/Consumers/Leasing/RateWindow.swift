import DequeModule
package import Messaging
import TandemCoding

/// A sliding window that enforces a rate. Each *use*, such as a lease or a push request, counts until its own end.
///
/// For 3 uses a minute, the caller adds each use with an end one minute later, and allows another while `count(at:)` is
/// below 3. A use may name the group of its job, for a rate that applies to each group. The window reads no clock.
package struct RateWindow<Instant: Comparable & Sendable>: Sendable {
    /// In the order of their ends.
    private var uses: Deque<(end: Instant, group: ExactText?)> = []
    /// How many of `uses` each group has.
    private var countByGroup: [ExactText: Int] = [:]

    package init() {}

    /// Includes the uses that have ended, but are not removed yet.
    var count: Int { uses.count }
    /// The time with which the oldest use was added.
    var oldestTime: Instant? { uses.first?.end }

    /// Includes the uses that have ended, but are not removed yet.
    func count(of group: ExactText) -> Int { countByGroup[group] ?? 0 }

    /// The number of uses that have not ended.
    package func count(at now: Instant) -> Int {
        let ended = partitionPoint(uses.count) { uses[$0].end > now }
        return uses.count - ended
    }

    /// Adds a use that counts until `end`.
    package mutating func add(until end: Instant, group: ExactText? = nil) {
        // Keep the order even if the clock was set back.
        let latestEnd = uses.last?.end ?? end
        uses.append((max(end, latestEnd), group))
        if let group { countByGroup[group, default: 0] += 1 }
    }

    /// Removes the uses that have ended.
    package mutating func remove(through now: Instant) {
        while let oldestTime, oldestTime <= now { _ = removeOldest() }
    }

    /// Removes the oldest use, which must exist. Returns its group; nil if it has none.
    mutating func removeOldest() -> ExactText? {
        guard let group = uses.removeFirst().group else { return nil }
        let remaining = count(of: group) - 1
        countByGroup[group] = remaining > 0 ? remaining : nil
        return group
    }
}
