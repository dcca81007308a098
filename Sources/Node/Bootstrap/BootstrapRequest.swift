import Messaging
import Raft

/// The body of `POST /form`: asks whether a member is ready to bootstrap, or announces the new cluster.
package struct BootstrapRequest: CodableWireValue {
    package struct Listed: Codable, Hashable, Sendable {
        package var id: String
        package var kind: String
        package var url: String
    }

    /// Announces a bootstrapped cluster.
    package struct Announcement: CodableWireValue, Hashable {
        package var cluster: String
        package var members: [InitialMember]
        /// The latest `Format` that all members read; absent if that is the first one.
        package var format: UInt8?
    }

    /// A member of the initial membership.
    package struct InitialMember: Codable, Hashable, Sendable {
        package var id: String
        package var kind: String
        package var incarnation: String
        package var url: String
    }

    package var from: String
    /// The whole list of members, in the sender's order.
    package var list: [Listed]
    /// The cluster that was formed; absent in a question.
    package var founded: Announcement?
}

/// The response body of `POST /form`.
package struct BootstrapReply: CodableWireValue {
    package var id: String
    package var incarnation: String
    /// The cluster this node belongs to; absent if it belongs to none.
    package var cluster: String?
    /// Whether this node's own list of members is the sender's.
    package var sameList: Bool
    /// Why this node can't reach the sender at its listed URL; absent if it can.
    package var senderUnreachable: String?
    /// The random number of this node's start, as 16 hexadecimal digits.
    package var start: String?
    /// The latest `Format` that this node reads; absent from releases that read only the first.
    package var reads: UInt8?
}

extension BootstrapRequest.Listed {
    init(_ member: ListedMember) {
        id = member.id.rawValue
        kind = member.kind.name
        url = member.url
    }
}

extension BootstrapRequest.Announcement {
    init(cluster: ClusterID, membership: Membership) {
        self.cluster = cluster.description
        format = membership.format == .first ? nil : membership.format.rawValue
        members = membership.members.map {
            BootstrapRequest.InitialMember(
                id: $0.id.rawValue,
                kind: $0.kind.name,
                incarnation: $0.incarnation.rawValue.hexadecimal,
                url: $0.url
            )
        }
    }

    /// The cluster and its members; nil if a value is not valid.
    var membership: (ClusterID, Membership)? {
        guard let format = format.map(Format.init) ?? .first else { return nil }
        guard let cluster = ClusterID(cluster), Set(members.map(\.id)).count == members.count else { return nil }
        var founders: [Membership.Member] = []
        for member in members {
            guard let kind = Membership.Member.Kind(name: member.kind),
                let incarnation = UInt64(member.incarnation, radix: 16)
            else { return nil }
            founders.append(
                Membership.Member(
                    id: NodeID(member.id),
                    kind: kind,
                    incarnation: Incarnation(incarnation),
                    url: member.url
                )
            )
        }
        return (cluster, Membership(founders, format: format))
    }
}
