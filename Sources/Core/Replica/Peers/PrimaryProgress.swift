package import TandemRaft

/// Tracks the primary's recent commit index, to determine whether this backup is caught up.
package struct PrimaryProgress {
    /// The primary that the other fields refer to.
    private var primary: NodeID?
    private var goal: LogIndex = .zero
    private var latest: LogIndex = .zero
    private var commit: LogIndex = .zero
    private var heardAt: Instant = .zero
    private var nextGoal: Instant = .zero

    /// A backup always lags slightly, so commits within this period are ignored.
    private static let lagTolerance = Duration.seconds(1)

    package init() {}

    /// The index that a backup of this primary must have applied to count as caught up.
    package func goal(under primary: NodeID) -> LogIndex { primary == self.primary ? goal : .zero }

    /// The commit index that this primary reported last.
    package func commit(of primary: NodeID) -> LogIndex { primary == self.primary ? commit : .zero }

    /// Records the commit index that a primary reported.
    package mutating func observe(_ commit: LogIndex, from primary: NodeID, now: Instant) {
        if primary != self.primary { self = PrimaryProgress() }
        self.primary = primary
        self.commit = commit
        let isBack = goal == .zero || now.since(heardAt) > Self.lagTolerance
        heardAt = now
        if isBack || now >= nextGoal {
            goal = isBack ? commit : latest
            nextGoal = now + Self.lagTolerance
            latest = commit
        }
    }
}
