package import TandemFormat
package import TandemRaft

extension MembershipChange {
    /// The change that raises the cluster's format; nil if none is due, or if too few members have reported theirs.
    ///
    /// A cluster below `floor` takes no writes, so a quorum is enough to raise it that far. Otherwise, one dead member
    /// would stop the cluster. A later format needs every member, so that an upgrade can be rolled back until its end.
    ///
    /// - Parameter offer: the latest format that a member has reported it can read, or the leader's own.
    package static func raisingFormat(of membership: Membership, floor: Format, offer: (NodeID) -> Format?)
        -> MembershipChange?
    {
        if membership.format < floor {
            let offers = membership.voters.compactMap { offer($0.id) }
            return offers.count { $0 >= floor } >= membership.quorum ? .raise(floor) : nil
        }
        var common = Format.latest
        for member in membership.members {
            guard let format = offer(member.id) else { return nil }
            common = min(common, format)
        }
        return common > membership.format ? .raise(common) : nil
    }
}
