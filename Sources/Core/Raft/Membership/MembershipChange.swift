package import TandemFormat

/// A single-step membership change. It adds or removes at most one voter, so any majority of the old voters overlaps
/// any majority of the new ones (dissertation §4.1).
package enum MembershipChange: Hashable, Sendable {
    /// Adds a learner, or the witness of a pair. A new voter starts as a learner, so that it does not delay commits
    /// while it catches up.
    case add(Membership.Member)
    /// A learner that has caught up becomes a voter.
    case makeVoter(NodeID)
    /// A voter becomes a learner.
    case makeLearner(NodeID)
    case remove(NodeID)
    /// Changes a member's address.
    case move(NodeID, url: String)
    /// Raises the cluster's format. A member that can't read the new one rejects the entry.
    case raise(Format)

    /// Why a change is rejected.
    package enum Refusal: Error, Hashable, Sendable {
        /// No member has this name.
        case unknownMember
        /// The new member has the name, incarnation or address of an existing one, or its incarnation was removed.
        case duplicateMember
        /// The change does not fit the member's kind, adds a voter or an unnamed member, or does not raise the format.
        case wrongKind
        /// The change would leave no voter to store messages.
        case lastVoter
        /// A witness requires exactly two voters and allows one learner. While a voter is being replaced, a second
        /// learner may take its place. A reachable voter can be removed only if a learner can replace it.
        case witnessRules
        /// An earlier change, or this leader's first entry, is not committed yet. Retry later.
        case unsettled
        /// The named node is `entries` entries behind, or has not replied recently. Retry later.
        case lagging(NodeID, entries: Int)
    }
}

extension Membership {
    package func changed(by change: MembershipChange) throws(MembershipChange.Refusal) -> Membership {
        let next = try unchecked(change)
        guard next.members.contains(where: { $0.kind == .voter }) else { throw .lastVoter }
        guard next.keepsWitnessRules else { throw .witnessRules }
        return next
    }

    private func unchecked(_ change: MembershipChange) throws(MembershipChange.Refusal) -> Membership {
        switch change {
        case .add(let member):
            guard member.kind != .voter, !member.id.rawValue.isEmpty else { throw .wrongKind }
            guard member.kind != .witness || members.count(where: { $0.kind == .voter }) == 2 else {
                throw .witnessRules
            }
            let isKnown = members.contains { known in
                known.id == member.id || known.incarnation == member.incarnation || known.url == member.url
            }
            guard !isKnown else { throw .duplicateMember }
            return with(members + [member])
        case .makeVoter(let id): return try converting(id, from: .learner, to: .voter)
        case .makeLearner(let id): return try converting(id, from: .voter, to: .learner)
        case .remove(let id):
            guard self[id] != nil else { throw .unknownMember }
            return with(members.filter { $0.id != id })
        case .raise(let format):
            guard format > self.format else { throw .wrongKind }
            return with(format)
        case .move(let id, let url):
            guard var member = self[id] else { throw .unknownMember }
            // Duplicate addresses are allowed, because two members that swap addresses share one temporarily.
            member.url = url
            return replacing(member)
        }
    }

    private func converting(
        _ id: NodeID,
        from kind: Member.Kind,
        to newKind: Member.Kind
    ) throws(MembershipChange.Refusal) -> Membership {
        guard var member = self[id] else { throw .unknownMember }
        guard member.kind == kind else { throw .wrongKind }
        member.kind = newKind
        return replacing(member)
    }

    private func replacing(_ member: Member) -> Membership {
        with(members.map { $0.id == member.id ? member : $0 })
    }

    private var keepsWitnessRules: Bool {
        guard members.contains(where: { $0.kind == .witness }) else { return true }
        guard members.count(where: { $0.kind == .witness }) == 1 else { return false }
        return members.count { $0.kind != .witness } <= 3 && members.count { $0.kind == .voter } <= 2
    }

    /// Whether the cluster consists of a witness and one other node, so that no learner can become the second voter.
    var isOneNodeAndAWitness: Bool {
        members.contains { $0.kind == .witness } && members.count { $0.kind != .witness } == 1
    }
}
