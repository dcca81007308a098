package import Raft

/// The way to one peer: its address, and the requests that are under way. Appends have a lane of their own, so that a
/// long one delays no heartbeat.
package final class PeerChannel {
    package let member: Membership.Member
    package internal(set) var route: PeerRoute
    /// Whether the peer has recorded this node's latest start.
    var knowsBoot = false
    private var append = PeerLane()
    private var control = PeerLane()

    init(to member: Membership.Member, flagged: String?) {
        self.member = member
        route = PeerRoute(listed: member.url, flagged: flagged)
    }

    /// Whether this is the way to this member at its present address.
    func leads(to member: Membership.Member) -> Bool {
        (self.member.identity, self.member.url) == (member.identity, member.url)
    }

    subscript(lane: RPCRequest.Lane) -> PeerLane {
        _read { if lane == .append { yield append } else { yield control } }
        _modify { if lane == .append { yield &append } else { yield &control } }
    }
}
