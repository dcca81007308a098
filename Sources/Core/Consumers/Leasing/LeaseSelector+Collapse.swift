import Messaging

/// Implements `collapse`: a visit takes the group's latest unread message, and skips the others.
///
/// The skipped messages are counted in the batch that stores the lanes' cursors, so that a failover neither repeats nor
/// loses the count.
extension LeaseSelector {
    /// How many messages each lane may cache, because a lease must see all of them.
    static let collapsePrefetch: Int = 100

    /// Returns the latest message of the lane's group, and makes the plan skip the earlier ones.
    func skipToLatest(for lane: Lane, in plan: inout LeasePlan) -> Prefetcher.Next {
        let queue = plan.queue
        let lanes = queue.lanes.lanes(of: lane.key.group)
        let isGroupInPlan = lanes.contains { $0.planned > 0 }
        guard !isGroupInPlan else { return .end }
        for each in lanes { prefetcher.refresh(each, of: queue.lanes, floor: plan.floor) }
        if !lane.isCollapsing {
            guard let first = lane.unread.first else { return lane.isBehind ? .notLoaded(lane) : .end }
            // Only the first message must have waited, so that a steady stream can't postpone its group.
            guard limits.endOfDelay(of: first, for: plan.consumer) == nil else { return .end }
            lane.collapsesThrough = lanes.map(\.lastMatch).max() ?? 0
        }
        lane.collapsesThrough = max(lane.collapsesThrough, plan.waiter.horizon)
        // A message that may have expired must not replace a valid one.
        guard !hasExpiryInDoubt(in: lanes) else { return .end }

        // All of the group's messages are cached as far as this lane is read. Nil if they are all cached.
        let leastRead = lanes.filter(\.isBehind).min { ($0.scanned, $0.key) < ($1.scanned, $1.key) }
        if let leastRead, leastRead.scanned < lane.collapsesThrough {
            if leastRead.isSearching || !queue.hasCacheSpace {
                dropSuperseded(in: leastRead, of: queue, floor: plan.floor)
            }
            // Expired and deleted messages after the last valid one stay cached, so the cache limits the search.
            let canReadMore = leastRead.unread.count <= 1 || queue.hasCacheSpace
            if canReadMore { return .notLoaded(leastRead) }
        }
        // Take no message beyond that lane, because an older one could then be leased after it.
        guard let latest = latestAvailable(in: lanes, through: leastRead?.scanned) else {
            guard let leastRead else { return .end }
            return .notLoaded(leastRead)
        }
        for each in lanes { skipMessages(in: each, before: latest.message.id, for: &plan) }
        return .message(latest.message, latest.lane)
    }

    /// Closes and counts collapsed messages. Unlike most totals, this one does not require `keep`.
    func recordCollapse(of collapsed: [UInt64], from name: ExactText) {
        guard !collapsed.isEmpty else { return }
        context.write(.close(name, collapsed, isAck: false))
        context.recordExit(of: collapsed, from: name, as: .collapsed)
        context.write(.count(name, Departures(collapsed: UInt64(collapsed.count))))
    }

    private func hasExpiryInDoubt(in lanes: [Lane]) -> Bool {
        guard context.trustedNow == nil else { return false }
        return lanes.contains { $0.unread.contains(where: context.isExpiryInDoubt) }
    }

    /// The newest cached message of these lanes that can be leased, up to an id if one is given.
    private func latestAvailable(in lanes: [Lane], through last: UInt64?) -> (message: Message, lane: Lane)? {
        var latest: (message: Message, lane: Lane)?
        for lane in lanes {
            guard let message = lastAvailable(in: lane, through: last ?? lane.scanned) else { continue }
            if let latest, latest.message.id > message.id { continue }
            latest = (message, lane)
        }
        return latest
    }

    private func lastAvailable(in lane: Lane, through last: UInt64) -> Message? {
        lane.unread.last { $0.id <= last && prefetcher.loss(of: $0) == nil }
    }

    private func skipMessages(in lane: Lane, before id: UInt64, for plan: inout LeasePlan) {
        while let older = lane.firstUnplanned, older.id < id {
            plan.skip(older.id, in: lane, as: prefetcher.loss(of: older) ?? .collapsed)
        }
    }

    /// Makes progress without a lease, in a lane that is too long for the cache.
    private func dropSuperseded(in lane: Lane, of queue: DeliveryQueue, floor: UInt64) {
        guard let last = lastAvailable(in: lane, through: lane.scanned) else { return }
        var collapsed: [UInt64] = []
        while let first = lane.unread.first, first.id < last.id {
            lane.removeFirst()
            collapsed.append(first.id)
            prefetcher.refresh(lane, of: queue.lanes, floor: floor)
        }
        if !collapsed.isEmpty { queue.lanes.markChanged(lane) }
        recordCollapse(of: collapsed, from: queue.name)
    }
}
