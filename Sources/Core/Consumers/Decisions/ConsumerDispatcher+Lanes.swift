import DequeModule
import Messaging

// Keeps a queue's lanes in step with the log and with the stored cursors.
extension ConsumerDispatcher {
    func activate(_ consumer: Consumer) -> DeliveryQueue {
        queues.activate(consumer, in: state, lastMessage: log.lastMessage)
    }

    /// Brings the lanes up to the consumer's position. Returns false if that takes another turn.
    func restoreLanes(of consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        guard queue.lanes.restore(limit: Self.stepsPerTurn) else {
            queues.wake(queue)
            return false
        }
        let floor: UInt64 = unreadFloor(of: consumer)
        // Before the fourth format, every message is plain.
        queue.lanes.discover([], through: writesFourthFormat ? floor : max(floor, queue.lanes.unobserved))
        refresh(queue.lanes.plain, floor: floor)
        return true
    }

    /// The consumer has no unread message up to this id.
    func unreadFloor(of consumer: Consumer) -> UInt64 { max(unreadAfter(consumer), log.emptyThrough) }

    /// Removes the first cached messages, if the consumer no longer needs them.
    func refresh(_ lane: Lane, floor: UInt64) {
        lane.skip(through: floor)
        while let first = lane.unread.first, isUnavailable(first) { lane.removeFirst() }
    }

    func isUnavailable(_ message: Message) -> Bool { hasExpired(message.expires) || state.deleted.contains(message.id) }

    /// Discovers the lanes of new messages. Returns whether it waits for a read to find more.
    func discoverLanes(of queue: DeliveryQueue) -> Bool {
        let lanes: LaneSet = queue.lanes
        guard lanes.frontier != .max, lanes.count < environment.lanesMax, state.hasSpaceForLanes(of: queue.name) else {
            return false
        }
        lanes.discoverArrivals(cachedMax: queue.lanePrefetch)
        guard lanes.needsDiscoveryRead else { return false }
        read(.lanes(after: lanes.discovered, through: lanes.unobserved), for: queue)
        return true
    }

    /// Stores the position of the lanes that have changed.
    ///
    /// - Parameter leased: the greatest id that was just leased for the first time, or 0.
    func savePosition(of consumer: inout Consumer, _ queue: DeliveryQueue, leased: UInt64 = 0) {
        let name: ExactText = consumer.name
        let lanes: LaneSet = queue.lanes
        let hasOnlyPlainLane: Bool = lanes.count == 0 && state.lanes[name] == nil
        guard !hasOnlyPlainLane else {
            guard leased > 0 else { return }
            write(.advance(name, to: leased, gap: isPassedByRetention(consumer)))
            return consumer.after = leased
        }
        lanes.discover([], through: leased)
        saveCursors(of: &consumer, queue, savesFrontier: leased > 0)
    }

    /// Stores how far the consumer has passed messages that don't match, so that no primary reads them again.
    func saveSearch(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let lanes = queue.lanes
        guard queue.hasWorkers, lanes.hasUnsavedSearch || queue.filter.mayNeedScan else { return }
        let end = min(lanes.frontier, log.lastMessage)
        let saved = max(frontier(of: consumer), unreadAfter(consumer))
        let hasPassedMany = lanes.plain.isFinished && end >= saved + Self.unsavedIDsMax
        guard lanes.hasUnsavedSearch || hasPassedMany else { return }
        lanes.hasUnsavedSearch = false
        if writesFourthFormat {
            lanes.discover([], through: end)
            saveCursors(of: &consumer, queue, savesFrontier: end > saved)
        } else if lanes.plain.position > saved {
            savePosition(of: &consumer, queue, leased: lanes.plain.position)
        }
    }

    /// How far the stored position of an idle consumer may fall behind, if the index can't check its filter.
    private static let unsavedIDsMax: UInt64 = 1000

    /// - Parameter savesFrontier: whether to write a change even if no cursor has moved.
    private func saveCursors(of consumer: inout Consumer, _ queue: DeliveryQueue, savesFrontier: Bool) {
        let name = consumer.name
        let lanes = queue.lanes
        let frontier: UInt64 = lanes.discovered
        let plain: Lane = lanes.plain
        let plainAfter: UInt64 = plain.isFinished || plain.position >= frontier ? LaneCursor.finished : plain.position
        let cursors: [LaneCursor] = (lanes.takeChanges() + [LaneCursor(lane: .plain, after: plainAfter)]).filter {
            $0.after != state.lanes[name]?.byLane[$0.lane] ?? LaneCursor.finished
        }
        guard savesFrontier || !cursors.isEmpty else { return }
        write(.advanceLanes(name, frontier: frontier, cursors, gap: isPassedByRetention(consumer)))
        consumer.after = max(consumer.after, state.lanes[name]?.position ?? frontier)
    }

    func isPassedByRetention(_ consumer: Consumer) -> Bool {
        unreadAfter(consumer) < log.lastRemoved(for: consumer.settings)
    }
}

extension MessageFilter {
    /// Whether a read may have to check each message, because the index has no list for a condition.
    fileprivate var mayNeedScan: Bool { !match.isEmpty || recipientPrefix != nil }
}
