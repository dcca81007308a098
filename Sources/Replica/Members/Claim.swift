package import Raft

/// Another cluster that takes this node for its member, by name and address, although it is none.
///
/// It may be the node's own former cluster, after its data directory was lost: then it must not take messages. Or a
/// foreign cluster uses the same names, and once used this address. This node can't tell which.
package struct Claim: Hashable, Sendable {
    package var cluster: ClusterID
    /// The member whose request said so.
    package var by: NodeID
    package var at: Instant

    /// Nil unless an RPC of `cluster` is addressed to another incarnation of this node's name.
    package init?(cluster: ClusterID, by: NodeID, to receiver: MemberIdentity, own: MemberIdentity, at: Instant) {
        guard receiver.id == own.id, receiver != own else { return nil }
        (self.cluster, self.by, self.at) = (cluster, by, at)
    }

    /// How long a claim counts after the last request. Members send many requests a second.
    private static let lifetime = Duration.seconds(30)

    package func counts(now: Instant) -> Bool { now.since(at) < Self.lifetime }
}
