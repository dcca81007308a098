import Messaging

/// Plans a lease by priority, and then commits the plan or rolls it back. See `docs/develop/leasing.md`.
final class LeaseSelector: DispatcherPart {
    /// The first invariant that a plan has broken, if plans are checked.
    private(set) var brokenPlan: String?

    let limits: GroupLimits
    private let unread: UnreadSelector
    private let retries: RetrySelector

    init(_ tracker: OpenTracker, _ positions: LanePositions, _ rates: LeaseRates, _ delays: GroupDelays) {
        limits = GroupLimits(context: tracker.context, rates: rates)
        unread = UnreadSelector(limits: limits, prefetcher: positions.prefetcher, positions: positions, delays: delays)
        retries = RetrySelector(tracker: tracker, unread: unread)
        super.init(tracker.context)
    }

    /// Takes the messages for a request from the queue. Returns nil if the request must wait.
    func select(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer, _ queue: DeliveryQueue) -> LeasePlan? {
        var size = min(waiter.max, consumer.settings.maxLeased - consumer.counts.leased)
        if let rate = consumer.settings.rate { size = min(size, limits.rates.allowance(rate, of: consumer.name)) }
        let floor = unread.positions.unreadFloor(of: consumer)
        var plan = LeasePlan(waiter, consumer, queue, size: size, unreadMax: unreadAllowed(for: consumer), floor: floor)
        guard !consumer.settings.paused, size > 0 else { return plan }
        let missesLanes = unread.positions.discoverLanes(of: queue) && queue.lanes.discovered < waiter.horizon
        if missesLanes, waitsForDiscovery(consumer, queue.lanes) { return nil }

        plan.begin()
        do {
            for priority in LaneKey.priorities.reversed() { try add(UInt8(priority), to: &plan) }
        } catch .stop {
            // The plan is valid as it is.
        } catch {
            plan.rollBack()
            if case .read(let key) = error, let lane = queue.lanes[key] {
                unread.prefetcher.readUnread(of: lane, for: queue)
            }
            if case .yield = error { queues.wake(queue) }
            return nil
        }
        commit(plan)
        // An empty reply would wrongly say that the undiscovered lanes have no message.
        return missesLanes && plan.messages.isEmpty ? nil : plan
    }

    /// Adds the retries and unread messages of one priority. They alternate, so that neither starves the other.
    private func add(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard plan.remaining > 0 else { throw .stop }
        if plan.unreadGoesFirst[priority] == true {
            plan.unreadGoesFirst[priority] = false
            try unread.add(priority, to: &plan)
            try retries.add(priority, to: &plan)
            if limits.batchSize(of: plan.consumer) > 1 {
                // Unread messages fill up the batches that begin with retries.
                for key in plan.retried { plan.queue.lanes.unblock(key.group) }
                try unread.add(priority, to: &plan)
            }
        } else {
            let count = plan.retried.count
            defer { if plan.retried.count > count { plan.unreadGoesFirst[priority] = true } }
            try retries.add(priority, to: &plan)
            try unread.add(priority, to: &plan)
        }
        // Lower priorities wait for the search.
        if let lane = plan.searching { throw plan.messages.isEmpty ? .read(lane.key) : .stop }
    }

    private func commit(_ plan: LeasePlan) {
        if context.environment.tuning.checksPlans, brokenPlan == nil {
            brokenPlan = LeasingInvariants(selector: self).check(plan)
        }
        plan.commit()
        unread.collapser.record(plan.collapsed, of: plan.consumer.name)
        limits.rates.record(plan.messages, leasedTo: plan.consumer)
        if let lane = plan.searching { unread.prefetcher.readUnread(of: lane, for: plan.queue) }
    }

    /// An undiscovered lane may have a higher priority, so requests wait for it, but only for a short time.
    private func waitsForDiscovery(_ consumer: Consumer, _ lanes: LaneSet) -> Bool {
        if lanes.discovery.start == nil { lanes.discovery.start = now }
        // The latest message of a group may be anywhere in the backlog.
        guard !consumer.settings.collapse else { return true }
        return !lanes.discovery.isOverdue(after: context.environment.tuning.discoveryWait, at: now)
    }

    private func unreadAllowed(for consumer: Consumer) -> Int {
        let open = context.state.open[consumer.name]
        guard limits.orderBarrier(of: consumer) == nil, !context.state.isHeldBack(open) else { return 0 }
        // Each retry also takes space in snapshots and checkpoints, which compaction can't reclaim.
        let hasManyRetries = consumer.counts.waiting >= ConsumerLimits.retriesOnFullDisk
        return hasManyRetries && !context.environment.hasSpace(0, true) ? 0 : context.state.spaceForLeases(open)
    }
}
