package import TandemRaft

extension MembershipChange {
    /// The next change that updates a member's address; nil if all addresses are current.
    ///
    /// - Parameter newAddress: the member's address, if it differs from the one in the membership.
    package static func following(
        _ membership: Membership,
        to newAddress: (Membership.Member) -> String?
    ) -> MembershipChange? {
        for member in membership.members {
            if let url = newAddress(member), url != member.url { return .move(member.id, url: url) }
        }
        return nil
    }
}
