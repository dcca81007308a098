import TandemBroker
import TandemCollections

/// Plans a lease by priority, and then commits the plan or rolls it back. See `docs/develop/leasing.md`.
///
/// `QueueServer` calls `select` for each waiter, and then grants the leases of the plan that it returns. To *commit* a
/// plan only takes its messages out of their lanes. It is not a commit of the log.
///
/// For each priority, `addRetries` and `addUnread` add messages to a `LeasePlan`. Each has a file of its own. They end
/// the planning early by throwing: `.stop` leases what the plan has, and `.wait` rolls it back, usually for a read.
struct LeaseSelector {
    let context: DispatchContext
    let limits: GroupLimits
    let positions: LanePositions

    var prefetcher: Prefetcher { positions.prefetcher }

    /// Takes the messages for a request from the queue.
    ///
    /// - Returns: a committed plan, which is empty if nothing is available; nil if that is not known yet, usually until
    ///   a read completes.
    func select(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer, _ queue: DeliveryQueue) -> LeasePlan? {
        var plan = LeasePlan(
            for: waiter,
            consumer,
            queue,
            size: leaseSize(for: waiter, consumer),
            unreadMax: unreadAllowed(for: consumer),
            watermark: positions.watermark(of: consumer)
        )
        guard !consumer.settings.paused, plan.size > 0 else { return plan }
        let isDiscovering = positions.discoverLanes(of: queue)
        // Whether messages from before the request may be in lanes that are not known yet.
        let missesLanes = isDiscovering && queue.lanes.discovered < waiter.horizon
        if missesLanes, waitsForDiscovery(consumer, queue.lanes) { return nil }

        plan.begin()
        let isReady = fill(&plan)
        if isReady {
            commit(plan)
        } else {
            rollBack(plan)
        }
        if let lane = plan.laneToRead { prefetcher.readUnread(of: lane, for: queue) }
        guard isReady else { return nil }
        // An empty reply would wrongly say that the undiscovered lanes have no message.
        return missesLanes && plan.messages.isEmpty ? nil : plan
    }

    /// Adds messages from the highest priority down. Returns false if the request must wait.
    private func fill(_ plan: inout LeasePlan) -> Bool {
        do {
            for priority in LaneKey.priorities.reversed() { try add(UInt8(priority), to: &plan) }
            return true
        } catch {
            return error == .stop
        }
    }

    /// Adds the retries and unread messages of one priority. They alternate, so that neither starves the other.
    private func add(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard plan.remaining > 0 else { throw .stop }
        if plan.unreadGoesFirst[priority, default: false] {
            try addUnreadFirst(priority, to: &plan)
        } else {
            try addRetriesFirst(priority, to: &plan)
        }
        // Lower priorities wait for a lane that is searching. Lease what the plan has, or else wait for the read.
        if plan.laneToRead != nil { throw plan.messages.isEmpty ? .wait : .stop }
    }

    private func addRetriesFirst(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        let earlierRetries = plan.retried.count
        defer {
            let hasAddedRetries = plan.retried.count > earlierRetries
            if hasAddedRetries { plan.unreadGoesFirst[priority] = true }
        }
        try addRetries(priority, to: &plan)
        try addUnread(priority, to: &plan)
    }

    private func addUnreadFirst(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        plan.unreadGoesFirst[priority] = false
        try addUnread(priority, to: &plan)
        try addRetries(priority, to: &plan)
        guard limits.groupBatchSize(of: plan.consumer) > 1 else { return }
        // Unread messages fill up the group batches that begin with retries.
        for key in plan.retried { plan.queue.lanes.unblock(key.group) }
        try addUnread(priority, to: &plan)
    }

    private func commit(_ plan: LeasePlan) {
        if context.environment.tuning.checksPlans {
            LeasingInvariants(context: context, limits: limits).requireValid(plan)
        }
        plan.commit()
        recordCollapse(of: plan.collapsed, from: plan.consumer.name)
        if plan.consumer.settings.collapse { closeRetries(replacedBy: plan) }
        limits.record(plan.messages, leasedTo: plan.consumer)
    }

    private func rollBack(_ plan: LeasePlan) {
        plan.rollBack()
        // A plan may set aside only `skipsLeft` empty or blocked lanes and retries. One that has reached this bound may
        // wait for no read, so nothing else would wake its queue.
        if !plan.hasSkipsLeft { context.queues.wake(plan.queue) }
    }

    /// An undiscovered lane may have a higher priority, so requests wait for it, but only for a short time.
    private func waitsForDiscovery(_ consumer: Consumer, _ lanes: LaneSet) -> Bool {
        if lanes.discovery.firstNeededAt == nil { lanes.discovery.firstNeededAt = context.now }
        // With `collapse` they wait for all lanes, because a group's latest message may be anywhere in the backlog.
        guard !consumer.settings.collapse else { return true }
        return !lanes.discovery.isOverdue(after: context.environment.tuning.discoveryWait, at: context.now)
    }

    /// The request's `max`, or less if `maxLeased` or `rate` allows no more.
    private func leaseSize(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer) -> Int {
        let freeSlots = consumer.settings.maxLeased - consumer.counts.leased
        let size = min(waiter.max, freeSlots)
        guard let allowance = limits.rateAllowance(of: consumer) else { return size }
        return min(size, allowance)
    }

    /// How many unread messages a lease may take. Each of them adds an open message to the state.
    func unreadAllowed(for consumer: Consumer) -> Int {
        let open = context.state.open[consumer.name]
        let mustRetryFirst = limits.orderBarrier(of: consumer) != nil
        guard !mustRetryFirst else { return 0 }
        let hasTooManyOpen = context.state.isHeldBack(open)
        guard !hasTooManyOpen else { return 0 }
        // Each retry also takes space in snapshots and checkpoints, which compaction can't reclaim.
        let hasManyRetries = consumer.counts.waiting >= ConsumerLimits.retriesOnFullDisk
        if hasManyRetries, context.isReserveExhausted { return 0 }
        return context.state.spaceForLeases(open)
    }
}

extension DispatchContext {
    /// Whether the disks are full, including the space that is reserved for workers.
    fileprivate var isReserveExhausted: Bool {
        let usingReserve = true
        return !environment.hasSpace(0, usingReserve)
    }
}
