import TandemRaft
import TandemStorage

extension RestoredState {
    /// Reads Raft's initial state from a data directory.
    ///
    /// - Parameters:
    ///   - applied: the last entry that the saved state machine covers.
    ///   - lastIndexed: the last entry in the message index. Only applied entries are indexed, so it is committed.
    init(directory: DataDirectory, cluster: ClusterID, base: Snapshot?, applied: LogIndex, lastIndexed: LogIndex?)
        throws
    {
        if let obstacle = directory.obstacle { throw obstacle }
        let (log, summary) = (directory.log, directory.log.summary)
        self.init(
            hardState: directory.hardState,
            cluster: cluster,
            // Without a snapshot, the log starts with no members.
            membership: base?.membership ?? .empty,
            laterMemberships: try summary.membershipIndexes.map { index in
                let (membership, _) = try MembershipCoding.decode(log.entry(at: index).payload)
                return MembershipVersion(index: index, membership: membership)
            },
            base: summary.base,
            baseChain: summary.baseChain,
            termRuns: summary.termRuns,
            lastIndex: summary.last.index,
            applied: applied,
            committed: min(lastIndexed ?? .zero, summary.last.index),
            chains: try log.chains(applied...summary.last.index)
        )
        divergentHistory = try directory.divergentHistory()
    }
}
