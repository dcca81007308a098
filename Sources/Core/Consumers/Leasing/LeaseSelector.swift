import DequeModule
import Messaging

/// Chooses the messages for a lease request.
///
/// Higher priorities come first. Within a priority, retries come first, except directly after a lease in which they
/// did. The lanes take turns of up to `TurnLength` messages, or of one batch if the consumer has `maxBatchPerGroup`.
final class LeaseSelector: DispatcherPart {
    private enum Step {
        case proceed
        /// The plan is complete, although it may have space left.
        case stop
        /// The request must wait for a read or for the next turn.
        case wait
        /// Like `wait`, but the read is started once the lanes are back in their turns.
        case read(Lane)
    }

    /// The first invariant that a plan has broken, if plans are checked.
    private(set) var brokenPlan: String?

    private let tracker: OpenTracker
    private let reader: QueueReader
    private let positions: LanePositions
    private let rates: LeaseRates
    private let delays: GroupDelays
    private let collapser: Collapser

    init(
        _ tracker: OpenTracker,
        _ reader: QueueReader,
        _ positions: LanePositions,
        _ rates: LeaseRates,
        _ delays: GroupDelays
    ) {
        self.tracker = tracker
        self.reader = reader
        self.positions = positions
        self.rates = rates
        self.delays = delays
        collapser = Collapser(positions)
        super.init(tracker.context)
    }

    /// Takes the messages for a request from the queue. Returns nil if the request must wait.
    func select(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer, _ queue: DeliveryQueue) -> LeasePlan? {
        var wanted = min(waiter.max, consumer.settings.maxLeased - consumer.counts.leased)
        if let rate = consumer.settings.rate { wanted = min(wanted, rates.allowance(rate, of: consumer.name)) }
        let newAllowed = newMessagesAllowed(for: consumer)
        var plan = LeasePlan(for: consumer, wanted: wanted, newAllowed: newAllowed, lastID: waiter.lastID)
        guard !consumer.settings.paused, wanted > 0 else { return plan }
        let missesLanes = positions.discoverLanes(of: queue) && queue.lanes.discovered < waiter.horizon
        if missesLanes, waitsForDiscovery(consumer, queue.lanes) { return nil }
        queue.lanes.turnLength.update(wanted: wanted, consumer.settings, laneCount: queue.lanes.count)

        var step: Step = .proceed
        for priority in LaneKey.priorities.reversed().lazy.map({ UInt8($0) }) {
            guard case .proceed = step else { break }
            step = add(priority, to: &plan, queue, horizon: waiter.horizon)
        }
        switch step {
        case .proceed, .stop:
            if context.environment.tuning.checksPlans, brokenPlan == nil {
                brokenPlan = LeasingInvariants(selector: self).check(plan, from: queue.lanes)
            }
            plan.commit(to: queue)
            collapser.record(plan.collapsed, of: consumer.name)
            let hasRate = consumer.settings.rate != nil || consumer.settings.ratePerGroup != nil
            if hasRate { rates.record(plan.messages, leasedTo: consumer) }
            if !plan.retried.isEmpty { queue.hasLeasedRetries = true }
            if let lane = plan.searching { reader.readUnread(of: lane, for: queue) }
            // An empty reply would wrongly say that the undiscovered lanes have no message.
            return missesLanes && plan.messages.isEmpty ? nil : plan
        case .wait: plan.cancel(in: queue.lanes)
        case .read(let lane):
            plan.cancel(in: queue.lanes)
            reader.readUnread(of: lane, for: queue)
        }
        return nil
    }

    /// An undiscovered lane may have a higher priority, so requests wait for it, but only for a short time.
    private func waitsForDiscovery(_ consumer: Consumer, _ lanes: LaneSet) -> Bool {
        if lanes.discovery.start == nil { lanes.discovery.start = now }
        // The latest message of a group may be anywhere in the backlog.
        guard !consumer.settings.collapse else { return true }
        return !lanes.discovery.isOverdue(after: context.environment.tuning.discoveryWait, at: now)
    }

    /// Adds the retries and unread messages of one priority. They take turns, so that neither starves the other.
    private func add(_ priority: UInt8, to plan: inout LeasePlan, _ queue: DeliveryQueue, horizon: UInt64) -> Step {
        let hasRetries = plan.consumer.counts.waiting > 0
        let unreadGoesFirst = queue.hasLeasedRetries && queue.lanes.unreadGoesFirst.contains(priority)
        var step = Step.proceed
        if unreadGoesFirst {
            if plan.remaining > 0 { plan.nextOrder.append((priority, false)) }
            step = addUnread(priority, to: &plan, queue, horizon: horizon)
            if hasRetries, case .proceed = step { step = addRetries(priority, to: &plan, queue, horizon: horizon) }
            if batchSize(of: plan.consumer) > 1, case .proceed = step {
                // Unread messages fill up the batches that begin with retries.
                for key in plan.retried { queue.lanes.unblock(key.group) }
                step = addUnread(priority, to: &plan, queue, horizon: horizon)
            }
        } else {
            let count = plan.retried.count
            if hasRetries { step = addRetries(priority, to: &plan, queue, horizon: horizon) }
            if plan.retried.count > count { plan.nextOrder.append((priority, true)) }
            if case .proceed = step { step = addUnread(priority, to: &plan, queue, horizon: horizon) }
        }
        // Lower priorities wait for the search.
        guard case .proceed = step, let lane = plan.searching else { return step }
        return plan.messages.isEmpty ? .read(lane) : .stop
    }

    private func newMessagesAllowed(for consumer: Consumer) -> Int {
        let open = context.state.open[consumer.name]
        guard orderBarrier(of: consumer) == nil, !context.state.isHeldBack(open) else { return 0 }
        // Each retry also takes space in snapshots and checkpoints, which compaction can't reclaim.
        let hasManyRetries = consumer.counts.waiting >= ConsumerLimits.retriesOnFullDisk
        return hasManyRetries && !context.environment.hasSpace(0, true) ? 0 : context.state.spaceForLeases(open)
    }

    /// An ordered consumer's first packed retry. Its group is unknown, so no later message may overtake it.
    private func orderBarrier(of consumer: Consumer) -> UInt64? {
        consumer.settings.ordered ? context.state.open[consumer.name]?.packed.redriven.firstID : nil
    }

    /// How many consecutive messages of a group an ordered consumer's lease request may take.
    private func batchSize(of consumer: Consumer) -> Int {
        guard let size = consumer.settings.maxBatchPerGroup, orderBarrier(of: consumer) == nil else { return 1 }
        return size
    }

    /// Whether the group's limit or order forbids leasing a message.
    ///
    /// - Parameters:
    ///   - id: the message, if it is a retry.
    ///   - planned: how many messages of the group are about to be leased.
    func isBlocked(_ group: ExactText, of consumer: Consumer, before id: UInt64 = .max, planned: Int = 0) -> Bool {
        guard let limit = consumer.settings.groupLimit else { return false }
        let activity = context.state.open[consumer.name]?.activity(of: group) ?? GroupActivity()
        guard consumer.settings.ordered else { return activity.leased + planned >= limit }
        // A batch is a prefix of its group: first the retries in id order, then the unread messages.
        let followsRetry = activity.waiting.ids().dropFirst(planned).prefix(1).contains { $0 < id }
        let precedesLeases = activity.leased > 0 && id < (activity.leasedIDs.first ?? 0)
        let isLocked = activity.leased > 0 && !(precedesLeases && consumer.settings.retriesWithinBatch)
        return isLocked || planned >= batchSize(of: consumer) || followsRetry
    }

    private func isAtRate(_ group: ExactText, of consumer: Consumer, planned: Int = 0) -> Bool {
        guard let rate = consumer.settings.ratePerGroup else { return false }
        return planned >= rates.allowance(rate, of: consumer.name, group: group)
    }

    /// Whether the plan may take another message of the group. The parameters are those of `isBlocked`.
    func mayLease(_ group: ExactText, of consumer: Consumer, before id: UInt64 = .max, planned: Int) -> Bool {
        !isBlocked(group, of: consumer, before: id, planned: planned)
            && !isAtRate(group, of: consumer, planned: planned)
    }

    /// Ends a plan that has skipped too many lanes or retries. An empty one continues in the next turn.
    private func pause(_ plan: LeasePlan, _ queue: DeliveryQueue) -> Step {
        guard plan.messages.isEmpty else { return .stop }
        queues.wake(queue)
        return .wait
    }

    // MARK: Unread messages

    /// Gives turns to the lanes of one priority, until the plan is full or no lane has more.
    ///
    /// A lane's first turn moves it from `lanes.turns` to `plan.visited`, from where the plan's `commit` or `cancel`
    /// returns it. A lane that supplies a message joins `served` for another turn. Any other is done for this plan.
    private func addUnread(_ priority: UInt8, to plan: inout LeasePlan, _ queue: DeliveryQueue, horizon: UInt64) -> Step
    {
        let lanes = queue.lanes
        let level = Int(priority)
        guard !lanes.turns[level].isEmpty else { return .proceed }
        let floor = positions.unreadFloor(of: plan.consumer)
        let takesBatches = batchSize(of: plan.consumer) > 1
        var served: Deque<Lane> = []
        while plan.takesNew {
            guard plan.skipsLeft > 0 else { return pause(plan, queue) }
            // Every lane has its first turn before any has a second, except that a lane completes its batch at once.
            let continuesBatch = takesBatches && !served.isEmpty
            let isFirstTurn = !continuesBatch && !lanes.turns[level].isEmpty
            guard let lane = isFirstTurn ? lanes.turns[level].popFirst() : served.popFirst() else { break }
            if isFirstTurn {
                guard staysInTurn(lane, of: plan, queue, floor: floor) else {
                    plan.skipsLeft -= 1
                    continue
                }
                plan.visited.append(lane)
            }
            let group = lane.key.group
            let planned = plan.count(of: group)
            guard mayLease(group, of: plan.consumer, planned: planned) else { continue }
            // A group has one lane for each of its priorities. `earliest` does not see what the plan has taken, so it
            // can't find the second message of a batch among several lanes.
            let batchMaySpanLanes = takesBatches && planned > 0 && lanes.lanes(of: group).count > 1
            guard !batchMaySpanLanes else { continue }
            let source: Lane
            if plan.collapses(lane) {
                guard let behind = addLatest(inGroupOf: lane, to: &plan, queue, horizon: horizon) else { continue }
                source = behind
            } else {
                // In an ordered consumer, a message of high priority lends its turn to the earlier ones of its group.
                // A lane without a cached message may have none that matches.
                let lendsTurn = plan.consumer.settings.ordered && !lane.unread.isEmpty
                source = lendsTurn ? positions.earliest(lanes.lanes(of: group), of: lanes, floor) ?? lane : lane
                while let message = source.firstUnplanned, positions.isUnavailable(message) {
                    plan.pass(firstOf: source)
                    if let loss = positions.loss(of: message) { plan.losses.append((message.id, loss, source)) }
                }
                if let message = source.firstUnplanned {
                    guard !context.isExpiryInDoubt(message) else { return .stop }
                    guard isDue(unread: message, in: plan, lanes) else { continue }
                    plan.add(message, from: source)
                    if lanes.turnLength.value > 1 { completeTurn(of: lane, isFirst: isFirstTurn, in: &plan, lanes) }
                    served.append(lane)
                    continue
                }
            }
            if source.isBehind, source.isSearching {
                // The lane's next read may take long, so the other lanes don't wait for it.
                plan.searching = plan.searching ?? source
            } else if source.isBehind {
                // The lane's next message is on disk. Keep its turn for after the read.
                if isFirstTurn { lanes.turns[level].prepend(plan.visited.removeLast()) }
                // A reply must consider the messages that were stored before its request, if the cache can hold them.
                let missesEarlierMessages = source.scanned < horizon && queue.hasCacheSpace
                return plan.messages.isEmpty || missesEarlierMessages ? .read(source) : .stop
            }
        }
        return .proceed
    }

    /// Takes the rest of a turn, as far as the lane has it cached.
    private func completeTurn(of lane: Lane, isFirst: Bool, in plan: inout LeasePlan, _ lanes: LaneSet) {
        let group = lane.key.group
        let length = isFirst && !lane.hasHadTurn ? 1 : lanes.turnLength.value
        let start = 1 + (isFirst ? lane.turnProgress : 0)
        var count = start
        while count < length, plan.takesNew, let message = lane.firstUnplanned {
            let isWithinLimits = mayLease(group, of: plan.consumer, planned: plan.count(of: group))
            guard isWithinLimits, isReady(unread: message, in: plan, lanes) else { break }
            plan.add(message, from: lane)
            count += 1
        }
        lanes.turns[Int(lane.key.priority)].chargeOld(count - start)
        let isInterrupted = count < length && !plan.takesNew
        plan.lastTurn = (lane, isInterrupted ? count : 0)
    }

    private func addLatest(inGroupOf lane: Lane, to plan: inout LeasePlan, _ queue: DeliveryQueue, horizon: UInt64)
        -> Lane?
    {
        let consumer = plan.consumer
        return collapser.addLatest(inGroupOf: lane, to: &plan, queue, horizon: horizon) {
            delays.endOfDelay(of: $0, for: consumer) == nil
        }
    }

    private func isDue(unread message: Message, in plan: LeasePlan, _ lanes: LaneSet) -> Bool {
        message.id <= min(lanes.frontier, plan.lastID) && delays.endOfDelay(of: message, for: plan.consumer) == nil
    }

    private func isReady(unread message: Message, in plan: LeasePlan, _ lanes: LaneSet) -> Bool {
        !positions.isUnavailable(message) && !context.isExpiryInDoubt(message)
            && isDue(unread: message, in: plan, lanes)
    }

    /// Sets aside a lane that is finished or blocked, and returns false in that case.
    private func staysInTurn(_ lane: Lane, of plan: LeasePlan, _ queue: DeliveryQueue, floor: UInt64) -> Bool {
        let (consumer, group) = (plan.consumer, lane.key.group)
        // Don't remove messages that the plan has already taken, through another lane of the group.
        if lane.planned == 0 { positions.refresh(lane, of: queue.lanes, floor: floor) }
        if lane.isFinished {
            lane.place = .idle
            positions.retire(lane, of: queue)
            return false
        }
        // Count the retries that start a batch, but don't set a lane aside because the plan has filled that batch.
        let planned = min(plan.count(of: group), batchSize(of: consumer) - 1)
        let mayBeDelayed = consumer.settings.delay != nil && !lane.isCollapsing
        if mayBeDelayed, let first = lane.unread.first, let end = delays.endOfDelay(of: first, for: consumer) {
            delays.wake(group, at: Deadline(end, first.id, consumer.name))
        } else if !isBlocked(group, of: consumer, planned: planned), !isAtRate(group, of: consumer) {
            return true
        }
        queue.lanes.block(lane)
        // A failing group may stay blocked for hours, and must not keep the others from using the cache.
        if !queue.mayPrefetch, queue.lanes.count > 1 { lane.clearCache() }
        return false
    }

    // MARK: Retries

    private func addRetries(_ priority: UInt8, to plan: inout LeasePlan, _ queue: DeliveryQueue, horizon: UInt64)
        -> Step
    {
        let consumer = plan.consumer
        guard plan.remaining > 0 else { return .stop }
        let ids = retries(priority, of: consumer, limit: plan.remaining, skipsLeft: &plan.skipsLeft)
        let mayHaveMore = ids.count >= plan.remaining && consumer.settings.limitsGroups
        let start = plan.messages.count
        defer { plan.sort(from: start) }
        for id in ids where plan.remaining > 0 && id <= plan.lastID {
            guard let message = queue.loaded[id] else {
                // If the cache is full, return fewer messages instead of reading more.
                if !plan.messages.isEmpty, queues.isCacheFull { return .stop }
                readRetries(priority, for: &plan, queue)
                return .wait
            }
            guard !context.isExpiryInDoubt(message) else { return .stop }
            guard !tracker.closeIfLost(message, of: consumer.name) else { return .wait }
            let group = message.lane.group
            guard mayLease(group, of: consumer, before: id, planned: plan.count(of: group)) else {
                if orderBarrier(of: consumer) == nil { continue } else { break }
            }
            if let lane = laneOwedLastLease(before: message, in: plan, queue) {
                if plan.collapses(lane) {
                    let count = plan.messages.count
                    let behind = addLatest(inGroupOf: lane, to: &plan, queue, horizon: horizon)
                    if let behind, !behind.isSearching { return .read(behind) }
                    plan.searching = plan.searching ?? behind
                    if plan.messages.count > count { continue }
                } else if let next = lane.firstUnplanned {
                    if isReady(unread: next, in: plan, queue.lanes) {
                        plan.add(next, from: lane)
                        continue
                    }
                } else if lane.isBehind, !lane.isSearching {
                    return .read(lane)
                }
            }
            plan.add(retry: message)
        }
        // The plan itself has blocked some of the listed retries. Lower priorities must not overtake the unlisted ones.
        if mayHaveMore, plan.remaining > 0, !plan.messages.isEmpty { return .stop }
        return plan.skipsLeft > 0 ? .proceed : pause(plan, queue)
    }

    /// The retry's lane, if an unread message should get the last lease that its group's limits allow. Otherwise
    /// retries could keep the group at its limit whenever the lane's turn comes.
    private func laneOwedLastLease(before retry: Message, in plan: LeasePlan, _ queue: DeliveryQueue) -> Lane? {
        let consumer = plan.consumer
        let group = retry.lane.group
        let isLastLease =
            !consumer.settings.ordered && !mayLease(group, of: consumer, planned: plan.count(of: group) + 1)
        guard isLastLease, plan.takesNew, let lane = queue.lanes[retry.lane], lane.followsRetry else { return nil }
        if lane.planned == 0 { positions.refresh(lane, of: queue.lanes, floor: positions.unreadFloor(of: consumer)) }
        return lane
    }

    private func readRetries(_ priority: UInt8, for plan: inout LeasePlan, _ queue: DeliveryQueue) {
        guard !queue.isReading else { return }
        // The list of retries begins with those that the plan already has.
        let wanted = plan.messages.count + plan.remaining
        let limit = queue.mayPrefetch ? max(wanted, queue.prefetch) : wanted
        var skipsLeft = Self.stepsPerTurn
        let ids = retries(priority, of: plan.consumer, limit: limit, skipsLeft: &skipsLeft)
        reader.read(.ids(ids.filter { queue.loaded[$0] == nil }.sorted()), for: queue)
    }

    /// The first waiting messages of one priority whose delay is over. Those of blocked groups are set aside.
    private func retries(_ priority: UInt8, of consumer: Consumer, limit: Int, skipsLeft: inout Int) -> [UInt64] {
        guard let open = context.state.open[consumer.name] else { return [] }
        let barrier = orderBarrier(of: consumer) ?? .max
        var ids: [UInt64] = []
        var blocked: [OpenMessage] = []
        for id in tracker.index.ready(priority, of: consumer.name) where id < barrier {
            guard ids.count < limit, blocked.count < skipsLeft else { break }
            let message = consumer.settings.limitsGroups ? open.detailed[id] : nil
            if let message, !mayLease(message.lane.group, of: consumer, before: id, planned: 0) {
                blocked.append(message)
            } else if let message, case let size = batchSize(of: consumer), size > 1 {
                // The others of the batch are blocked by its first message, so they are not listed twice.
                let batch = open.activity(of: message.lane.group).waiting.ids().prefix(min(size, limit - ids.count))
                ids += batch.prefix { $0 == id || open.detailed[$0].map { $0.until <= now } == true }
            } else {
                ids.append(id)
            }
        }
        tracker.index.block(blocked, of: consumer.name, isOrdered: consumer.settings.ordered)
        skipsLeft -= blocked.count
        guard priority == LaneKey.usualPriority, !open.packed.redriven.isEmpty else { return ids }
        // An ordered consumer always gets one, because no other message can be leased to free space.
        let space = max(context.state.spaceForLeases(open), consumer.settings.ordered ? 1 : 0)
        let packed = open.packed.ids(.waiting, limit: min(limit, space))
        guard !consumer.settings.ordered else { return Array((ids + packed).sorted().prefix(limit)) }
        let byDueTime = (ids + packed).map { (due: open[$0]?.until ?? now, id: $0) }.sorted { $0 < $1 }
        return byDueTime.prefix(limit).map { $0.id }
    }
}
