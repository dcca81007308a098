/// Asserts leadership, carries the commit index, and requests a confirmation for reads. Leader and follower also use it
/// to compare their histories.
package struct Heartbeat: Hashable, Sendable {
    package var term: Term
    /// `min(match of this follower, commit)`: never beyond what the follower is known to hold.
    package var commit: LogIndex
    /// The leader's commit index, used only to measure the follower's lag.
    package var leaderCommit: LogIndex?
    /// The round's number within the term, echoed in the reply. A read waits for a round that started after it
    /// (dissertation §6.4). Numbers are never reused, so a stale reply cannot confirm a read.
    package var round: UInt64
    /// The extra delay before the next heartbeat, if the leader is idle.
    package var pause: Duration
    /// The leader's entry at which to compare chain values; nil if the leader has no suitable one.
    package var mark: HistoryMark?
    /// The voters' verdict on the follower's history at `mark`.
    package var verdict: HistoryVerdict

    package init(
        term: Term,
        commit: LogIndex,
        leaderCommit: LogIndex? = nil,
        round: UInt64,
        pause: Duration = .zero,
        mark: HistoryMark? = nil,
        verdict: HistoryVerdict = .open
    ) {
        self.term = term
        self.commit = commit
        self.leaderCommit = leaderCommit
        self.round = round
        self.pause = pause
        self.mark = mark
        self.verdict = verdict
    }

    package struct Reply: Hashable, Sendable {
        package var term: Term
        package var round: UInt64
        package var history: Comparison

        package init(term: Term, round: UInt64, history: Comparison = Comparison()) {
            self.term = term
            self.round = round
            self.history = history
        }
    }

    /// How a follower's history compares with the leader's. No field is set if the follower can't tell.
    package struct Comparison: Hashable, Sendable {
        /// The histories match through this index.
        package var equalThrough: LogIndex?
        /// The leader's mark at which the follower's log differs. The mark comes from this heartbeat, or from an append
        /// in the same term.
        package var different: HistoryMark?
        /// The follower's own chain value at that mark.
        package var own: ChainValue?
        /// If the follower lacks the marked entry: the follower's last entry that the leader may also have.
        package var end: HistoryMark?

        package init() {}
    }
}
