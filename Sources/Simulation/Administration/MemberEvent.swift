package import Raft

/// A change of the membership that somebody wants in a scenario.
package enum MemberEvent: Hashable, Sendable {
    /// A machine outside of the cluster starts empty, and asks to join under this name, with this kind.
    /// With `rejoin`, it first removes the member with that name.
    case join(NodeID, as: NodeID, Membership.Member.Kind, rejoin: Bool = false)
    /// An operator removes the member with this name; nil: the leader.
    case remove(NodeID?)
    /// An operator makes a voter a learner.
    case demote(NodeID)
    /// An operator tells the cluster the current address of a member.
    case readdress(NodeID)
}
