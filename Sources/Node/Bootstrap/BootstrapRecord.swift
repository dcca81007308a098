import Logging
package import Raft
package import Storage

/// A cluster's id and initial members. Each initial member persists it as its first log entry. A node that joins later
/// stores only the id, and gets its log from the primary.
struct BootstrapRecord: Hashable, Sendable {
    var cluster: ClusterID
    var membership: Membership
    /// Whether this node joined later, as a witness.
    var isWitness: Bool

    init(cluster: ClusterID, membership: Membership, isWitness: Bool = false) {
        self.cluster = cluster
        self.membership = membership
        self.isWitness = isWitness
    }

    /// The founding in a data directory; nil if the node belongs to no cluster.
    init?(recordedIn directory: DataDirectory) throws {
        guard let cluster = directory.identity.cluster else { return nil }
        guard let bytes = directory.identity.bootstrap else {
            self.init(cluster: cluster, membership: .empty, isWitness: directory.identity.isWitness)
            return
        }
        let (membership, founded) = try MembershipCoding.decode(bytes)
        self.init(cluster: founded, membership: membership)
    }

    var hasMembers: Bool { !membership.members.isEmpty }

    /// Writes the founding to disk. From then on the node belongs to this cluster for ever.
    func record(in directory: DataDirectory) throws {
        let bootstrap = hasMembers ? MembershipCoding.encode(membership, cluster: cluster) : nil
        try directory.adopt(cluster: cluster, bootstrap: bootstrap, isWitness: isWitness)
    }

    /// Begins an empty log with the founding: entry 1, term 1, the same on every member.
    func startLog(in directory: DataDirectory) throws {
        // A log that has lost all it had does not begin anew.
        guard hasMembers, directory.log.summary.last == .zero, directory.lostFrom == nil else { return }
        let entry = Entry(bootstrapRecord: MembershipCoding.encode(membership, cluster: cluster))
        try directory.begin(HardState(term: entry.term, vote: nil), [entry])
    }

    /// Warns an operator whose flags list other members than the cluster has: after the founding, the flags mean
    /// nothing. Flags that list only this node say nothing about the others, so they cause no warning.
    func warnOfDifferences(from listed: [ListedMember], logger: Logger) {
        guard hasMembers, listed.count > 1 else { return }
        let known = membership.members.map { ListedMember(id: $0.id, kind: $0.kind, url: $0.url) }
        guard known != listed.sorted(by: { $0.id < $1.id }) else { return }
        logger.warning(
            "the configured members differ from the cluster's membership, which takes precedence",
            metadata: ["cluster": "\(known.map { "\($0.kind.name) \($0.id)=\($0.url)" }.joined(separator: " "))"]
        )
    }
}

extension NodeConfiguration {
    /// This node's kind: as its log has it; if that can't be read, as it joined; and before that, as it is listed or
    /// wants to join.
    package func ownKind(in directory: DataDirectory) -> Membership.Member.Kind {
        // The start itself reports what can't be read.
        let known = (try? directory.everyKnownMember()) ?? []
        let own = known.first { $0.id == id && $0.incarnation == directory.identity.incarnation }
        let joined: Membership.Member.Kind? = directory.identity.isWitness ? .witness : nil
        return own?.kind ?? joined ?? members.first { $0.id == id }?.kind ?? joining?.kind ?? .voter
    }
}

extension Membership.Member {
    /// This node as the configuration lists it.
    init(own configuration: NodeConfiguration, incarnation: Incarnation) {
        let listed = configuration.members.first { $0.id == configuration.id }
        self.init(
            id: configuration.id,
            kind: listed?.kind ?? .voter,
            incarnation: incarnation,
            url: listed?.url ?? configuration.url
        )
    }
}
