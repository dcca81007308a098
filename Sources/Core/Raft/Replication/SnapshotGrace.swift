/// The time for which trims wait for a peer that has installed a snapshot. Without it, each trim could outdate the
/// peer's next snapshot.
///
/// The grace period is renewed only while the peer gains on the leader, so the log stays bounded beside a peer that
/// can't keep up.
struct SnapshotGrace {
    private static let multiplierMax = 32

    private var end = Instant.zero
    /// The last entry of the peer's latest snapshot.
    private var snapshot: LogIndex?
    /// Doubles while installing a snapshot takes longer than the grace period.
    private var multiplier = 1
    /// The number of entries that the peer lacked when the period began; nil once a period has expired.
    private var missing: UInt64?

    func isRunning(at now: Instant) -> Bool { now < end }

    /// - Parameter match: the end of the peer's log before the snapshot.
    mutating func start(snapshot: LogIndex, after match: LogIndex, last: LogIndex, period: Duration, now: Instant) {
        precondition(match < snapshot && snapshot <= last, "the snapshot must advance the peer within the log")
        let wasTooShort = match == self.snapshot && !isRunning(at: now)
        multiplier = wasTooShort ? min(multiplier * 2, Self.multiplierMax) : 1
        self.snapshot = snapshot
        missing = last.rawValue - snapshot.rawValue
        end = now + period * multiplier
    }

    mutating func renewIfGaining(match: LogIndex, goal: LogIndex, period: Duration, now: Instant) {
        guard let missingBefore = missing, !isRunning(at: now) else { return }
        missing = nil
        guard match < goal, goal.rawValue - match.rawValue < missingBefore else { return }
        missing = goal.rawValue - match.rawValue
        end = now + period
    }
}
