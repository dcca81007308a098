package import Raft

/// A change of the membership that somebody wants in a scenario.
package enum MemberEvent: Hashable, Sendable {
    /// A machine outside of the cluster starts empty, and asks to join under this name, with this kind.
    case join(NodeID, as: NodeID, Membership.Member.Kind)
    /// An operator removes the member with this name; nil: the leader.
    case remove(NodeID?)
    /// An operator makes a voter a learner.
    case demote(NodeID)
}

/// The wanted state of one node. It is asked of the primary again and again until it is reached.
enum MemberGoal: Hashable {
    case member(Membership.Member)
    case gone(MemberIdentity)

    /// What a new node asks for first: to be a learner, so that it can catch up.
    var asNew: MemberGoal {
        guard case .member(var member) = self, member.kind == .voter else { return self }
        member.kind = .learner
        return .member(member)
    }

    /// What the primary does about it, one change at a time, as `POST` and `DELETE /members` do.
    enum Step: Hashable {
        case done
        /// `isLast`: after this change, the goal is reached.
        case change(MembershipChange, isLast: Bool)
        case refused
    }

    /// - Parameter isNew: whether the node may be added. A removed node does not add itself.
    func step(in membership: Membership, isNew: Bool) -> Step {
        switch self {
        case .gone(let identity):
            membership.recognises(identity) ? .change(.remove(identity.id), isLast: true) : .done
        case .member(let member): Self.step(towards: member, in: membership, isNew: isNew)
        }
    }

    private static func step(towards member: Membership.Member, in membership: Membership, isNew: Bool) -> Step {
        guard let known = membership[member.id] else {
            guard isNew else { return .refused }
            return .change(.add(member), isLast: true)
        }
        guard known.incarnation == member.incarnation else { return .refused }
        switch (known.kind, member.kind) {
        case (.learner, .voter): return .change(.makeVoter(member.id), isLast: true)
        // A new node asks again if it did not hear the answer. What it has become meanwhile stays.
        case (.voter, .learner) where isNew: return .done
        case (.voter, .learner): return .change(.makeLearner(member.id), isLast: true)
        default: return known.kind == member.kind ? .done : .refused
        }
    }

    /// Whether one of the cluster's memberships, in their order, reached the goal.
    func wasReached(in memberships: [MembershipVersion]) -> Bool {
        switch self {
        case .member(let member):
            memberships.contains { version in
                // The address does not matter, because the member may have moved meanwhile.
                version.membership[member.id].map { ($0.incarnation, $0.kind) == (member.incarnation, member.kind) }
                    ?? false
            }
        case .gone(let identity):
            memberships.last { $0.membership.recognises(identity) } != memberships.last
        }
    }
}
