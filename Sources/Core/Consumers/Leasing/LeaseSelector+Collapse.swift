import Messaging

/// Implements `collapse`: a visit takes the group's latest unread message, and skips the others.
///
/// The skipped messages are counted in the batch that stores the lanes' cursors, so that a failover neither repeats nor
/// loses the count.
extension LeaseSelector {
    /// How many messages each lane may cache, because a lease must see all of them.
    static let collapseCache: Int = 100

    /// Returns the latest message of the lane's group, and makes the plan skip the earlier ones.
    func skipToLatest(for lane: Lane, in plan: inout LeasePlan) -> Prefetcher.Next {
        let (queue, floor) = (plan.queue, plan.floor)
        let lanes = queue.lanes.lanes(of: lane.key.group)
        guard lanes.allSatisfy({ $0.planned == 0 }) else { return .end }
        for each in lanes { prefetcher.refresh(each, of: queue.lanes, floor: floor) }
        if !lane.isCollapsing {
            guard let first = lane.unread.first else { return lane.isBehind ? .notLoaded(lane) : .end }
            // Only the first message must have waited, so that a steady stream can't postpone its group.
            guard limits.endOfDelay(of: first, for: plan.consumer) == nil else { return .end }
            lane.collapsesThrough = lanes.map(\.lastMatch).max() ?? 0
        }
        lane.collapsesThrough = max(lane.collapsesThrough, plan.waiter.horizon)
        // A message that may have expired must not replace a valid one.
        let mayBeInDoubt = context.trustedNow == nil
        if mayBeInDoubt, lanes.lazy.flatMap(\.unread).contains(where: context.isExpiryInDoubt) { return .end }

        let behind = lanes.filter(\.isBehind).min { ($0.scanned, $0.key) < ($1.scanned, $1.key) }
        // All of the group's messages up to this id are cached. A later one could be followed by an older one.
        let known = behind?.scanned ?? .max
        if let behind, known < lane.collapsesThrough {
            if behind.isSearching || !queue.hasCacheSpace { dropSuperseded(in: behind, of: queue, floor: floor) }
            // Expired and deleted messages after the last valid one stay cached, so the cache limits the search.
            if behind.unread.count <= 1 || queue.hasCacheSpace { return .notLoaded(behind) }
        }
        let candidates = lanes.compactMap { each in lastAvailable(in: each, through: known).map { (each, $0) } }
        guard let (source, latest) = candidates.max(by: { $0.1.id < $1.1.id }) else {
            return behind.map { .notLoaded($0) } ?? .end
        }
        for each in lanes {
            while let older = each.firstUnplanned, older.id < latest.id {
                plan.skip(older.id, in: each, as: prefetcher.loss(of: older) ?? .collapsed)
            }
        }
        return .message(latest, source)
    }

    /// Closes and counts collapsed messages. Unlike most totals, this one does not require `keep`.
    func recordCollapse(of collapsed: [UInt64], from name: ExactText) {
        guard !collapsed.isEmpty else { return }
        context.write(.close(name, collapsed, isAck: false))
        context.recordExit(of: collapsed, from: name, as: .collapsed)
        context.write(.count(name, Departures(collapsed: UInt64(collapsed.count))))
    }

    private func lastAvailable(in lane: Lane, through last: UInt64) -> Message? {
        lane.unread.last { $0.id <= last && prefetcher.loss(of: $0) == nil }
    }

    /// Makes progress without a lease, in a lane that is too long for the cache.
    private func dropSuperseded(in lane: Lane, of queue: DeliveryQueue, floor: UInt64) {
        guard let last = lastAvailable(in: lane, through: .max) else { return }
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
