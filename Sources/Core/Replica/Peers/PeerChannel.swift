package import TandemRaft

/// The connection state for one peer: its address and the requests in flight. Appends have their own lane, so that a
/// large one does not delay heartbeats.
package final class PeerChannel {
    package let member: Membership.Member
    package internal(set) var route: PeerRoute
    /// Whether the peer has recorded this node's latest boot.
    var knowsBoot = false
    /// The numbers of the vote requests in flight, which are in no lane.
    var votes: Set<UInt64> = []
    private var append = PeerLane()
    private var control = PeerLane()

    init(to member: Membership.Member, flagged: String?) {
        self.member = member
        route = PeerRoute(listed: member.url, flagged: flagged)
    }

    /// Whether this channel matches the member's incarnation and current address.
    func leads(to member: Membership.Member) -> Bool {
        (self.member.identity, self.member.url) == (member.identity, member.url)
    }

    subscript(lane: RPCRequest.Lane) -> PeerLane {
        _read { if lane == .append { yield append } else { yield control } }
        _modify { if lane == .append { yield &append } else { yield &control } }
    }
}
