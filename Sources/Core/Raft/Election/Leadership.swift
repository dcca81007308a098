/// Leader-only state. Like `Progress`, it is a class to avoid copies on the hot path.
final class Leadership {
    /// The other members, sorted by name.
    var peers: [Progress]
    /// This term's no-op. Once it is committed, so is everything before it (Raft §8).
    let termStart: LogIndex
    let electedAt: Instant
    /// The backup of a pair with a witness; nil in other clusters.
    var backup: BackupSyncState?
    /// Removed members that have not been notified yet.
    var removalNotices: [RemovalNotice]
    /// Counts the heartbeat rounds of this term.
    var round: UInt64 = 0
    /// When the next round is due, excluding `pause`.
    var nextHeartbeat: Instant
    /// When all members get a round, unless the few voters that were asked have confirmed the reads by then.
    var askAllAt: Instant?
    /// The extra delay before the next round, as announced by the last one.
    var pause: Duration = .zero
    /// When the leader last had work to do.
    var busyAt: Instant
    /// The last log index at the start of the last round.
    var lastAtHeartbeat: LogIndex = .zero
    /// The earliest time for a heartbeat that only carries a new commit index.
    var nextCommitNotice: Instant
    /// Whether a peer's match index has advanced since the leader last checked the proposals waiting for copies.
    var copiesMayHaveGrown = false
    /// How far the leader's disk is behind its log.
    var diskLag = Lag()
    /// How far the commit index is behind the leader's disk.
    var commitLag = Lag()
    var lastStallCheck: Instant

    init(
        peers: [Progress],
        termStart: LogIndex,
        backup: BackupSyncState?,
        removalNotices: [RemovalNotice],
        now: Instant
    ) {
        self.peers = peers
        self.termStart = termStart
        electedAt = now
        self.backup = backup
        self.removalNotices = removalNotices
        nextHeartbeat = now
        busyAt = now
        lastStallCheck = now
        nextCommitNotice = now
    }

    /// When the next heartbeat round is due. The idle pause applies only once all peers have acknowledged it.
    var heartbeatDue: Instant {
        if let askAllAt { return askAllAt }
        guard pause > .zero, peers.allSatisfy({ $0.confirmedRound == round }) else { return nextHeartbeat }
        return nextHeartbeat + pause
    }

    func place(of peer: NodeID) -> Int? { peers.firstIndex { $0.id == peer } }

    /// The greatest value that at least `quorum` voters have reached; nil if there are too few voters.
    ///
    /// - Parameter own: the leader's value; nil if it does not vote.
    func reached<Value: Comparable>(by quorum: Int, own: Value?, _ value: (Progress) -> Value) -> Value? {
        var greatest: Value?
        func consider(_ candidate: Value) {
            if let greatest, candidate <= greatest { return }
            var count = peers.count { $0.isVoter && value($0) >= candidate }
            if let own, own >= candidate { count += 1 }
            if count >= quorum { greatest = candidate }
        }
        if let own { consider(own) }
        for peer in peers { consider(value(peer)) }
        return greatest
    }
}
