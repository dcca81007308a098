import Messaging

/// The recent periods in which workers could not reach a working primary. Leases are extended by this time.
struct Outages {
    /// Oldest first, without overlaps.
    private(set) var periods: [(start: Timestamp, end: Timestamp)] = []
    private(set) var lastAvailable: Timestamp
    /// Starts in an outage, because a dispatcher is created after a failover or a rejected proposal.
    private(set) var isUnavailable = true
    /// A longer gap between two turns means that the process was stalled, or that its clock jumped forwards.
    let gapMax: Duration

    private static let periodsMax = 32

    /// The end of the latest outage.
    var end: Timestamp? { periods.last?.end }

    /// Call this in every turn.
    mutating func record(isAvailable: Bool, at now: Timestamp) {
        guard isAvailable else {
            isUnavailable = true
            return
        }
        if isUnavailable || now > lastAvailable.adding(gapMax) {
            // End the outage just before now, so that a lease granted in this turn is not part of it.
            let end = Timestamp(millisecondsSinceEpoch: max(now.millisecondsSinceEpoch, 1) - 1)
            periods.append((min(lastAvailable, end), end))
            if periods.count > Self.periodsMax { periods.removeFirst() }
        }
        lastAvailable = now
        isUnavailable = false
    }

    /// Handles a backward clock jump: replaces the recorded periods with one outage that ends in this turn.
    mutating func clockWasSetBack() { self = Outages(lastAvailable: lastAvailable, gapMax: gapMax) }

    /// The total outage time since `moment`; nil if no outage has ended since then.
    func timeLost(since moment: Timestamp) -> Duration? {
        guard let end, moment <= end else { return nil }
        return periods.reduce(.zero) { $0 + $1.end.duration(since: max($1.start, moment)) }
    }
}
