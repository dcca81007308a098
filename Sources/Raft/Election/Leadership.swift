/// What a node keeps only while it leads.
struct Leadership: Hashable, Sendable {
    /// The other members, sorted by name.
    var peers: [Progress]
    /// This term's no-op. Once it is committed, so is everything before it (Raft §8).
    let termStart: LogIndex
    /// The backup of a pair with a witness; nil in other clusters.
    var backup: BackupSyncState?
    /// Removed members that have not been told yet.
    var removalNotices: [RemovalNotice] = []
    /// Counts the heartbeat rounds of this term.
    var round: UInt64 = 0
    /// When the next round is due, without a pause.
    var nextHeartbeat: Instant
    /// How much longer the next round may take than usual, as the last one said.
    var pause: Duration = .zero
    /// When there was last something to do.
    var busyAt: Instant
    /// The end of the log when the last round began.
    var lastAtHeartbeat: LogIndex = .zero
    /// The earliest time for a heartbeat that only carries a new commit index.
    var nextCommitNews: Instant
    /// Whether a peer's match index rose since the proposals that wait for copies were last checked.
    var copiesMayHaveGrown = false

    /// When the next round is due. A pause counts once everybody has heard of it.
    var heartbeatDue: Instant {
        guard pause > .zero, peers.allSatisfy({ $0.confirmedRound == round }) else { return nextHeartbeat }
        return nextHeartbeat + pause
    }

    func place(of peer: NodeID) -> Int? { peers.firstIndex { $0.id == peer } }

    /// The greatest value that at least `quorum` of `values` reach; nil if there are fewer than `quorum`.
    static func reached<Value: Comparable>(by quorum: Int, _ values: [Value]) -> Value? {
        let sorted = values.sorted(by: >)
        return sorted.count >= quorum ? sorted[quorum - 1] : nil
    }
}
