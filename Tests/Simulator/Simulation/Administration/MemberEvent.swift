package import TandemRaft

/// A membership change that a scenario requests.
package enum MemberEvent: Hashable, Sendable {
    /// An empty machine outside the cluster starts and asks to join with this name and kind. With `rejoin`, it first
    /// removes the member with that name.
    case join(NodeID, as: NodeID, Membership.Member.Kind, rejoin: Bool = false)
    /// An operator removes the member with this name, or the leader if nil.
    case remove(NodeID?)
    /// An operator demotes a voter to a learner.
    case demote(NodeID)
    /// An operator tells the cluster the current address of a member.
    case readdress(NodeID)
}
