import Messaging

/// The messages chosen for one lease request. They stay unread until `commit`, so that the request can still wait for a
/// read.
struct LeasePlan {
    /// Why planning ends early. Every case but `stop` rolls the plan back.
    enum Interruption: Error {
        /// The plan is complete, although it may have space left.
        case stop
        /// A read or a change that has already begun will wake the queue.
        case wait
        /// Planning must start again in the next turn.
        case yield
        case read(LaneKey)
    }

    /// The result of asking a lane for one message.
    enum Addition {
        case added, nothing, expiryInDoubt
        case notLoaded(Lane)
    }

    let request: DeliveryQueue.Waiter
    let consumer: Consumer
    let queue: DeliveryQueue
    /// The consumer has no unread message up to this id.
    let floor: UInt64
    private let size: Int
    private let unreadMax: Int
    private(set) var messages: [Message] = []
    /// The greatest id among the messages that were never leased before, or 0.
    private(set) var lastNew: UInt64 = 0
    private var bytes: Int = 0
    /// Counted only if the consumer has a limit for groups.
    private var countByGroup: [ExactText: Int] = [:]
    /// The lanes whose `planned` is not zero.
    private var sources: [Lane] = []
    private var skipped: [(id: UInt64, outcome: JobOutcome, lane: Lane)] = []
    /// The lanes of the retries.
    private(set) var retried: [LaneKey] = []
    /// The next value of `LaneSet.unreadGoesFirst`.
    var unreadGoesFirst: [UInt8: Bool]
    /// A lane that was skipped, because its search may take long.
    var searching: Lane?
    /// How many more lanes and retries the plan may skip, so that it does not delay heartbeats.
    var skipsLeft: Int = DispatcherPart.stepsPerTurn

    init(
        _ request: DeliveryQueue.Waiter,
        _ consumer: Consumer,
        _ queue: DeliveryQueue,
        size: Int,
        unreadMax: Int,
        floor: UInt64
    ) {
        self.request = request
        self.consumer = consumer
        self.queue = queue
        self.floor = floor
        self.size = size
        self.unreadMax = unreadMax
        unreadGoesFirst = queue.lanes.unreadGoesFirst
    }

    var remaining: Int { bytes < ConsumerLimits.leaseBytesMax ? size - messages.count : 0 }
    var takesUnread: Bool { remaining > 0 && messages.count - retried.count < unreadMax }
    var collapsed: [UInt64] { skipped.compactMap { $0.outcome == .collapsed ? $0.id : nil } }

    func count(of group: ExactText) -> Int { countByGroup.isEmpty ? 0 : countByGroup[group] ?? 0 }

    func requireSkipsLeft() throws(Interruption) { if skipsLeft <= 0 { throw messages.isEmpty ? .yield : .stop } }

    mutating func add(retry message: Message) {
        add(message)
        retried.append(message.lane)
    }

    mutating func add(_ message: Message, from lane: Lane) {
        assert(lane.firstUnplanned?.id == message.id, "a lane supplies its messages in order")
        add(message)
        advance(lane)
        lastNew = max(lastNew, message.id)
    }

    /// Skips the lane's next message. Without an outcome, it is not counted.
    mutating func skip(_ id: UInt64, in lane: Lane, as outcome: JobOutcome?) {
        advance(lane)
        if let outcome { skipped.append((id, outcome, lane)) }
    }

    /// Puts the messages from `start` on in id order, which keeps the order of each group.
    mutating func sort(from start: Int) { messages[start...].sort { $0.id < $1.id } }

    private mutating func add(_ message: Message) {
        precondition(remaining > 0, "a full plan takes no message")
        messages.append(message)
        bytes += message.approximateBytes
        if consumer.settings.limitsGroups { countByGroup[message.lane.group, default: 0] += 1 }
    }

    private mutating func advance(_ lane: Lane) {
        if lane.planned == 0 { sources.append(lane) }
        lane.planned += 1
    }

    func begin() {
        let groupLimit = min(consumer.settings.groupLimit ?? .max, consumer.settings.ratePerGroup?.count ?? .max)
        let flowLimit = consumer.settings.collapse ? 1 : groupLimit
        queue.lanes.scheduler.begin(size: size, flowLimit: flowLimit, flowCount: queue.lanes.count)
    }

    /// Removes the messages from their lanes.
    func commit() {
        let lanes = queue.lanes
        lanes.unreadGoesFirst = unreadGoesFirst
        for key in retried { lanes[key]?.followsRetry = true }
        for (id, outcome, lane) in skipped where outcome != .collapsed {
            lanes.recordLoss(of: id, as: outcome, in: lane)
        }
        for lane in sources {
            lane.followsRetry = false
            lane.removeFirst(lane.planned)
            lane.planned = 0
            lanes.markChanged(lane)
        }
        lanes.scheduler.commit(jobs: messages.count, flowCount: lanes.count) { !$0.isFinished }
        for lane in sources where lane.deficit == 0 && queue.exceedsShare(lane) { lane.clearCache() }
    }

    func rollBack() {
        for lane in sources { lane.planned = 0 }
        queue.lanes.scheduler.rollBack()
    }
}
