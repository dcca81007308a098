package import Raft

/// How far the primary had committed a moment ago, which tells whether a backup keeps up with it.
package struct PrimaryProgress {
    /// The primary that this is known of.
    private var primary: NodeID?
    private var goal: LogIndex = .zero
    private var latest: LogIndex = .zero
    private var heardAt: Instant = .zero
    private var nextGoal: Instant = .zero

    /// A backup is always a little behind: what was committed within this time does not count.
    private static let patience = Duration.seconds(1)

    package init() {}

    /// What a backup of this primary must have applied to count as caught up.
    package func goal(under primary: NodeID) -> LogIndex { primary == self.primary ? goal : .zero }

    /// Takes in what a primary says it has committed.
    package mutating func observe(_ commit: LogIndex, from primary: NodeID, now: Instant) {
        if primary != self.primary { self = PrimaryProgress() }
        self.primary = primary
        let isBack = goal == .zero || now.since(heardAt) > Self.patience
        heardAt = now
        if isBack || now >= nextGoal {
            goal = isBack ? commit : latest
            nextGoal = now + Self.patience
            latest = commit
        }
    }
}
