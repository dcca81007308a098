import DequeModule
import TandemBroker

/// Adds unread messages to a plan. The scheduler chooses the lanes, and the prefetcher supplies their messages.
///
/// A visit ends in one of three ways. The lane supplies messages and is *charged* for them. Or it is empty, delayed or
/// at a limit, and is *suspended*: it leaves the round. Or it must be read first, and its visit is *postponed*.
///
///     addUnread ─┬─► prepareSuspension       Must the lane leave the round?
///                └─► serve ─┬─► next         Which message follows?
///                           └─► awaitRead    It is on disk: wait, stop, or try other lanes?
extension LeaseSelector {
    typealias Visit = DeficitRoundRobin<Lane>.Visit

    /// Visits the lanes of one priority, until the plan is full or no lane has more.
    ///
    /// - Throws: `.stop` to lease what the plan has so far, or `.wait` to roll it back and plan again later.
    func addUnread(_ priority: UInt8, to plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        let scheduler = plan.queue.lanes.scheduler
        guard scheduler.hasFlows(at: Int(priority)) else { return }
        let takesGroupBatches = limits.groupBatchSize(of: plan.consumer) > 1
        while plan.takesUnread {
            try plan.requireSkipsLeft()
            guard let visit = scheduler.next(at: Int(priority), drainsFlows: takesGroupBatches) else { return }
            // `isFirst` means the first visit in this plan, and `flow` is the lane.
            if visit.isFirst, let state = prepareSuspension(of: visit.flow, in: plan) {
                scheduler.suspend(visit, as: state)
                plan.skipsLeft -= 1
                continue
            }
            let count = try serve(visit, for: &plan)
            scheduler.charge(visit, jobs: count, isLeaseFull: !plan.takesUnread)
        }
    }

    /// Adds the messages of one visit, and returns their number. It throws only if it has added none.
    func serve(_ visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) -> Int {
        let group = visit.flow.key.group
        var count = 0
        while count < visit.allowance, plan.takesUnread {
            let planned = plan.count(of: group)
            guard limits.mayLease(.unread, in: group, of: plan.consumer, planned: planned) else { return count }
            switch next(for: visit.flow, in: &plan) {
            case .message(let message, let lane):
                // The message may have expired. Until the time is trusted, it can be neither leased nor skipped.
                if context.isExpiryInDoubt(message) {
                    if count == 0 { throw .stop }
                    return count
                }
                plan.add(message, from: lane)
                count += 1
            case .notLoaded(let lane):
                if count == 0 { try awaitRead(of: lane, in: visit, for: &plan) }
                return count
            case .end:
                return count
            }
        }
        return count
    }

    /// The lane's first message. With `collapse` it is the group's latest instead, and with `ordered` its oldest.
    private func next(for lane: Lane, in plan: inout LeasePlan) -> Prefetcher.Next {
        let lanes = plan.queue.lanes
        let group = lane.key.group
        // A group has a lane for each priority, and `earliest` below finds the one with its oldest message. That
        // ignores what the plan has taken, so a group with several lanes can't continue a group batch.
        let continuesGroupBatch = plan.consumer.settings.ordered && plan.count(of: group) > 0
        if continuesGroupBatch, lanes.lanes(of: group).count > 1 { return .end }
        if plan.consumer.settings.collapse, lane.hasGroup { return skipToLatest(for: lane, in: &plan) }

        // An ordered group supplies its oldest message, which thus inherits this lane's priority. That requires a
        // cached message, because the lane may otherwise turn out to be empty.
        let sharesPriority = plan.consumer.settings.ordered && !lane.unread.isEmpty
        var source = lane
        if sharesPriority, let earliest = prefetcher.earliest(lanes.lanes(of: group), of: lanes, plan.watermark) {
            source = earliest
        }
        let next = prefetcher.next(in: source, for: &plan)
        guard case .message(let message, _) = next else { return next }
        // Beyond the frontier, an older message of the group may be in a lane that is not discovered yet.
        guard message.id <= lanes.frontier, plan.waiter.isInRange(message.id) else { return .end }
        let isDelayed = limits.endOfDelay(of: message, for: plan.consumer) != nil
        return isDelayed ? .end : next
    }

    /// Interrupts the plan for a lane that must be read. A searching lane may need many reads, so the plan only notes
    /// it, and continues with the other lanes.
    private func awaitRead(of lane: Lane, in visit: Visit, for plan: inout LeasePlan) throws(LeasePlan.Interruption) {
        guard !lane.isSearching else {
            if plan.laneToRead == nil { plan.laneToRead = lane }
            return
        }
        plan.queue.lanes.scheduler.postpone(visit)
        // A reply must consider the messages that were stored before its request, if the cache can hold them.
        let missesEarlierMessages = lane.scanned < plan.waiter.horizon && plan.queue.hasCacheSpace
        guard plan.messages.isEmpty || missesEarlierMessages else { throw .stop }
        plan.laneToRead = lane
        throw .wait
    }

    // MARK: Leaving the round

    /// Prepares an empty, delayed or limited lane to leave the round, and returns its new state. Nil for any other.
    private func prepareSuspension(of lane: Lane, in plan: LeasePlan) -> Flow.State? {
        let queue = plan.queue
        prefetcher.refresh(lane, of: queue.lanes, watermark: plan.watermark)
        if lane.isFinished {
            positions.retire(lane, of: queue)
            return .idle
        }
        if let end = endOfDelay(of: lane, for: plan.consumer) {
            limits.unblock(lane.key.group, at: end)
        } else {
            // A limit needs no timer here. The end of a lease or of a rate's period unblocks the group.
            guard isAtLimit(lane.key.group, in: plan) else { return nil }
        }
        // A failing group may stay blocked for hours, and must not keep the others from using the cache.
        let competesForCache = !queue.mayPrefetch && queue.lanes.count > 1
        if competesForCache, lane.planned == 0 { lane.clearCache() }
        return .blocked
    }

    /// When the lane's first message has waited for the consumer's `delay`; nil if the lane need not wait.
    private func endOfDelay(of lane: Lane, for consumer: Consumer) -> Deadline? {
        guard consumer.settings.delay != nil, !lane.isCollapsing else { return nil }
        guard let first = lane.unread.first, let end = limits.endOfDelay(of: first, for: consumer) else { return nil }
        return Deadline(end, first.id, consumer.name)
    }

    /// Whether the group may lease no unread message, both with and without the plan's messages.
    ///
    /// The plan may be rolled back, so it must not block a group. It can free one, by taking the group's retries.
    private func isAtLimit(_ group: ExactText, in plan: LeasePlan) -> Bool {
        if limits.mayLease(.unread, in: group, of: plan.consumer, planned: 0) { return false }
        // A move task plans without `collapse`, so it waits for a retry that a worker's lease would replace.
        if let own = context[plan.consumer.name], own.settings.collapse, !plan.consumer.settings.collapse {
            return !limits.mayLease(.unread, in: group, of: own, planned: 0)
        }
        let planned = plan.count(of: group)
        let isFreedByPlan = planned > 0 && limits.mayLease(.unread, in: group, of: plan.consumer, planned: planned)
        return !isFreedByPlan
    }
}
