import Messaging

/// Adds the retries that are due to a plan.
extension LeaseSelector {
    func addRetries(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard plan.consumer.counts.waiting > 0 else { return }
        guard plan.remaining > 0 else { throw .stop }
        let (consumer, queue) = (plan.consumer, plan.queue)
        let ids = retries(priority, of: consumer, limit: plan.remaining, skipsLeft: &plan.skipsLeft)
        let mayHaveMore = ids.count >= plan.remaining && consumer.settings.limitsGroups
        let start = plan.messages.count
        defer { plan.sort(from: start) }
        for id in ids where plan.remaining > 0 && id <= plan.waiter.lastID {
            guard let message = queue.cache.loaded[id] else {
                // If the cache is full, return fewer messages instead of reading more.
                if !plan.messages.isEmpty, context.queues.isCacheFull { throw .stop }
                guard !queue.isReading else { throw .wait }
                let limit = max(plan.size, queue.mayPrefetch ? queue.prefetch : 0)
                let upcoming = retries(priority, of: consumer, limit: limit, skipsLeft: &plan.skipsLeft)
                prefetcher.read(.ids(Set(ids + upcoming).filter { queue.cache.loaded[$0] == nil }.sorted()), for: queue)
                throw .wait
            }
            guard !context.isExpiryInDoubt(message) else { throw .stop }
            guard !prefetcher.tracker.closeIfLost(message, of: consumer.name) else { throw .wait }
            let group = message.lane.group
            let planned = plan.count(of: group)
            guard limits.mayLease(group, of: consumer, retry: id, planned: planned) else {
                if limits.orderBarrier(of: consumer) == nil { continue } else { break }
            }
            // Retries and unread messages alternate in a group's last slot. Otherwise retries could always occupy it.
            let isLastSlot = !consumer.settings.ordered && !limits.mayLease(group, of: consumer, planned: planned + 1)
            if isLastSlot, plan.takesUnread, let lane = queue.lanes[message.lane], lane.followsRetry {
                prefetcher.refresh(lane, of: queue.lanes, floor: plan.floor)
                if try serve(Visit(flow: lane, allowance: 1, isFirst: false), for: &plan) > 0 { continue }
            }
            plan.add(message, from: nil)
        }
        // The plan itself has blocked some of the listed retries. Lower priorities must not overtake the unlisted ones.
        if mayHaveMore, plan.remaining > 0, !plan.messages.isEmpty { throw .stop }
        try plan.requireSkipsLeft()
    }

    /// The first waiting messages of one priority whose delay is over. Those of blocked groups are set aside.
    private func retries(_ priority: UInt8, of consumer: Consumer, limit: Int, skipsLeft: inout Int) -> [UInt64] {
        guard let open = context.state.open[consumer.name] else { return [] }
        let barrier = limits.orderBarrier(of: consumer) ?? .max
        var ids: [UInt64] = []
        var blocked: [OpenMessage] = []
        for id in prefetcher.tracker.index.ready(priority, of: consumer.name) where id < barrier {
            guard ids.count < limit, blocked.count < skipsLeft else { break }
            let message = consumer.settings.limitsGroups ? open.detailed[id] : nil
            if let message, !limits.mayLease(message.lane.group, of: consumer, retry: id, planned: 0) {
                blocked.append(message)
            } else if let message, case let size = limits.batchSize(of: consumer), size > 1 {
                // The others of the batch are blocked by its first message, so they are not listed twice.
                let batch = open.activity(of: message.lane.group).waiting.ids().prefix(min(size, limit - ids.count))
                ids += batch.prefix { $0 == id || open.detailed[$0].map { $0.until <= context.now } == true }
            } else {
                ids.append(id)
            }
        }
        prefetcher.tracker.index.block(blocked, of: consumer.name, isOrdered: consumer.settings.ordered)
        skipsLeft -= blocked.count
        guard priority == LaneKey.usualPriority, !open.packed.redriven.isEmpty else { return ids }
        // An ordered consumer always gets one, because no other message can be leased to free space.
        let space = max(context.state.spaceForLeases(open), consumer.settings.ordered ? 1 : 0)
        let packed = open.packed.ids(.waiting, limit: min(limit, space))
        guard !consumer.settings.ordered else { return Array((ids + packed).sorted().prefix(limit)) }
        let byDueTime = (ids + packed).map { (due: open[$0]?.until ?? context.now, id: $0) }.sorted { $0 < $1 }
        return byDueTime.prefix(limit).map { $0.id }
    }
}
