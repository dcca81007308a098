/// Who belongs to the cluster. Sorted by name, so that equal memberships are equal values and iteration has one order.
package struct Membership: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        /// Raw values are part of the disk and wire formats.
        package enum Kind: UInt8, Sendable {
            /// Holds messages and votes.
            case voter = 0
            /// Holds messages, does not vote.
            case learner = 1
            /// Votes, holds no messages.
            case witness = 2
        }

        package var id: NodeID
        package var kind: Kind
        package var incarnation: Incarnation
        /// Where its peers and clients reach it, for example `http://127.0.0.1:12345`.
        package var url: String

        package init(id: NodeID, kind: Kind, incarnation: Incarnation, url: String) {
            self.id = id
            self.kind = kind
            self.incarnation = incarnation
            self.url = url
        }

        package var identity: MemberIdentity { MemberIdentity(id: id, incarnation: incarnation) }
    }

    package let members: [Member]
    package let epoch: Epoch
    /// Learners that voted before the epoch began. They become voters again by themselves. Sorted by name.
    package let returning: [NodeID]
    /// What may be written to the log and sent, because every member can read it. It never falls.
    package let format: Format
    /// How many votes or acknowledgements make a majority.
    package let quorum: Int

    /// Takes members in any order; names must differ. Of the returning members, only learners are kept.
    package init(
        _ members: [Member],
        epoch: Epoch = .initial,
        returning: [NodeID] = [],
        format: Format = .first
    ) {
        self.epoch = epoch
        self.format = format
        quorum = members.count { $0.kind != .learner } / 2 + 1
        self.returning = returning.filter { id in members.contains { $0.id == id && $0.kind == .learner } }.sorted()
        self.members = members.sorted { $0.id < $1.id }
        for (member, next) in zip(self.members, self.members.dropFirst()) {
            precondition(member.id != next.id, "member \(member.id) is listed twice")
        }
    }

    package static let empty = Membership([])

    /// The same membership with other members.
    func with(_ members: [Member]) -> Membership {
        Membership(members, epoch: epoch, returning: returning, format: format)
    }

    package subscript(id: NodeID) -> Member? { members.indices.first { members[$0].id == id }.map { members[$0] } }

    /// The same with another format.
    package func with(_ format: Format) -> Membership {
        Membership(members, epoch: epoch, returning: returning, format: format)
    }

    /// The members whose votes and acknowledgements count.
    package var voters: [Member] { members.filter { $0.kind != .learner } }

    /// Whether an RPC from `sender` is from a member as this membership knows it.
    package func recognises(_ sender: MemberIdentity) -> Bool { kind(of: sender) != nil }

    /// Nil unless this incarnation is a member.
    func kind(of node: MemberIdentity) -> Member.Kind? {
        let place = members.indices.first { members[$0].incarnation == node.incarnation && members[$0].id == node.id }
        return place.map { members[$0].kind }
    }
}

extension Membership {
    /// The membership when `survivor` goes on alone: nobody else votes, and the witness is gone, because its log lists
    /// entries that nobody can bring back.
    func left(to survivor: NodeID, epoch: Epoch) -> Membership {
        let left = members.filter { $0.kind != .witness }.map { member in
            var member = member
            if member.id != survivor { member.kind = .learner }
            return member
        }
        let voters = members.filter { $0.kind == .voter && $0.id != survivor }.map(\.id)
        return Membership(left, epoch: epoch, returning: returning + voters, format: format)
    }
}
