import DequeModule
import Messaging

/// Checks the primary's lanes and plans against each other and against the state.
///
/// Only the simulator and tests evaluate this. Each check describes a broken invariant, or returns nil.
struct LeasingInvariants {
    let selector: LeaseSelector

    private var context: DispatchContext { selector.context }

    /// What must hold between two turns.
    func check(_ tracker: OpenTracker) -> String? {
        if let broken = selector.brokenPlan { return broken }
        // A deadline that outlived a change of its message would end a lease early.
        for (deadline, _) in tracker.index.deadlines {
            guard let message = context.state.open[deadline.consumer]?[deadline.id] else { continue }
            if message.until.millisecondsSinceEpoch != deadline.time { return "\(message) has a stale deadline" }
        }
        for queue in context.queues.all {
            if let broken = check(queue) { return "in \(queue.name.text), \(broken)" }
        }
        return nil
    }

    private func check(_ queue: DeliveryQueue) -> String? {
        guard let consumer = context[queue.name] else { return "the queue has outlived its consumer" }
        if let broken = queue.lanes.brokenInvariant { return broken }
        let bytes = queue.loaded.values.reduce(queue.lanes.cachedBytes) { $0 + $1.approximateBytes }
        guard bytes == queue.byteCount else { return "\(bytes) bytes are cached, but \(queue.byteCount) are counted" }
        for lane in queue.lanes.all.sorted(by: { $0.key < $1.key }) {
            let broken = checkState(of: lane, in: queue.lanes, consumer) ?? checkMessages(of: lane, consumer)
            if let broken { return "\(lane.key) \(broken)" }
        }
        return nil
    }

    /// A lane with unread messages is scheduled exactly once, unless a limit holds it back.
    private func checkState(of lane: Lane, in lanes: LaneSet, _ consumer: Consumer) -> String? {
        guard lane.planned == 0 else { return "belongs to a plan that has ended" }
        let entries = lanes.scheduler.upcoming(at: lane.priority, limit: .max).count { $0 === lane }
        guard entries == (lane.isActive ? 1 : 0) else { return "is \(lane.state) with \(entries) entries" }
        switch lane.state {
        case .new, .old: return nil
        case .idle: return lane.isFinished ? nil : "is idle with unread messages"
        case .blocked:
            let isLimited = !selector.limits.mayLease(lane.key.group, of: consumer, planned: 0)
            return isLimited || consumer.settings.delay != nil ? nil : "is blocked without a reason"
        }
    }

    /// A lane caches only its own unread messages, in order.
    private func checkMessages(of lane: Lane, _ consumer: Consumer) -> String? {
        var previous: UInt64 = 0
        for message in lane.unread {
            guard previous < message.id, message.id <= lane.scanned else { return "has \(message.id) out of order" }
            previous = message.id
            guard message.lane == lane.key else { return "has \(message.id) of another lane" }
            // The lane drops the messages before the consumer's position only at its next visit.
            let awaitsRefresh = message.id <= context.unreadAfter(consumer)
            guard awaitsRefresh || isUnread(message, by: consumer) else { return "has \(message.id), which was read" }
        }
        return nil
    }

    /// What must hold for a plan that is about to be committed.
    func check(_ plan: LeasePlan) -> String? {
        let (consumer, lanes) = (plan.consumer, plan.queue.lanes)
        let ids = plan.messages.map(\.id)
        guard plan.remaining >= 0, Set(ids).count == ids.count else { return "a plan takes too much: \(ids)" }
        var lastByLane: [LaneKey: UInt64] = [:]
        for message in plan.messages {
            guard message.id <= plan.request.lastID else { return "a plan takes \(message.id), which is too recent" }
            if context.state.open[consumer.name]?[message.id]?.state == .waiting { continue }
            guard isUnread(message, by: consumer) else { return "a plan takes \(message.id) again" }
            guard message.id <= lanes.frontier else { return "a plan takes \(message.id) beyond the known lanes" }
            let previous = lastByLane.updateValue(message.id, forKey: message.lane) ?? 0
            guard previous < message.id else { return "a plan reorders a lane: \(ids)" }
        }
        return nil
    }

    /// Whether a new primary would deliver the message for the first time.
    private func isUnread(_ message: Message, by consumer: Consumer) -> Bool {
        let cursor = context.state.lanes[consumer.name]?.unreadAfter(in: message.lane) ?? 0
        let isOpen = context.state.open[consumer.name]?[message.id] != nil
        return !isOpen && message.id > max(cursor, context.unreadAfter(consumer))
    }
}
