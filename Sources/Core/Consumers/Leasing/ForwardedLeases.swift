import Messaging

/// A member that forwards workers' requests, as the primary sees it.
package final class ForwardingMember {
    package private(set) var isSilent = false
    /// Whether the member confirms each lease that it sends to a worker. Earlier releases don't.
    package var confirmsDeliveries = false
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
    /// The number of routes that wait for a confirmation, by stamp. The leases of one response share their stamp.
    private var unconfirmed: [HybridTimestamp: Int] = [:]

    /// A shorter lease could always end before its confirmation arrives, and its job would never run out of attempts.
    private static let confirmableLeaseMin = Duration.milliseconds(500)

    /// - Parameter isNew: false for an extension, which proves that the worker has the lease.
    mutating func insert(_ lease: Lease, through member: ForwardingMember, isNew: Bool) {
        let needsConfirmation = isNew && member.confirmsDeliveries
        routes[lease] = (member, member.silentTurns)
        unconfirmed[lease.stamp] = needsConfirmation ? unconfirmed[lease.stamp, default: 0] + 1 : nil
    }

    mutating func confirm(_ stamps: [HybridTimestamp]) {
        for stamp in stamps { unconfirmed[stamp] = nil }
    }

    mutating func remove(_ messages: [OpenMessage]) {
        guard !routes.isEmpty else { return }
        for message in messages {
            let route = routes.removeValue(forKey: Lease(id: message.id, stamp: message.stamp))
            guard route != nil, let count = unconfirmed[message.stamp] else { continue }
            unconfirmed[message.stamp] = count > 1 ? count - 1 : nil
        }
    }

    /// Whether the lease's member may have lost the job, an extension or the ack: it has been silent since, or it has
    /// not confirmed the delivery. A single connection can lose a response while the member answers heartbeats.
    func wasCutOff(_ message: OpenMessage) -> Bool {
        guard let route = routes[Lease(id: message.id, stamp: message.stamp)] else { return false }
        let isConfirmable = message.until.duration(since: message.since) >= Self.confirmableLeaseMin
        let isUndelivered = isConfirmable && unconfirmed[message.stamp] != nil
        return isUndelivered || route.member.silentTurns != route.silentTurns
    }
}
