import Messaging

/// Follows the cluster's erasures.
struct ErasureWatch {
    /// The index of the directive that began the latest erasure; nil before the first turn.
    private var index: UInt64?
    private(set) var isEnabled = false
    private(set) var isRunning = false
    /// Whether an erasure has begun or ended since the last check of the cursors began.
    var needsCheck = false
    /// The messages from before the running erasure whose group or reason is in its state or in a later record. Nil if
    /// they are unknown or too many.
    private var changed: IDSet?

    private static let changedMax = 1_000_000

    mutating func follow(_ contents: LogContents) {
        let latest = contents.compaction.erasureIndex
        isEnabled = contents.compaction.options.eraseWithin != nil
        let runs = isEnabled && contents.isErasing
        guard latest != index || runs != isRunning else { return }
        // A new dispatcher does not know what has changed before it started.
        changed = index == nil ? nil : IDSet()
        needsCheck = isEnabled && latest > 0
        index = latest
        isRunning = runs
    }

    mutating func recordChanges(of messages: [OpenMessage]) {
        for message in messages where message.id < index ?? 0 {
            if message.reason != nil || !message.lane.group.text.isEmpty { changed?.insert(message.id) }
        }
        if changed?.count ?? 0 > Self.changedMax { changed = nil }
    }

    /// Whether the running erasure may leave the group or reason of a message that this carry removes.
    func leavesText(of removal: Removal) -> Bool {
        guard isRunning else { return false }
        guard let changed else { return true }
        let inRange = changed.ids(after: removal.ids.lowerBound - 1).prefix { $0 <= removal.ids.upperBound }
        return inRange.contains(where: removal.contains)
    }
}

/// The progress of a search for cursors whose lanes have lost all their unread messages.
struct CursorCheck {
    /// The last lane that was checked.
    var after: LaneKey?
}

// Removes users' text from the state and its records once their messages are gone. An erasure covers only the records
// before its start, and keeps the state of that moment. Text that leaves the state later needs another erasure.
extension ConsumerDispatcher {
    /// Makes the next census begin an erasure that covers this batch. A census does so for every `unschedule`, also in
    /// released versions, and an empty one changes nothing else.
    func requestErasure() {
        guard erasure.isEnabled, !batch.requestsErasure else { return }
        batch.requestsErasure = true
        write(.unschedule([]))
    }

    /// Makes the next `savePosition` remove the cursor of a lane that has ended without a lease.
    func retire(_ lane: Lane, of queue: DeliveryQueue) {
        queue.lanes.markChanged(lane)
        let mayMissErasure = erasure.isRunning || erasure.needsCheck || queue.cursorCheck != nil
        guard mayMissErasure, !lane.key.group.text.isEmpty, state.lanes[queue.name]?.byLane[lane.key] != nil else {
            return
        }
        requestErasure()
    }

    /// Starts a check of all cursors when an erasure begins or ends, because no worker may come to remove them.
    func sweepErasure() {
        guard erasure.needsCheck else { return }
        erasure.needsCheck = false
        for (name, _) in state.lanes {
            if let consumer = state[name] { activate(consumer).cursorCheck = CursorCheck() }
        }
    }

    /// Checks the next cursors, or starts the read that this requires.
    func checkCursors(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let cursors = state.lanes[consumer.name]?.byLane ?? SortedMap()
        let keys = cursors.elements(after: queue.cursorCheck?.after).prefix(Self.spansMax).map { $0.key }
        guard !keys.isEmpty else { return queue.cursorCheck = nil }
        let floor = unreadFloor(of: consumer)
        var unknown: [Lane] = []
        for key in keys {
            if let lane = queue.lanes[key], !key.group.text.isEmpty {
                refresh(lane, floor: floor)
                if lane.isFinished { retire(lane, of: queue) } else if lane.unread.isEmpty { unknown.append(lane) }
            }
            if unknown.isEmpty { queue.cursorCheck?.after = key }
        }
        savePosition(of: &consumer, queue)
        if unknown.isEmpty { queues.wake(queue) } else { read(unknown, for: queue) }
    }
}
