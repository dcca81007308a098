import Raft
import Replica

extension Claim {
    /// - Returns: nil if the request is not meant for this node.
    init?(_ address: EnvelopeHeader, at own: MemberIdentity, in cluster: ClusterID?, now: Instant) {
        guard address.to.id == own.id, address.to != own, address.cluster != cluster else { return nil }
        self.init(cluster: address.cluster.description, by: address.from.id.rawValue, at: now)
    }

    /// - Parameter url: the address of this node.
    func problem(for id: NodeID, at url: String) -> ReplicaStatus.Problem {
        ReplicaStatus.Problem(
            name: .notAMember,
            detail:
                "\(by) in cluster \(cluster) expects member \(id) at this address, but this node has no messages. If "
                + "its data is elsewhere, correct --data. If the data is lost, start the node with an empty "
                + "directory, --join with the URL of \(by), and --rejoin. To run a separate cluster, use a different "
                + "--id, or an address other than \(url)."
        )
    }
}
