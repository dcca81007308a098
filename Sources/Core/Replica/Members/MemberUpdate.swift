package import TandemRaft

/// The desired state of one member, as requested by an operator or a joining node. Nil fields stay unchanged.
package struct MemberUpdate: Hashable, Sendable {
    package var id: NodeID
    /// Distinguishes the node from others that had its name.
    package var incarnation: Incarnation?
    package var kind: Membership.Member.Kind?
    package var url: String?
    package var isRemoval: Bool

    package init(
        _ id: NodeID,
        _ incarnation: Incarnation?,
        kind: Membership.Member.Kind? = nil,
        url: String? = nil,
        isRemoval: Bool = false
    ) {
        self.id = id
        self.incarnation = incarnation
        self.kind = kind
        self.url = url
        self.isRemoval = isRemoval
    }

    /// What the primary does next. A membership changes one step at a time, so the client repeats its request.
    package enum Step: Hashable, Sendable {
        /// Propose this change. `isLast` is set if it completes the update.
        case change(MembershipChange, becoming: Membership.Member, isLast: Bool)
        case done(Membership.Member)
        case rejected(Rejection)
        /// The membership is not committed, and may still be rolled back.
        case unsettled
    }

    /// Why an update does not apply to a membership.
    package enum Rejection: Hashable, Sendable {
        case unknownMember, otherIncarnation
        case missingField(String)
        case witnessConversion(from: Membership.Member.Kind, to: Membership.Member.Kind)
    }

    package func step(from members: [Membership.Member], isCommitted: Bool) -> Step {
        let step = members.first { $0.id == id }.map(changing) ?? adding()
        // A change needs no committed membership here, because Raft itself rejects it while another is in progress.
        if case .change = step { return step }
        return isCommitted ? step : .unsettled
    }

    private func changing(_ member: Membership.Member) -> Step {
        guard incarnation == nil || incarnation == member.incarnation else { return .rejected(.otherIncarnation) }
        if isRemoval { return .change(.remove(id), becoming: member, isLast: true) }
        var next = member
        if let url, url != member.url {
            next.url = url
            return .change(.move(id, url: url), becoming: next, isLast: kind == nil || kind == member.kind)
        }
        guard let kind, kind != member.kind else { return .done(member) }
        if kind == .witness || member.kind == .witness {
            return .rejected(.witnessConversion(from: member.kind, to: kind))
        }
        next.kind = kind
        return .change(kind == .voter ? .makeVoter(id) : .makeLearner(id), becoming: next, isLast: true)
    }

    private func adding() -> Step {
        guard !isRemoval, url != nil || incarnation != nil else { return .rejected(.unknownMember) }
        guard let url, let incarnation else { return .rejected(.missingField(url == nil ? "url" : "incarnation")) }
        // A voter begins as a learner, so that it delays no commit while it catches up.
        let first: Membership.Member.Kind = kind == .witness ? .witness : .learner
        let member = Membership.Member(id: id, kind: first, incarnation: incarnation, url: url)
        return .change(.add(member), becoming: member, isLast: kind == first)
    }
}

/// The cluster's response to a `MemberUpdate`.
package enum MemberReply: Sendable {
    /// Success, with the member's committed role, or its last role if it was removed.
    case member(of: ClusterID, Membership.Member.Kind)
    case unreachable(String)
    /// No primary was available. The request can be retried.
    case unavailable(String)
    /// The update was rejected. It may succeed after other membership changes, or on a newer primary.
    case refused(String)
}
