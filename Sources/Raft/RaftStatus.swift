/// A node's consensus state, for monitoring.
package struct RaftStatus: Hashable, Sendable {
    package struct Peer: Hashable, Sendable {
        package var id: NodeID
        /// The peer's disk holds the leader's log up to here.
        package var match: LogIndex
        /// The next entry to send to the peer.
        package var next: LogIndex
        /// Whether the peer was heard within the election timeout, and has refused no connection since.
        package var isAvailable: Bool
        package var lastContact: Instant?
        /// Since when the peer's silence counts against it: later than `lastContact` if a pause was agreed.
        package var silentSince: Instant?
        /// The peer's machine refuses connections.
        package var isRefused: Bool
        /// The peer is the backup of a pair with a witness, and the leader goes on without it.
        package var isOut: Bool
        /// The peer's history differs from the leader's.
        package var historyDiffers: Bool
    }

    package var role: RaftElection.Role
    package var term: Term
    package var leader: NodeID?
    package var commit: LogIndex
    /// Everything up to here was handed out to be applied.
    package var applied: LogIndex
    package var last: EntryID
    package var durable: LogIndex
    /// This node leads, and has committed an entry of its own term, so it answers reads.
    package var isLeaderReady: Bool
    /// This node leads a pair with a witness whose backup is out: new messages are on this node's disk alone.
    package var isDegraded: Bool
    /// The entry with the current membership, which counts even before it is committed.
    package var membershipIndex: LogIndex
    package var epoch: Epoch
    /// Why this node stopped for good.
    package var divergence: Divergence?
    /// The member that told this node of its removal.
    package var removedBy: NodeID?
    /// The difference for which this node stopped, or which is yet to be judged.
    package var historyDifference: HistoryDifference?
    /// Proposals appended here and not yet settled.
    package var pendingProposals: Int
    /// The other members as the leader sees them; empty on others.
    package var peers: [Peer]
}

extension RaftNode {
    package var role: RaftElection.Role { election.role }

    /// The leader of the current term, as far as known; itself when leading.
    package var leader: NodeID? { election.leader }

    /// Whether this node leads and is handing over: it takes no proposals.
    package var isTransferring: Bool { leadership != nil && transfer != nil }

    package var status: RaftStatus {
        RaftStatus(
            role: election.role,
            term: term,
            leader: election.leader,
            commit: commit,
            applied: handedOut,
            last: log.lastEntry,
            durable: log.durableIndex,
            isLeaderReady: isLeaderReady,
            isDegraded: leadership?.backup?.isOut ?? false,
            membershipIndex: memberships.latest.index,
            epoch: epoch,
            divergence: divergence,
            removedBy: removedBy,
            historyDifference: historyDifference,
            pendingProposals: proposals.count,
            peers: leadership?.peers.map { statusPeer($0) } ?? []
        )
    }

    private func statusPeer(_ peer: Progress) -> RaftStatus.Peer {
        RaftStatus.Peer(
            id: peer.id,
            match: peer.match,
            next: peer.next,
            isAvailable: isAvailable(peer),
            lastContact: peer.lastContact,
            silentSince: peer.silentSince,
            isRefused: peer.isRefused,
            isOut: peer.id == leadership?.backup?.id && leadership?.backup?.isOut == true,
            historyDiffers: peer.history.different != nil
        )
    }
}
