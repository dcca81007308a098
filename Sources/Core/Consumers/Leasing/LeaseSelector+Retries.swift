import TandemBroker
import TandemCollections

/// Adds the retries that are due to a plan, in three steps:
///
/// 1. `dueRetries` takes their ids from the `OpenIndex`, which lists the due retries of each priority, oldest first. It
///    *blocks* those whose group may not lease: the index sets them aside until the group changes.
/// 2. The index has no contents. If the queue's cache lacks one, `readRetries` starts a read, and the plan waits.
/// 3. `addLoaded` adds each message that is not lost, and that its group's limits allow beside those in the plan. It
///    may give a group's last free slot to an unread message instead. With `collapse`, it always does.
///
/// *Packed* retries are redriven dead letters whose group the state does not have. `mergingPackedRetries` adds them in
/// step 1, and their limits are checked only in step 3. In an ordered consumer, the first of them is the order barrier.
///
/// These events interrupt the plan. `.stop` leases what it has so far, and `.wait` rolls it back to plan again later.
///
///     the plan is full already                                   .stop
///     a retry is not in the cache                                .wait, or .stop with messages and a full cache
///     a retry's expiry is in doubt                               .stop
///     a retry is lost                                            .wait
///     the unread message for a last slot is not ready            as in `serve`: usually .wait for its read
///     groups are at their limits, and more retries may be due    .stop
///     the plan has blocked as many retries as it may             .wait, or .stop with messages
extension LeaseSelector {
    /// Adds the due retries of one priority, sorted by id. `dueRetries` says which are chosen.
    func addRetries(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        let hasRetries = plan.consumer.counts.waiting > 0
        guard hasRetries else { return }
        guard plan.remaining > 0 else { throw .stop }
        let consumer = plan.consumer
        let wanted = plan.remaining
        let ids = dueRetries(priority, of: consumer, limit: wanted, skipsLeft: &plan.skipsLeft)
        try addLoaded(ids, priority: priority, to: &plan)
        // If groups reached their limits within this plan, it still has space, although more retries than `ids` may be
        // due. Stop, so that lower priorities don't overtake those.
        let mayHaveMoreDue = ids.count >= wanted
        let isPartlyFilled = plan.remaining > 0 && !plan.messages.isEmpty
        if consumer.settings.limitsGroups, mayHaveMoreDue, isPartlyFilled { throw .stop }
        // If `dueRetries` gave up after blocking too many, it may have missed some, which nothing may overtake either.
        try plan.requireSkipsLeft()
    }

    /// Adds these retries from the cache, and sorts them by id. Interrupts the plan at the first that is missing.
    private func addLoaded(_ ids: [UInt64], priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        let consumer = plan.consumer
        let start = plan.messages.count
        defer { plan.sortByID(from: start) }
        // `isInRange` is false only for a move task, which takes no message after its last id.
        for id in ids where plan.remaining > 0 && plan.waiter.isInRange(id) {
            guard let message = plan.queue.cache.loaded[id] else {
                // If the cache is full, return fewer messages instead of reading more.
                if !plan.messages.isEmpty, context.queues.isCacheFull { throw .stop }
                readRetries(ids, priority: priority, for: &plan)
                throw .wait
            }
            try requireLeasable(message, of: consumer)
            let group = message.lane.group
            guard limits.mayLease(.retry(id), in: group, of: consumer, planned: plan.count(of: group)) else {
                // A packed retry may belong to this group, so no later retry may overtake this one.
                if limits.orderBarrier(of: consumer) != nil { break }
                continue
            }
            let isSlotTaken = try addUnread(insteadOf: message, to: &plan)
            if !isSlotTaken { plan.add(retry: message) }
        }
    }

    /// Interrupts the plan if a retry is lost, or may be.
    private func requireLeasable(_ retry: Message, of consumer: Consumer) throws(LeasePlan.Interruption) {
        // The message may have expired. Until the time is trusted, it can be neither leased nor closed.
        guard !context.isExpiryInDoubt(retry) else { throw .stop }
        // Closing an expired or dropped retry wakes the queue, which then plans again without it.
        guard !prefetcher.tracker.closeIfLost(retry, of: consumer.name) else { throw .wait }
    }

    /// Retries and unread messages alternate in a group's last slot. Otherwise retries could always occupy it.
    ///
    /// Returns whether an unread message has taken the slot.
    private func addUnread(insteadOf retry: Message, to plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Bool {
        let group = retry.lane.group
        if plan.consumer.settings.collapses(group) { return try addLatest(insteadOf: retry, to: &plan) }
        guard !plan.consumer.settings.ordered else { return false }
        let isLastSlot = !limits.mayLease(.unread, in: group, of: plan.consumer, planned: plan.count(of: group) + 1)
        guard isLastSlot, plan.takesUnread else { return false }
        // It is the unread message's turn only if the lane's previous job was a retry.
        guard let lane = plan.queue.lanes[retry.lane], lane.followsRetry else { return false }
        prefetcher.refresh(lane, of: plan.queue.lanes, watermark: plan.watermark)
        // A visit outside the round: the scheduler is not told, so the lane keeps its place.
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

    /// Up to `limit` retries of one priority whose delay is over. Blocks in the index those whose group may not lease.
    ///
    /// Those that have been due longest are chosen. An ordered consumer with packed retries chooses by id instead.
    ///
    /// - Parameter skipsLeft: how many retries this may still block, which bounds the work of one plan.
    private func dueRetries(_ priority: UInt8, of consumer: Consumer, limit: Int, skipsLeft: inout Int) -> [UInt64] {
        guard let open = context.state.open[consumer.name] else { return [] }
        // In an ordered consumer, no retry may overtake a packed one, because the group of that one is unknown.
        let barrier = limits.orderBarrier(of: consumer)
        var ids: [UInt64] = []
        var blocked: [OpenMessage] = []
        for id in prefetcher.tracker.index.ready(priority, of: consumer.name) {
            if let barrier, id >= barrier { continue }
            guard ids.count < limit, blocked.count < skipsLeft else { break }
            // Without limits for groups, every due retry may be leased.
            guard consumer.settings.limitsGroups else {
                ids.append(id)
                continue
            }
            guard let message = open.detailed[id] else {
                // The index should list only detailed messages. For any other, `addLoaded` checks the limits.
                ids.append(id)
                continue
            }
            guard limits.mayLease(.retry(id), in: message.lane.group, of: consumer, planned: 0) else {
                blocked.append(message)
                continue
            }
            let batchSize = limits.groupBatchSize(of: consumer)
            if batchSize > 1 {
                // This adds no id twice. Only an ordered consumer has group batches, so when the loop reaches a later
                // member, `mayLease` above refuses it: it would overtake the group's first retry.
                ids += groupBatch(startingWith: message, in: open, limit: min(batchSize, limit - ids.count))
            } else {
                ids.append(id)
            }
        }
        prefetcher.tracker.index.block(blocked, of: consumer.name, isOrdered: consumer.settings.ordered)
        skipsLeft -= blocked.count
        // A packed message has no lane, so it gets the priority of messages that were sent without one.
        guard priority == LaneKey.usualPriority, !open.packed.redriven.isEmpty else { return ids }
        return mergingPackedRetries(into: ids, of: consumer, in: open, limit: limit)
    }

    /// With `maxBatchPerGroup`: a retry, and the due retries of its group that directly follow it.
    private func groupBatch(startingWith first: OpenMessage, in open: OpenMessages, limit: Int) -> [UInt64] {
        func isDue(_ id: UInt64) -> Bool {
            guard let message = open.detailed[id] else { return false }
            return message.until <= context.now
        }
        let waiting = open.activity(of: first.lane.group).waiting.ids().prefix(limit)
        return waiting.prefix { $0 == first.id || isDue($0) }
    }

    /// Adds the packed dead letters that were redriven (turned into retries). The index does not list those.
    private func mergingPackedRetries(into ids: [UInt64], of consumer: Consumer, in open: OpenMessages, limit: Int)
        -> [UInt64]
    {
        let isOrdered = consumer.settings.ordered
        // A lease unpacks its messages, which takes space in the replicated state. An ordered consumer always gets one
        // message, because it can lease no other whose ack would free space.
        let space = max(context.state.spaceForLeases(open), isOrdered ? 1 : 0)
        let all = ids + open.packed.ids(.waiting, limit: min(limit, space))
        // An ordered consumer takes the lowest ids, because any of them may be in one group.
        guard !isOrdered else { return Array(all.sorted().prefix(limit)) }
        // Without an order, those that have been due longest go first.
        let timed = all.map { (due: open[$0]?.until ?? context.now, id: $0) }
        let byDueTime = timed.sorted { $0 < $1 }
        return byDueTime.prefix(limit).map { $0.id }
    }
}
