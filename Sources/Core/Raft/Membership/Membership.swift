package import TandemFormat

/// The cluster's members. Sorted by name, so that equality and iteration order are deterministic.
package struct Membership: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        /// Raw values are part of the disk and wire formats.
        package enum Kind: UInt8, Sendable {
            /// Stores messages and votes.
            case voter = 0
            /// Stores messages but does not vote.
            case learner = 1
            /// Votes but stores no messages.
            case witness = 2
        }

        package var id: NodeID
        package var kind: Kind
        package var incarnation: Incarnation
        /// The address for peers and clients, for example `http://127.0.0.1:12345`.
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
    /// Learners that were voters before the forced promotion, sorted by name. The leader restores their votes
    /// automatically.
    package let returning: [NodeID]
    /// The format for log entries and RPCs. It never decreases.
    package let format: Format
    /// The number of votes or acknowledgements in a majority.
    package let quorum: Int

    /// `members` may be in any order, but their names must be unique. Only learners are kept in `returning`.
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

    /// A copy with different members.
    func with(_ members: [Member]) -> Membership {
        Membership(members, epoch: epoch, returning: returning, format: format)
    }

    package subscript(id: NodeID) -> Member? { members.indices.first { members[$0].id == id }.map { members[$0] } }

    /// A copy with a different format.
    package func with(_ format: Format) -> Membership {
        Membership(members, epoch: epoch, returning: returning, format: format)
    }

    /// The members whose votes and acknowledgements count.
    package var voters: [Member] { members.filter { $0.kind != .learner } }

    /// Whether this member is one of exactly two voters that store messages, with or without a witness.
    package func isInPair(_ id: NodeID) -> Bool {
        self[id]?.kind == .voter && members.count { $0.kind == .voter } == 2
    }

    /// Whether the sender's name and incarnation match a member.
    package func recognizes(_ sender: MemberIdentity) -> Bool { kind(of: sender) != nil }

    /// The member's kind; nil if this incarnation is not a member.
    func kind(of node: MemberIdentity) -> Member.Kind? {
        let place = members.indices.first { members[$0].incarnation == node.incarnation && members[$0].id == node.id }
        return place.map { members[$0].kind }
    }
}

extension Membership {
    /// The membership after a forced promotion. `survivor` is the only voter. The witness is removed, because its log
    /// may list entries whose payloads no node has.
    func left(to survivor: NodeID, epoch: Epoch) -> Membership {
        let left = members.filter { $0.kind != .witness }.map { member in
            var member = member
            member.kind = member.id == survivor ? .voter : .learner
            return member
        }
        let voters = members.filter { $0.kind == .voter && $0.id != survivor }.map(\.id)
        return Membership(left, epoch: epoch, returning: returning + voters, format: format)
    }

    /// The membership after `survivor` has lost the entries after `fork` and skipped their IDs. In the old epoch, its
    /// log would seem to be the longest, and overwrite those entries on any member that returns.
    ///
    /// - Parameter id: random bits for the new epoch.
    package func salvaged(by survivor: NodeID, id: UInt64, fork: LogIndex) -> Membership {
        // Like a learner, the node can lack acknowledged entries even if it was a voter of a pair.
        left(to: survivor, epoch: epoch.child(id: id, fork: fork, mayLackEntries: true))
    }
}
