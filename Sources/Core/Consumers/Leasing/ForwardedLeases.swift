import Messaging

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
    /// By stamp and id. The leases of one response share their stamp, and are confirmed together.
    private var routes: [HybridTimestamp: [UInt64: (member: ForwardingMember, silentTurns: Int, isSent: Bool)]] = [:]

    /// A shorter lease could always end before its confirmation arrives, and its job would never run out of attempts.
    private static let confirmableLeaseMin = Duration.milliseconds(500)

    mutating func insert(_ lease: Lease, through member: ForwardingMember, needsConfirmation: Bool) {
        if !needsConfirmation { confirm(lease.stamp) }
        routes[lease.stamp, default: [:]][lease.id] = (member, member.silentTurns, !needsConfirmation)
    }

    mutating func confirm(_ stamp: HybridTimestamp) {
        guard let response = routes[stamp], response.values.first?.isSent == false else { return }
        routes[stamp] = response.mapValues { ($0.member, $0.silentTurns, true) }
    }

    mutating func remove(_ messages: [OpenMessage]) {
        for message in messages where !routes.isEmpty {
            routes[message.stamp]?[message.id] = nil
            if routes[message.stamp]?.isEmpty == true { routes[message.stamp] = nil }
        }
    }

    /// Whether the lease's member may have lost the job, an extension or the ack: it has been silent since, or it has
    /// not confirmed the delivery. A single connection can lose a response while the member answers heartbeats.
    func wasCutOff(_ message: OpenMessage) -> Bool {
        guard let route = routes[message.stamp]?[message.id] else { return false }
        let isConfirmable = message.until.duration(since: message.since) >= Self.confirmableLeaseMin
        let isUndelivered = isConfirmable && !route.isSent
        return isUndelivered || route.member.silentTurns != route.silentTurns
    }
}
