/// A member that forwards workers' requests, as the primary sees it.
package final class ForwardingMember {
    package private(set) var isSilent = false
    fileprivate private(set) var silentTurns = 0

    package init() {}

    /// Call this in every turn.
    package func record(isSilent: Bool) {
        self.isSilent = isSilent
        if isSilent { silentTurns += 1 }
    }
}

/// The running leases that were granted or last extended through another member.
///
/// They are not replicated, because a failover is an outage for all leases anyway.
struct ForwardedLeases {
    private var routes: [Lease: (member: ForwardingMember, silentTurns: Int)] = [:]

    mutating func insert(_ lease: Lease, through member: ForwardingMember) {
        routes[lease] = (member, member.silentTurns)
    }

    mutating func remove(_ messages: [OpenMessage]) {
        guard !routes.isEmpty else { return }
        for message in messages { routes[Lease(id: message.id, stamp: message.stamp)] = nil }
    }

    /// Whether the lease's member has been silent since, so that it may have lost the job, an extension or the ack.
    func wasCutOff(_ message: OpenMessage) -> Bool {
        guard let route = routes[Lease(id: message.id, stamp: message.stamp)] else { return false }
        return route.member.silentTurns != route.silentTurns
    }
}
