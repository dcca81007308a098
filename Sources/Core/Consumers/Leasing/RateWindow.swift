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
    var firstEnd: Instant? { uses.first?.end }

    /// Includes the uses that have ended, but are not removed yet.
    func count(of group: ExactText) -> Int { countByGroup[group] ?? 0 }

    package func count(at now: Instant) -> Int { uses.count - partitionPoint(uses.count) { uses[$0].end > now } }

    package mutating func add(until end: Instant, group: ExactText? = nil) {
        uses.append((max(end, uses.last?.end ?? end), group))
        if let group { countByGroup[group, default: 0] += 1 }
    }

    /// Removes up to `limit` uses that have ended, and returns their groups.
    @discardableResult
    package mutating func remove(through now: Instant, limit: Int = .max) -> [ExactText] {
        var groups: [ExactText] = []
        for _ in 0..<min(uses.count - count(at: now), limit) {
            guard let group = uses.removeFirst().group else { continue }
            let remaining = count(of: group) - 1
            countByGroup[group] = remaining > 0 ? remaining : nil
            groups.append(group)
        }
        return groups
    }
}
