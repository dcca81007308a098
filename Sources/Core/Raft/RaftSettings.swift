package import TandemFormat

/// The timeouts and limits of a Raft node. All nodes of a cluster should use the same values.
package struct RaftSettings: Hashable, Sendable {
    /// The interval between heartbeats. The default, 50 ms, is a third of the election timeout.
    package var heartbeatInterval: Duration
    /// The heartbeat interval after `idleAfter` without work. At least `heartbeatInterval`.
    package var idleHeartbeatInterval: Duration
    package var idleAfter: Duration
    /// The minimum time without a leader before a campaign. Each wait is random, between this and twice this. A leader
    /// also steps down after this long without contact to a quorum.
    package var electionTimeout: Duration
    /// The maximum payload bytes in one append. A larger batch is sent alone.
    package var appendBytesMax: Int
    /// The maximum number of entries in one append. A larger batch is sent alone.
    package var appendEntriesMax: Int
    /// Multiplies both limits for a peer that lacks committed entries. With the same limits as its peers, it would
    /// never catch up with a leader under full load.
    package var catchUpFactor: Int
    /// The maximum number of appends in flight to one peer. An HTTP connection carries one at a time.
    package var appendsInFlightMax: Int
    /// A peer may have one append in flight for each such part of its round-trip time. Zero always allows the maximum.
    package var appendSpacing: Duration
    /// The maximum bytes of uncommitted proposals. Further proposals are rejected.
    package var uncommittedBytesMax: Int
    /// The maximum bytes of committed payload kept in memory, for applying and for lagging peers. It exceeds the
    /// maximum message size, so that large messages need not be read back from disk.
    package var retainedBytesMax: Int
    /// The maximum delay between a refused connection to the leader and the pre-vote.
    package var refusedLeaderDelayMax: Duration = .milliseconds(20)
    /// The minimum delay before retrying a rejected pre-vote in fast failover. The maximum is twice this.
    package var refusedPreVoteRetry: Duration = .milliseconds(5)
    /// In a pair with a witness: how long the backup may stall or be silent before the leader commits without it. It
    /// also limits how long an attempt to rejoin may take.
    package var degradeAfter: Duration
    /// How long a member that responds may hold up the others: a peer the trimming of the log, or a leader the writes.
    package var stallTimeout: Duration = .seconds(5)
    /// How long a peer that has installed a snapshot may take to gain on the leader. See `SnapshotGrace`.
    package var snapshotGrace: Duration = .seconds(60)
    /// The newest format that this node reads. Only tests lower it, to simulate an older release.
    package var reads: Format
    /// The newest format to which the operator lets the cluster change. The node still reads newer ones.
    package var formatMax: Format

    package init(
        heartbeatInterval: Duration = .milliseconds(50),
        idleHeartbeatInterval: Duration = .milliseconds(200),
        idleAfter: Duration = .seconds(2),
        electionTimeout: Duration = .milliseconds(150),
        appendBytesMax: Int = 1 << 20,
        appendEntriesMax: Int = 1024,
        catchUpFactor: Int = 4,
        appendsInFlightMax: Int = 16,
        appendSpacing: Duration = .microseconds(500),
        uncommittedBytesMax: Int = 64 << 20,
        retainedBytesMax: Int = 32 << 20,
        degradeAfter: Duration = .seconds(1),
        reads: Format = .latest,
        formatMax: Format = .latest
    ) {
        precondition(heartbeatInterval > .zero && electionTimeout > heartbeatInterval, "timeouts must be ordered")
        precondition(appendsInFlightMax > 0 && appendEntriesMax > 0 && appendBytesMax > 0, "windows must be open")
        precondition(catchUpFactor > 0, "a lagging peer's window must be open")
        self.heartbeatInterval = heartbeatInterval
        self.idleHeartbeatInterval = idleHeartbeatInterval
        self.idleAfter = idleAfter
        self.electionTimeout = electionTimeout
        self.appendBytesMax = appendBytesMax
        self.appendEntriesMax = appendEntriesMax
        self.catchUpFactor = catchUpFactor
        self.appendsInFlightMax = appendsInFlightMax
        self.appendSpacing = appendSpacing
        self.uncommittedBytesMax = uncommittedBytesMax
        self.retainedBytesMax = retainedBytesMax
        self.degradeAfter = degradeAfter
        self.reads = reads
        self.formatMax = formatMax
    }

    /// The newest format that this node reports to its peers. See `MembershipChange.raisingFormat`.
    package var offeredFormat: Format { min(reads, formatMax) }

    /// The oldest format in which this node accepts writes as the leader.
    package var formatMin: Format { min(.oldestWritten, reads) }

    /// How long a request for a vote waits for its reply. Votes are persisted first, and a write to a slow disk can
    /// exceed an election timeout.
    package var voteTimeout: Duration { electionTimeout * 10 }

    /// How long a leader waits for the reply to an append before it probes the peer.
    package var appendTimeout: Duration { electionTimeout * 2 }

    /// How much longer an idle leader waits between heartbeats than a busy one.
    var idlePause: Duration { max(.zero, idleHeartbeatInterval - heartbeatInterval) }
}
