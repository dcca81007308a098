import Messaging

/// Adds the retries that are due to a plan.
extension LeaseSelector {
    func addRetries(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard plan.consumer.counts.waiting > 0 else { return }
        guard plan.remaining > 0 else { throw .stop }
        let consumer = plan.consumer
        let ids = dueRetries(priority, of: consumer, limit: plan.remaining, skipsLeft: &plan.skipsLeft)
        let mayHaveMore = ids.count >= plan.remaining && consumer.settings.limitsGroups
        let start = plan.messages.count
        defer { plan.sort(from: start) }
        for id in ids where plan.remaining > 0 && plan.waiter.accepts(id) {
            guard let message = plan.queue.cache.loaded[id] else {
                // If the cache is full, return fewer messages instead of reading more.
                if !plan.messages.isEmpty, context.queues.isCacheFull { throw .stop }
                readRetries(ids, priority: priority, for: &plan)
                throw .wait
            }
            guard !context.isExpiryInDoubt(message) else { throw .stop }
            guard !prefetcher.tracker.closeIfLost(message, of: consumer.name) else { throw .wait }
            let group = message.lane.group
            guard limits.mayLease(.retry(id), in: group, of: consumer, planned: plan.count(of: group)) else {
                // A packed retry may belong to this group, so no later retry may overtake this one.
                if limits.orderBarrier(of: consumer) != nil { break }
                continue
            }
            if try addUnread(insteadOf: message, to: &plan) { continue }
            plan.add(retry: message)
        }
        // The plan itself has blocked some of the listed retries. Lower priorities must not overtake the unlisted ones.
        if mayHaveMore, plan.remaining > 0, !plan.messages.isEmpty { throw .stop }
        try plan.requireSkipsLeft()
    }

    /// Retries and unread messages alternate in a group's last slot. Otherwise retries could always occupy it.
    ///
    /// Returns whether an unread message has taken the slot.
    private func addUnread(insteadOf retry: Message, to plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Bool {
        guard !plan.consumer.settings.ordered else { return false }
        let group = retry.lane.group
        let isLastSlot = !limits.mayLease(.unread, in: group, of: plan.consumer, planned: plan.count(of: group) + 1)
        guard isLastSlot, plan.takesUnread else { return false }
        guard let lane = plan.queue.lanes[retry.lane], lane.followsRetry else { return false }
        prefetcher.refresh(lane, of: plan.queue.lanes, floor: plan.floor)
        let visit = Visit(flow: lane, allowance: 1, isFirst: false)
        return try serve(visit, for: &plan) > 0
    }

    /// Starts a read of these retries, and of those that the next leases will need.
    private func readRetries(_ ids: [UInt64], priority: UInt8, for plan: inout LeasePlan) {
        let queue = plan.queue
        guard !queue.isReading else { return }
        let limit = queue.mayPrefetch ? max(plan.size, queue.prefetch) : plan.size
        let upcoming = dueRetries(priority, of: plan.consumer, limit: limit, skipsLeft: &plan.skipsLeft)
        let missing = Set(ids + upcoming).filter { queue.cache.loaded[$0] == nil }
        prefetcher.read(.ids(missing.sorted()), for: queue)
    }

    /// The first waiting messages of one priority whose delay is over. Those of blocked groups are set aside.
    private func dueRetries(_ priority: UInt8, of consumer: Consumer, limit: Int, skipsLeft: inout Int) -> [UInt64] {
        guard let open = context.state.open[consumer.name] else { return [] }
        let barrier = limits.orderBarrier(of: consumer)
        var ids: [UInt64] = []
        var blocked: [OpenMessage] = []
        for id in prefetcher.tracker.index.ready(priority, of: consumer.name) {
            if let barrier, id >= barrier { continue }
            guard ids.count < limit, blocked.count < skipsLeft else { break }
            guard consumer.settings.limitsGroups, let message = open.detailed[id] else {
                ids.append(id)
                continue
            }
            guard limits.mayLease(.retry(id), in: message.lane.group, of: consumer, planned: 0) else {
                blocked.append(message)
                continue
            }
            let batchSize = limits.batchSize(of: consumer)
            if batchSize > 1 {
                ids += batch(startingWith: message, in: open, limit: min(batchSize, limit - ids.count))
            } else {
                ids.append(id)
            }
        }
        prefetcher.tracker.index.block(blocked, of: consumer.name, isOrdered: consumer.settings.ordered)
        skipsLeft -= blocked.count
        // A packed message has no lane, so it counts as one of the usual priority.
        guard priority == LaneKey.usualPriority, !open.packed.redriven.isEmpty else { return ids }
        return mergingPackedRetries(into: ids, of: consumer, in: open, limit: limit)
    }

    /// With `maxBatchPerGroup`: a retry, and the due retries of its group that directly follow it.
    ///
    /// The first message blocks the others, so `dueRetries` does not list them twice.
    private func batch(startingWith first: OpenMessage, in open: OpenMessages, limit: Int) -> [UInt64] {
        func isDue(_ id: UInt64) -> Bool {
            guard let message = open.detailed[id] else { return false }
            return message.until <= context.now
        }
        let waiting = open.activity(of: first.lane.group).waiting.ids().prefix(limit)
        return waiting.prefix { $0 == first.id || isDue($0) }
    }

    /// Adds the dead letters that were redriven while they were packed. The index does not list those.
    private func mergingPackedRetries(into ids: [UInt64], of consumer: Consumer, in open: OpenMessages, limit: Int)
        -> [UInt64]
    {
        let isOrdered = consumer.settings.ordered
        // An ordered consumer always gets one, because no other message can be leased to free space.
        let space = max(context.state.spaceForLeases(open), isOrdered ? 1 : 0)
        let all = ids + open.packed.ids(.waiting, limit: min(limit, space))
        guard !isOrdered else { return Array(all.sorted().prefix(limit)) }
        let timed = all.map { (due: open[$0]?.until ?? context.now, id: $0) }
        let byDueTime = timed.sorted { $0 < $1 }
        return byDueTime.prefix(limit).map { $0.id }
    }
}
