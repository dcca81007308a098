import Messaging

/// Plans a lease by priority, and then commits the plan or rolls it back. See `docs/develop/leasing.md`.
struct LeaseSelector {
    let context: DispatchContext
    let limits: GroupLimits
    let positions: LanePositions

    var prefetcher: Prefetcher { positions.prefetcher }

    /// Takes the messages for a request from the queue. Returns nil if the request must wait.
    func select(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer, _ queue: DeliveryQueue) -> LeasePlan? {
        let (settings, lanes) = (consumer.settings, queue.lanes)
        let size = min(waiter.max, settings.maxLeased - consumer.counts.leased, limits.allowance(of: consumer))
        let floor = positions.unreadFloor(of: consumer)
        let space = unreadAllowed(for: consumer)
        var plan = LeasePlan(waiter: waiter, consumer: consumer, queue: queue, floor: floor, size: size, space: space)
        guard !settings.paused, size > 0 else { return plan }
        let missesLanes = positions.discoverLanes(of: queue) && lanes.discovered < waiter.horizon
        if missesLanes, waitsForDiscovery(consumer, lanes) { return nil }

        let groupLimit = min(settings.groupLimit ?? .max, settings.ratePerGroup?.count ?? .max)
        lanes.scheduler.begin(size: size, flowLimit: settings.collapse ? 1 : groupLimit, flowCount: lanes.count)
        let before = (credits: lanes.scheduler.credits, unreadGoesFirst: lanes.unreadGoesFirst)
        defer { if let lane = plan.unloaded { prefetcher.readUnread(of: lane, for: queue) } }
        do {
            for priority in LaneKey.priorities.reversed() { try add(UInt8(priority), to: &plan) }
        } catch .stop {
            // The plan is valid as it is.
        } catch {
            for message in plan.passed { message.lane.planned = 0 }
            lanes.scheduler.rollBack(to: before.credits)
            lanes.unreadGoesFirst = before.unreadGoesFirst
            if plan.skipsLeft <= 0 { context.queues.wake(queue) }
            return nil
        }
        if context.environment.tuning.checksPlans { LeasingInvariants(context: context, limits: limits).check(plan) }
        plan.commit()
        recordCollapse(of: plan.collapsed, from: consumer.name)
        limits.record(plan.messages, leasedTo: consumer)
        // An empty reply would wrongly say that the undiscovered lanes have no message.
        return missesLanes && plan.messages.isEmpty ? nil : plan
    }

    /// Adds the retries and unread messages of one priority. They alternate, so that neither starves the other.
    private func add(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard plan.remaining > 0 else { throw .stop }
        let lanes = plan.queue.lanes
        let isUnreadFirst = lanes.unreadGoesFirst[priority] == true
        let count = plan.retried.count
        defer { if isUnreadFirst || plan.retried.count > count { lanes.unreadGoesFirst[priority] = !isUnreadFirst } }
        if isUnreadFirst { try addUnread(priority, to: &plan) }
        try addRetries(priority, to: &plan)
        // Unread messages fill up the batches that begin with retries.
        let fillsBatches = isUnreadFirst && limits.batchSize(of: plan.consumer) > 1
        for key in plan.retried where fillsBatches { lanes.unblock(key.group) }
        if !isUnreadFirst || fillsBatches { try addUnread(priority, to: &plan) }
        // Lower priorities wait for the search.
        if plan.unloaded != nil { throw plan.messages.isEmpty ? .wait : .stop }
    }

    /// An undiscovered lane may have a higher priority, so requests wait for it, but only for a short time.
    private func waitsForDiscovery(_ consumer: Consumer, _ lanes: LaneSet) -> Bool {
        let start = lanes.discoveryStart ?? context.now
        lanes.discoveryStart = start
        let isOverdue = lanes.readLimit != nil && context.now >= start.adding(context.environment.tuning.discoveryWait)
        // The latest message of a group may be anywhere in the backlog.
        return consumer.settings.collapse || !isOverdue
    }

    func unreadAllowed(for consumer: Consumer) -> Int {
        let open = context.state.open[consumer.name]
        guard limits.orderBarrier(of: consumer) == nil, !context.state.isHeldBack(open) else { return 0 }
        // Each retry also takes space in snapshots and checkpoints, which compaction can't reclaim.
        let hasManyRetries = consumer.counts.waiting >= ConsumerLimits.retriesOnFullDisk
        return hasManyRetries && !context.environment.hasSpace(0, true) ? 0 : context.state.spaceForLeases(open)
    }
}
