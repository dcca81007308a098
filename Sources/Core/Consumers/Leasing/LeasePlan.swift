import Messaging

/// The messages chosen for one lease request. They stay unread until `commit`, so that the request can still wait for a
/// read.
struct LeasePlan {
    let consumer: Consumer
    /// The plan takes no message after this id.
    let lastID: UInt64
    private let wanted: Int
    private var newAllowed: Int
    private(set) var messages: [Message] = []
    /// The greatest id among the messages that were never leased before, or 0.
    private(set) var lastNew: UInt64 = 0
    private var bytes: Int = 0
    /// Counted only if the consumer has a limit for groups.
    private var countByGroup: [ExactText: Int] = [:]
    /// The lanes that were removed from the turns, in order.
    var visited: [Lane] = []
    /// The latest turn, if turns are long. `progress` is 0 unless the plan became full before its end.
    var lastTurn: (lane: Lane, progress: Int)?
    /// The lanes whose `planned` is not zero.
    private var sources: [Lane] = []
    /// The lost messages that the plan has passed.
    var losses: [(id: UInt64, outcome: JobOutcome, lane: Lane)] = []
    /// The messages that the plan has passed for a later one of their group.
    var collapsed: [UInt64] = []
    /// The lanes of the retries.
    private(set) var retried: [LaneKey] = []
    /// For each priority in which the order matters, whether unread messages go first in the next plan.
    var nextOrder: [(priority: UInt8, unreadGoesFirst: Bool)] = []
    /// A lane whose turn was passed on, because its search may take long.
    var searching: Lane?
    /// How many more lanes and retries the plan may skip, so that it does not delay heartbeats.
    var skipsLeft: Int = DispatcherPart.stepsPerTurn

    init(for consumer: Consumer, wanted: Int, newAllowed: Int, lastID: UInt64) {
        self.consumer = consumer
        self.lastID = lastID
        self.wanted = wanted
        self.newAllowed = newAllowed
    }

    var remaining: Int { bytes < ConsumerLimits.leaseBytesMax ? wanted - messages.count : 0 }
    var takesNew: Bool { remaining > 0 && newAllowed > 0 }

    func collapses(_ lane: Lane) -> Bool { consumer.settings.collapse && !lane.key.group.text.isEmpty }

    func count(of group: ExactText) -> Int { countByGroup.isEmpty ? 0 : countByGroup[group] ?? 0 }

    mutating func add(retry message: Message) {
        add(message)
        retried.append(message.lane)
    }

    /// Puts the messages from `start` on in id order, which keeps the order of each group.
    mutating func sort(from start: Int) { messages[start...].sort { $0.id < $1.id } }

    private mutating func add(_ message: Message) {
        messages.append(message)
        bytes += message.approximateBytes
        if consumer.settings.limitsGroups { countByGroup[message.lane.group, default: 0] += 1 }
    }

    mutating func add(_ message: Message, from lane: Lane) {
        add(message)
        pass(firstOf: lane)
        newAllowed -= 1
        lastNew = max(lastNew, message.id)
    }

    mutating func pass(firstOf lane: Lane) {
        if lane.planned == 0 { sources.append(lane) }
        lane.planned += 1
    }

    /// Removes the messages from their lanes, and sends the visited lanes to the end of the turns.
    func commit(to queue: DeliveryQueue) {
        let lanes = queue.lanes
        lanes.turnLength.record(leased: messages.count)
        if lanes.turnLength.value > 1, lanes.count > 0 { lanes.hasLongTurns = true }
        for key in retried { lanes[key]?.followsRetry = true }
        for (priority, unreadGoesFirst) in nextOrder {
            if unreadGoesFirst {
                lanes.unreadGoesFirst.insert(priority)
            } else {
                lanes.unreadGoesFirst.remove(priority)
            }
        }
        for (id, outcome, lane) in losses { lanes.recordLoss(of: id, as: outcome, in: lane) }
        for lane in sources {
            lane.followsRetry = false
            lane.removeFirst(lane.planned)
            lane.planned = 0
            lanes.markChanged(lane)
            if progress(of: lane) == 0, queue.exceedsShare(lane) { lane.clearCache() }
        }
        // The next plan continues the round where this one ends. Otherwise the same lanes would get the extra or the
        // short turn of every lease.
        let next = visited.lastIndex { $0 === lastTurn?.lane }.map { $0 + 1 } ?? 0
        for place in visited.indices { endVisit(of: visited[(next + place) % visited.count], in: lanes) }
    }

    private func progress(of lane: Lane) -> Int {
        guard let lastTurn, lastTurn.lane === lane, !lane.isFinished else { return 0 }
        return lastTurn.progress
    }

    private func endVisit(of lane: Lane, in lanes: LaneSet) {
        let level = Int(lane.key.priority)
        lanes.turns[level].commitCharges()
        lane.isNew = false
        lane.hasHadTurn = true
        lane.turnProgress = progress(of: lane)
        guard lane.turnProgress == 0 else { return lanes.turns[level].prepend(lane) }
        lane.place = .idle
        if !lane.isFinished { lanes.offer(lane, isReturning: true) }
    }

    func cancel(in lanes: LaneSet) {
        for lane in sources { lane.planned = 0 }
        for lane in visited.reversed() { lanes.turns[Int(lane.key.priority)].prepend(lane) }
        for level in lanes.turns.indices { lanes.turns[level].cancelCharges() }
    }
}
