import TandemRaft
import TandemStorage

/// A cluster's id and initial members. Each initial member persists it as its first log entry. A node that joins later
/// stores only the id, and gets its log from the primary.
struct BootstrapRecord: Hashable, Sendable {
    var cluster: ClusterID
    var membership = Membership.empty
    /// Whether this node joined later, as a witness.
    var isWitness = false

    /// Nil if the node belongs to no cluster.
    static func read(from directory: DataDirectory) throws -> BootstrapRecord? {
        let identity = directory.identity
        let membership = try identity.bootstrap.map { try MembershipCoding.decode($0).membership } ?? .empty
        return identity.cluster.map { Self(cluster: $0, membership: membership, isWitness: identity.isWitness) }
    }

    var hasMembers: Bool { !membership.members.isEmpty }

    /// Binds the directory to the cluster, then writes entry 1. Repeating the call completes an interrupted one.
    func persist(in directory: DataDirectory) throws(StorageError) {
        let bytes = hasMembers ? MembershipCoding.encode(membership, cluster: cluster) : nil
        try directory.adopt(cluster: cluster, bootstrap: bytes, isWitness: isWitness)
        // Write entry 1 only to a new log, never to one that has lost its entries.
        guard let bytes, directory.log.summary.last == .zero, directory.lostFrom == nil else { return }
        let entry = Entry(bootstrapRecord: bytes)
        try directory.begin(HardState(term: entry.term, vote: nil), [entry])
    }
}
