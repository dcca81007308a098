import DequeModule
import Messaging

/// Adds unread messages to a plan. The scheduler chooses the lanes, and the prefetcher supplies their messages.
extension LeaseSelector {
    typealias Visit = DeficitRoundRobin<Lane>.Visit

    /// Visits the lanes of one priority, until the plan is full or no lane has more.
    func addUnread(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        let scheduler = plan.queue.lanes.scheduler
        guard scheduler.hasFlows(at: Int(priority)) else { return }
        let takesBatches = limits.batchSize(of: plan.consumer) > 1
        while plan.takesUnread {
            try plan.requireSkipsLeft()
            guard let visit = scheduler.next(at: Int(priority), drainsFlows: takesBatches) else { return }
            if visit.isFirst, let state = suspension(of: visit.flow, in: plan) {
                scheduler.suspend(visit, as: state)
                plan.skipsLeft -= 1
                continue
            }
            let count = try serve(visit, for: &plan)
            scheduler.charge(visit, jobs: count, isLeaseFull: !plan.takesUnread)
        }
    }

    /// Returns how many messages the visit has added.
    func serve(_ visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Int {
        let group = visit.flow.key.group
        for count in 0..<visit.allowance {
            let planned = plan.count(of: group)
            guard plan.takesUnread, limits.mayLease(group, of: plan.consumer, planned: planned) else { return count }
            switch next(for: visit.flow, in: &plan) {
            case .message(let message, let lane) where !context.isExpiryInDoubt(message):
                plan.add(message, from: lane)
                continue
            case .message where count == 0: throw .stop
            case .notLoaded(let lane) where count == 0: try awaitRead(of: lane, in: visit, for: &plan)
            default: break
            }
            return count
        }
        return visit.allowance
    }

    /// The message that a lane stands for: its first one, or with `collapse` or `ordered` one of its group.
    private func next(for lane: Lane, in plan: inout LeasePlan) -> Prefetcher.Next {
        let (lanes, group) = (plan.queue.lanes, lane.key.group)
        // A group has a lane for each priority. `earliest` does not see the plan, so it can't continue a batch.
        let continuesBatch = plan.consumer.settings.ordered && plan.count(of: group) > 0
        if continuesBatch, lanes.lanes(of: group).count > 1 { return .end }
        if plan.consumer.settings.collapse, !group.text.isEmpty { return skipToLatest(for: lane, in: &plan) }
        // Earlier messages of the group inherit the priority. A lane without a cached message may have none to pass on.
        let sharesPriority = plan.consumer.settings.ordered && !lane.unread.isEmpty
        let source = sharesPriority ? prefetcher.earliest(lanes.lanes(of: group), of: lanes, plan.floor) ?? lane : lane
        let next = prefetcher.next(in: source, for: &plan)
        guard case .message(let message, _) = next else { return next }
        let isInRange = message.id <= min(lanes.frontier, plan.waiter.lastID)
        return isInRange && limits.endOfDelay(of: message, for: plan.consumer) == nil ? next : .end
    }

    /// Interrupts the plan, unless the read is part of a search, which may take too long for other lanes to wait.
    private func awaitRead(of lane: Lane, in visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard !lane.isSearching else {
            plan.unloaded = plan.unloaded ?? lane
            return
        }
        if visit.isFirst { plan.queue.lanes.scheduler.suspend(visit, as: visit.flow.state) }
        // A reply must consider the messages that were stored before its request, if the cache can hold them.
        let missesEarlierMessages = lane.scanned < plan.waiter.horizon && plan.queue.hasCacheSpace
        guard plan.messages.isEmpty || missesEarlierMessages else { throw .stop }
        plan.unloaded = lane
        throw .wait
    }

    /// Prepares an empty, delayed or limited lane to leave the round, and returns its new state. Nil for any other.
    private func suspension(of lane: Lane, in plan: LeasePlan) -> Flow.State? {
        let (queue, group) = (plan.queue, lane.key.group)
        prefetcher.refresh(lane, of: queue.lanes, floor: plan.floor)
        if lane.isFinished {
            positions.retire(lane, of: queue)
            return .idle
        }
        let mayBeDelayed = plan.consumer.settings.delay != nil && !lane.isCollapsing
        if mayBeDelayed, let first = lane.unread.first, let end = limits.endOfDelay(of: first, for: plan.consumer) {
            limits.wake(group, at: Deadline(end, first.id, plan.consumer.name))
        } else {
            // The plan may be rolled back, so it must not block a lane. It can free one, by taking the group's retries.
            let planned = plan.count(of: group)
            if limits.mayLease(group, of: plan.consumer, planned: 0) { return nil }
            if planned > 0, limits.mayLease(group, of: plan.consumer, planned: planned) { return nil }
        }
        // A failing group may stay blocked for hours, and must not keep the others from using the cache.
        if !queue.mayPrefetch, queue.lanes.count > 1, lane.planned == 0 { lane.clearCache() }
        return .blocked
    }
}
