import Messaging

/// The messages chosen for one lease request. They stay unread until `commit`, so that the request can still wait for a
/// read.
struct LeasePlan {
    /// Why planning ends early.
    enum Interruption: Error {
        /// The plan is complete, although it may have space left.
        case stop
        /// The plan is rolled back. A read or a change will wake the queue.
        case wait
    }

    let waiter: DeliveryQueue.Waiter
    let consumer: Consumer
    let queue: DeliveryQueue
    /// The consumer has no unread message up to this id.
    let floor: UInt64
    let size: Int
    /// How many unread messages the state has space for.
    let space: Int
    private(set) var messages: [Message] = []
    private(set) var bytes: Int = 0
    /// Counted only if the consumer has a limit for groups.
    private(set) var countByGroup: [ExactText: Int] = [:]
    /// The unread messages that the plan has passed. Those with an outcome are skipped, and the others leased.
    private(set) var passed: [(id: UInt64, lane: Lane, outcome: JobOutcome?)] = []
    /// The lanes of the retries.
    private(set) var retried: [LaneKey] = []
    /// The lane to read afterwards: the plan waits for it, or has skipped it because its search may take long.
    var unloaded: Lane?
    /// How many more lanes and retries the plan may skip, so that it does not delay heartbeats.
    var skipsLeft: Int = DispatcherPart.stepsPerTurn

    var remaining: Int { bytes < ConsumerLimits.leaseBytesMax ? size - messages.count : 0 }
    var takesUnread: Bool { remaining > 0 && messages.count - retried.count < space }
    var collapsed: [UInt64] { passed.compactMap { $0.outcome == .collapsed ? $0.id : nil } }
    /// The greatest id among the messages that were never leased before, or 0.
    var lastNew: UInt64 { passed.lazy.filter { $0.outcome == nil }.map { $0.id }.max() ?? 0 }

    func count(of group: ExactText) -> Int { countByGroup.isEmpty ? 0 : countByGroup[group] ?? 0 }

    func requireSkipsLeft() throws(Interruption) { if skipsLeft <= 0 { throw messages.isEmpty ? .wait : .stop } }

    /// Adds a lane's next message, or without a lane a retry.
    mutating func add(_ message: Message, from lane: Lane?) {
        precondition(remaining > 0, "a full plan takes no message")
        messages.append(message)
        bytes += message.approximateBytes
        if consumer.settings.limitsGroups { countByGroup[message.lane.group, default: 0] += 1 }
        guard let lane else { return retried.append(message.lane) }
        assert(lane.firstUnplanned?.id == message.id, "a lane supplies its messages in order")
        passed.append((message.id, lane, nil))
        lane.planned += 1
    }

    /// Skips the lane's next message.
    mutating func skip(_ id: UInt64, in lane: Lane, as outcome: JobOutcome) {
        passed.append((id, lane, outcome))
        lane.planned += 1
    }

    /// Puts the messages from `start` on in id order, which keeps the order of each group.
    mutating func sort(from start: Int) { messages[start...].sort { $0.id < $1.id } }

    /// Removes the messages from their lanes.
    func commit() {
        let lanes = queue.lanes
        for key in retried { lanes[key]?.followsRetry = true }
        for (id, lane, outcome) in passed {
            if let outcome { lanes.recordLoss(of: id, as: outcome, in: lane) }
            guard lane.planned > 0 else { continue }
            lane.followsRetry = false
            lane.removeFirst(exchange(&lane.planned, with: 0))
            lanes.markChanged(lane)
        }
        lanes.scheduler.commit(jobs: messages.count, flowCount: lanes.count) { !$0.isFinished }
        for (_, lane, _) in passed where lane.deficit == 0 && queue.exceedsShare(lane) { lane.clearCache() }
    }
}
