/// The timeouts and limits of a Raft node. All nodes of a cluster should use the same values.
package struct RaftSettings: Hashable, Sendable {
    /// How often a leader shows that it lives. 50 ms: a third of the election timeout.
    package var heartbeatInterval: Duration
    /// The same while there has been nothing to do for `idleAfter`. No shorter than `heartbeatInterval`.
    package var idleHeartbeatInterval: Duration
    package var idleAfter: Duration
    /// The least time without a leader before a campaign; each campaign waits a fresh random time between this and
    /// twice this. Also how long a leader stays one without hearing from a quorum.
    package var electionTimeout: Duration
    /// Most bytes of payload in one append; a single batch above it is sent alone.
    package var appendBytesMax: Int
    /// Most entries in one append; a single batch above it is sent alone.
    package var appendEntriesMax: Int
    /// Most appends on their way to one peer. One HTTP connection carries one at a time.
    package var appendsInFlightMax: Int
    /// Most bytes of proposed but uncommitted payload before proposals are refused.
    package var uncommittedBytesMax: Int
    /// Most bytes of committed payload kept in memory, to be applied and for peers that lag. More than a single message
    /// has, or each large one would be read from the disk again.
    package var retainedBytesMax: Int
    /// The most time between a refused connection to the leader and the pre-vote.
    package var refusedLeaderDelayMax: Duration
    /// The least time between a refused pre-vote and the next one in a fast failover; the most is twice this.
    package var refusedPreVoteRetry: Duration
    /// In a pair with a witness: how long the backup may lag without progress, or say nothing, before the primary goes
    /// on without it; and how long a hand-over back to the backup may take.
    package var degradeAfter: Duration
    /// The latest format that this node reads: all that there are, except where a test has an earlier release take
    /// part.
    package var reads: Format

    package init(
        heartbeatInterval: Duration = .milliseconds(50),
        idleHeartbeatInterval: Duration = .milliseconds(200),
        idleAfter: Duration = .seconds(2),
        electionTimeout: Duration = .milliseconds(150),
        appendBytesMax: Int = 1 << 20,
        appendEntriesMax: Int = 1024,
        appendsInFlightMax: Int = 1,
        uncommittedBytesMax: Int = 64 << 20,
        retainedBytesMax: Int = 32 << 20,
        refusedLeaderDelayMax: Duration = .milliseconds(20),
        refusedPreVoteRetry: Duration = .milliseconds(5),
        degradeAfter: Duration = .seconds(1),
        reads: Format = .latest
    ) {
        precondition(heartbeatInterval > .zero && electionTimeout > heartbeatInterval, "timeouts must be ordered")
        precondition(appendsInFlightMax > 0 && appendEntriesMax > 0 && appendBytesMax > 0, "windows must be open")
        self.heartbeatInterval = heartbeatInterval
        self.idleHeartbeatInterval = idleHeartbeatInterval
        self.idleAfter = idleAfter
        self.electionTimeout = electionTimeout
        self.appendBytesMax = appendBytesMax
        self.appendEntriesMax = appendEntriesMax
        self.appendsInFlightMax = appendsInFlightMax
        self.uncommittedBytesMax = uncommittedBytesMax
        self.retainedBytesMax = retainedBytesMax
        self.refusedLeaderDelayMax = refusedLeaderDelayMax
        self.refusedPreVoteRetry = refusedPreVoteRetry
        self.degradeAfter = degradeAfter
        self.reads = reads
    }

    /// The longest that a candidate waits for votes, which go to disks first. A slow one may take longer for each write
    /// than an election timeout.
    package var voteTimeout: Duration { electionTimeout * 10 }

    /// How much longer an idle leader waits between heartbeats than a busy one.
    var idlePause: Duration { max(.zero, idleHeartbeatInterval - heartbeatInterval) }
}
