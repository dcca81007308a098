import DequeModule
import TandemBroker
import TandemCollections

/// Checks what the primary keeps in memory for leasing against the replicated state. Only the simulator and tests do.
///
/// A `Lane` caches a queue's unread messages of one group and priority. A `LeasePlan` holds the messages chosen for one
/// lease request so far. `Consumers.docc` has the other terms.
///
/// The methods that return a string describe a broken invariant, or return nil if all hold.
struct LeasingInvariants {
    let context: DispatchContext
    let limits: GroupLimits

    /// What must hold between two turns: the timers agree with the open messages, and each queue's lanes are sound.
    func check(_ tracker: OpenTracker) -> String? {
        // A deadline that outlived a change of its message would end a lease early.
        for (deadline, _) in tracker.index.deadlines {
            guard let message = context.state.open[deadline.consumer]?[deadline.id] else { continue }
            if message.until.millisecondsSinceEpoch != deadline.time { return "\(message) has a stale deadline" }
        }
        for (_, queue) in context.queues.byName {
            if let broken = checkLanes(of: queue) { return "in \(queue.name.text), \(broken)" }
        }
        return nil
    }

    /// The queue's counts are right, its cache lists each lane that holds messages, and each lane passes the checks
    /// below.
    private func checkLanes(of queue: DeliveryQueue) -> String? {
        guard let consumer = context[queue.name] else { return "the queue has outlived its consumer" }
        let lanes = queue.lanes.all.sorted { $0.key < $1.key }
        let cache = queue.cache
        // `LaneSet.count` omits the plain lane, which holds the messages without a group or priority.
        guard lanes.count == queue.lanes.count + 1 else { return "the lanes are miscounted" }
        if let broken = checkSize(of: cache, with: lanes) { return broken }
        for lane in lanes {
            let isListed = cache.lanes[ObjectIdentifier(lane)] != nil
            if !lane.unread.isEmpty, !isListed { return "eviction would miss a lane" }
            let broken = checkState(of: lane, in: queue.lanes, consumer) ?? checkMessages(of: lane, consumer)
            if let broken { return "\(lane.key) \(broken)" }
        }
        return nil
    }

    /// The cache counts the size of all messages that it or a lane holds.
    private func checkSize(of cache: MessageCache, with lanes: [Lane]) -> String? {
        let cached = lanes.flatMap(\.unread) + cache.loaded.values
        let bytes = cached.reduce(0) { $0 + $1.approximateBytes }
        guard bytes == cache.bytes else { return "\(bytes) bytes are cached, but \(cache.bytes) are counted" }
        return nil
    }

    /// A lane with unread messages is scheduled exactly once, unless a limit holds it back.
    private func checkState(of lane: Lane, in lanes: LaneSet, _ consumer: Consumer) -> String? {
        guard lane.planned == 0 else { return "belongs to a plan that has ended" }
        let entries = lanes.scheduler.upcoming(at: lane.priority).count { $0 === lane }
        guard entries == (lane.isActive ? 1 : 0) else { return "is \(lane.state) with \(entries) entries" }
        switch lane.state {
        case .new, .old: return nil
        case .idle: return lane.isFinished ? nil : "is idle with unread messages"
        case .blocked:
            let isLimited = !limits.mayLease(.unread, in: lane.key.group, of: consumer, planned: 0)
            return isLimited || consumer.settings.delay != nil ? nil : "is blocked without a reason"
        }
    }

    /// A lane caches only its own unread messages, in order.
    private func checkMessages(of lane: Lane, _ consumer: Consumer) -> String? {
        var previous: UInt64 = 0
        for message in lane.unread {
            let isWithinScannedIDs = message.id <= lane.scanned
            guard previous < message.id, isWithinScannedIDs else { return "has \(message.id) out of order" }
            previous = message.id
            guard message.lane == lane.key else { return "has \(message.id) of another lane" }
            // The lane drops the messages before the consumer's position only at its next visit.
            let awaitsRefresh = message.id <= context.unreadAfter(consumer)
            guard awaitsRefresh || isUnread(message, by: consumer) else { return "has \(message.id), which was read" }
        }
        return nil
    }

    /// Ends the process unless a plan that is about to be committed takes each message once, and keeps lanes in order.
    func requireValid(_ plan: LeasePlan) {
        let consumer = plan.consumer
        let lanes = plan.queue.lanes
        let ids = plan.messages.map(\.id)
        precondition(plan.remaining >= 0, "a plan takes too much: \(ids)")
        precondition(Set(ids).count == ids.count, "a plan takes a message twice: \(ids)")
        var lastByLane: [LaneKey: UInt64] = [:]
        for message in plan.messages {
            precondition(plan.waiter.isInRange(message.id), "a plan takes \(message.id), which is too recent")
            let isRetry = context.state.open[consumer.name]?[message.id]?.state == .waiting
            if isRetry { continue }
            precondition(isUnread(message, by: consumer), "a plan takes \(message.id) again")
            precondition(message.id <= lanes.frontier, "a plan takes \(message.id) beyond the known lanes")
            let previous = lastByLane.updateValue(message.id, forKey: message.lane) ?? 0
            precondition(previous < message.id, "a plan reorders a lane: \(ids)")
        }
    }

    /// Whether a new primary would deliver the message for the first time.
    private func isUnread(_ message: Message, by consumer: Consumer) -> Bool {
        let cursor = context.state.lanes[consumer.name]?.unreadAfter(in: message.lane) ?? 0
        let isOpen = context.state.open[consumer.name]?[message.id] != nil
        return !isOpen && message.id > max(cursor, context.unreadAfter(consumer))
    }
}
