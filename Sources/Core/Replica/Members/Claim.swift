package import TandemRaft

/// Evidence that another cluster lists a member with this node's name and address, but another incarnation.
///
/// It may be this node's former cluster, if the data directory was lost, so the node must not accept messages. It may
/// also be an unrelated cluster that once used the same name and address. The node can't tell which.
package struct Claim: Hashable, Sendable {
    package var cluster: ClusterID
    /// The member that sent the RPC.
    package var by: NodeID
    package var at: Instant

    /// Nil unless an RPC of `cluster` is addressed to another incarnation of this node's name.
    package init?(cluster: ClusterID, by: NodeID, to receiver: MemberIdentity, own: MemberIdentity, at: Instant) {
        guard receiver.id == own.id, receiver != own else { return nil }
        self.cluster = cluster
        self.by = by
        self.at = at
    }

    /// How long a claim stays valid after the last RPC. Members send several RPCs per second.
    private static let lifetime = Duration.seconds(30)

    package func counts(now: Instant) -> Bool { now.since(at) < Self.lifetime }
}
