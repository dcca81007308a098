import TandemFormat
package import TandemRaft

/// The body of `POST /form`: asks whether a member is ready to bootstrap, or announces the new cluster.
package struct BootstrapRequest: Codable, Sendable {
    package struct Listed: Codable, Hashable, Sendable {
        package var id: String
        package var kind: String
        package var url: String
    }

    /// Announces a bootstrapped cluster.
    package struct Announcement: Codable, Sendable, Hashable {
        package var cluster: String
        package var members: [Member]
        /// The latest `Format` that all members can read; absent for the first format.
        package var format: UInt8?
    }

    /// A member, in the same form as in `GET /members`.
    package struct Member: Codable, Hashable, Sendable {
        package var id: String
        package var kind: String
        package var incarnation: String
        package var url: String

        /// Nil if a value is not valid.
        package var member: Membership.Member? {
            guard let kind = Membership.Member.Kind(name: kind), let number = UInt64(incarnation, radix: 16) else {
                return nil
            }
            return Membership.Member(id: NodeID(id), kind: kind, incarnation: Incarnation(number), url: url)
        }
    }

    package var from: String
    /// The whole list of members, in the sender's order.
    package var list: [Listed]
    /// The new cluster; absent in a poll.
    package var founded: Announcement?

    /// A request without effect, whose reply identifies the receiver.
    package static func probe(from id: NodeID) -> Self { Self(from: id.rawValue, list: []) }
}

/// The response body of `POST /form`.
package struct BootstrapReply: Codable, Sendable {
    package var id: String
    package var incarnation: String
    /// The cluster this node belongs to; absent if it belongs to none.
    package var cluster: String?
    /// Whether this node's list of members equals the sender's.
    package var sameList: Bool
    /// Why this node can't reach the sender at its listed URL; absent if it can.
    package var senderUnreachable: String?
    /// The random ID of this node's current boot, as 16 hexadecimal digits.
    package var start: String?
    /// The latest `Format` that this node reads; without it, only the first.
    package var reads: UInt8?

    var sender: MemberIdentity? {
        UInt64(incarnation, radix: 16).map { MemberIdentity(id: NodeID(id), incarnation: Incarnation($0)) }
    }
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
            BootstrapRequest.Member(
                id: $0.id.rawValue,
                kind: $0.kind.name,
                incarnation: $0.incarnation.rawValue.hexadecimal,
                url: $0.url
            )
        }
    }

    /// The cluster and its members; nil if a value is not valid.
    package var membership: (ClusterID, Membership)? {
        guard let format = format.map(Format.init) ?? .first else { return nil }
        guard let cluster = ClusterID(cluster), Set(members.map(\.id)).count == members.count else { return nil }
        let valid = members.compactMap(\.member)
        return valid.count == members.count ? (cluster, Membership(valid, format: format)) : nil
    }
}
