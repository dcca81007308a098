import DequeModule
import Messaging

/// Adds unread messages to a plan. The scheduler chooses the lanes, and the prefetcher supplies their messages.
struct UnreadSelector {
    private typealias Visit = DeficitRoundRobin<Lane>.Visit

    let limits: GroupLimits
    let prefetcher: Prefetcher
    let positions: LanePositions
    let delays: GroupDelays

    var collapser: Collapser { Collapser(prefetcher: prefetcher, delays: delays) }

    /// Visits the lanes of one priority, until the plan is full or no lane has more.
    func add(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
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

    /// Adds a lane's next message without a visit. Returns whether it had one.
    func addOne(from lane: Lane, to plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Bool {
        prefetcher.refresh(lane, of: plan.queue.lanes, floor: plan.floor)
        switch take(from: lane, for: &plan) {
        case .added: return true
        case .notLoaded(let source):
            guard source.isSearching else { throw .read(source.key) }
            plan.searching = plan.searching ?? source
        case .nothing, .expiryInDoubt: break
        }
        return false
    }

    /// Returns how many messages the visit has added.
    private func serve(_ visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Int {
        let group = visit.flow.key.group
        for count in 0..<visit.allowance {
            guard plan.takesUnread, limits.mayLease(group, of: plan.consumer, planned: plan.count(of: group)) else {
                return count
            }
            switch take(from: visit.flow, for: &plan) {
            case .added: continue
            case .expiryInDoubt where count == 0: throw .stop
            case .notLoaded(let lane) where count == 0: try awaitRead(of: lane, in: visit, for: &plan)
            default: break
            }
            return count
        }
        return visit.allowance
    }

    /// Adds the message that a lane stands for: its first one, or with `collapse` or `ordered` one of its group.
    private func take(from lane: Lane, for plan: inout LeasePlan) -> LeasePlan.Addition {
        let (lanes, group) = (plan.queue.lanes, lane.key.group)
        // A group has a lane for each priority. `earliest` does not see the plan, so it can't continue a batch.
        let continuesBatch = plan.consumer.settings.ordered && plan.count(of: group) > 0
        if continuesBatch, lanes.lanes(of: group).count > 1 { return .nothing }
        if plan.consumer.settings.collapse, !group.text.isEmpty { return collapser.addLatest(for: lane, to: &plan) }
        // Earlier messages of the group inherit the priority. A lane without a cached message may have none to pass on.
        let sharesPriority = plan.consumer.settings.ordered && !lane.unread.isEmpty
        let source = sharesPriority ? prefetcher.earliest(lanes.lanes(of: group), of: lanes, plan.floor) ?? lane : lane
        switch prefetcher.next(in: source, for: &plan) {
        case .end: return .nothing
        case .notLoaded: return .notLoaded(source)
        case .message(let message):
            guard !limits.context.isExpiryInDoubt(message) else { return .expiryInDoubt }
            let isInRange = message.id <= min(lanes.frontier, plan.request.lastID)
            guard isInRange, delays.endOfDelay(of: message, for: plan.consumer) == nil else { return .nothing }
            plan.add(message, from: source)
            return .added
        }
    }

    /// Interrupts the plan, unless the read is part of a search, which may take too long for other lanes to wait.
    private func awaitRead(of lane: Lane, in visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard !lane.isSearching else {
            plan.searching = plan.searching ?? lane
            return
        }
        plan.queue.lanes.scheduler.postpone(visit)
        // A reply must consider the messages that were stored before its request, if the cache can hold them.
        let missesEarlierMessages = lane.scanned < plan.request.horizon && plan.queue.hasCacheSpace
        throw plan.messages.isEmpty || missesEarlierMessages ? .read(lane.key) : .stop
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
        if mayBeDelayed, let first = lane.unread.first, let end = delays.endOfDelay(of: first, for: plan.consumer) {
            delays.wake(group, at: Deadline(end, first.id, plan.consumer.name))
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
