import DequeModule
package import Messaging
import TandemCoding

/// The recent leases or requests that count towards a rate, each until its own end. It reads no clock.
package struct RateWindow<Instant: Comparable & Sendable>: Sendable {
    /// In the order of their ends.
    private var uses: Deque<(end: Instant, group: ExactText?)> = []
    private var countByGroup: [ExactText: Int] = [:]

    package init() {}

    /// Includes the uses that have ended, but are not removed yet.
    var count: Int { uses.count }
    var first: Instant? { uses.first?.end }

    /// Includes the uses that have ended, but are not removed yet.
    func count(of group: ExactText) -> Int { countByGroup[group] ?? 0 }

    package func count(at now: Instant) -> Int { uses.count - partitionPoint(uses.count) { uses[$0].end > now } }

    package mutating func add(until end: Instant, group: ExactText? = nil) {
        uses.append((max(end, uses.last?.end ?? end), group))
        if let group { countByGroup[group, default: 0] += 1 }
    }

    package mutating func remove(through now: Instant) { while let first, first <= now { _ = removeFirst() } }

    /// Removes the oldest use, and returns its group.
    mutating func removeFirst() -> ExactText? {
        guard let group = uses.removeFirst().group else { return nil }
        countByGroup[group] = count(of: group) > 1 ? count(of: group) - 1 : nil
        return group
    }
}
