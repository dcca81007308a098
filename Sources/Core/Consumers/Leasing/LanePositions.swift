import DequeModule
import Messaging

/// The progress of a search for cursors whose lanes have lost all their unread messages.
struct CursorCheck {
    /// The last lane that was checked.
    let after: LaneKey?
}

/// Keeps a queue's lanes in step with the log and with the stored cursors.
final class LanePositions: DispatcherPart {
    /// How far the stored position of an idle consumer may fall behind, if the index can't check its filter.
    private static let unsavedIDsMax: UInt64 = 1000
    /// Limits the size of a record.
    private static let closedExpiredMax: Int = 20_000

    /// Visits the consumers whose check of the cursors has yet to start.
    private var checking = Traversal<ExactText>()

    let prefetcher: Prefetcher

    init(_ prefetcher: Prefetcher) {
        self.prefetcher = prefetcher
        super.init(prefetcher.context)
    }

    /// Brings the lanes up to the consumer's position. Returns false if that takes another turn.
    func restoreLanes(of consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        guard queue.lanes.restore(limit: Self.stepsPerTurn) else {
            queues.wake(queue)
            return false
        }
        queue.lanes.countsExpired = consumer.isWatched && context.allows(.safeQueues)
        let floor = unreadFloor(of: consumer)
        // Before the fourth format, every message is plain.
        let mayHaveLanes = context.allows(.extendedConsumers)
        queue.lanes.markDiscovered(through: mayHaveLanes ? floor : max(floor, queue.lanes.unobserved))
        prefetcher.refresh(queue.lanes.plain, of: queue.lanes, floor: floor)
        return true
    }

    /// The consumer has no unread message up to this id.
    func unreadFloor(of consumer: Consumer) -> UInt64 { max(context.unreadAfter(consumer), context.log.emptyThrough) }

    /// Discovers the lanes of new messages. Returns whether it waits for a read to find more.
    func discoverLanes(of queue: DeliveryQueue) -> Bool {
        let lanes = queue.lanes
        guard lanes.frontier != .max, lanes.count < context.environment.tuning.lanesMax else { return false }
        guard context.state.hasSpaceForLanes(of: queue.name) else { return false }
        lanes.discoverArrivals(cachedMax: max(queue.lanePrefetch, lanes.scheduler.quantum))
        guard lanes.needsDiscoveryRead else { return false }
        prefetcher.readLanes(for: queue)
        return true
    }

    /// Continues a discovery while the workers are busy, so that their next requests see all priorities.
    func continueDiscovery(of queue: DeliveryQueue) {
        guard queue.lanes.discovery.start != nil, !discoverLanes(of: queue) else { return }
        if !queue.lanes.needsDiscoveryRead { queue.lanes.discovery = LaneDiscovery() }
    }

    /// Stores the position of the lanes that have changed.
    ///
    /// - Parameter leased: the greatest id that was just leased for the first time, or 0.
    func savePosition(of consumer: inout Consumer, _ queue: DeliveryQueue, leased: UInt64 = 0) {
        let name = consumer.name
        let lanes = queue.lanes
        let hasOnlyPlainLane = lanes.count == 0 && context.state.lanes[name] == nil
        if !hasOnlyPlainLane {
            lanes.markDiscovered(through: leased)
            saveCursors(of: &consumer, queue, savesFrontier: leased > 0)
        } else if leased > 0 {
            context.write(.advance(name, to: leased, gap: isPassedByRetention(consumer)))
            consumer.after = leased
            countLosses(through: leased, of: queue)
        }
    }

    /// Counts the lost messages that the stored position has just passed.
    func countLosses(through last: UInt64, of queue: DeliveryQueue) {
        guard !queue.lanes.losses.isEmpty else { return }
        let losses = queue.lanes.takeLosses(through: last)
        let dropped = losses.filter { $0.value == .beyondLimit }.map { $0.key }
        if !dropped.isEmpty { context.write(.close(queue.name, dropped, isAck: false)) }
        context.recordDrop(of: dropped, from: queue.name)
        let ids = losses.filter { $0.value == .expired }.map { $0.key }
        guard !ids.isEmpty else { return }
        // The ledger's time may lag. It notices the expiry of the others itself, once it has a trusted time.
        context.write(.close(queue.name, Array(ids.prefix(Self.closedExpiredMax)), isAck: false))
        context.recordExit(of: ids.suffix(ExitList.countMax), from: queue.name, as: .expired)
        context.count(Departures(expired: UInt64(ids.count)), for: queue.name)
    }

    /// Stores how far the consumer has passed messages that don't match, so that no primary reads them again.
    func saveSearch(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let lanes = queue.lanes
        guard queue.hasWorkers, lanes.hasUnsavedSearch || queue.filter.mayNeedScan else { return }
        let end = min(lanes.frontier, context.log.lastMessage)
        let saved = max(context.frontier(of: consumer), context.unreadAfter(consumer))
        let hasPassedMany = lanes.plain.isFinished && end >= saved + Self.unsavedIDsMax
        guard lanes.hasUnsavedSearch || hasPassedMany else { return }
        lanes.hasUnsavedSearch = false
        if context.allows(.extendedConsumers) {
            lanes.markDiscovered(through: end)
            saveCursors(of: &consumer, queue, savesFrontier: end > saved)
        } else if lanes.plain.position > saved {
            savePosition(of: &consumer, queue, leased: lanes.plain.position)
        }
    }

    /// - Parameter savesFrontier: whether to write a change even if no cursor has moved.
    private func saveCursors(of consumer: inout Consumer, _ queue: DeliveryQueue, savesFrontier: Bool) {
        let name = consumer.name
        let lanes = queue.lanes
        let frontier = lanes.discovered
        let plain = lanes.plain
        let plainAfter = plain.isFinished || plain.position >= frontier ? LaneCursor.finished : plain.position
        let cursors = (lanes.takeChanges() + [LaneCursor(lane: .plain, after: plainAfter)]).filter {
            $0.after != (context.state.lanes[name]?.byLane[$0.lane] ?? LaneCursor.finished)
        }
        guard savesFrontier || !cursors.isEmpty else { return }
        context.write(.advanceLanes(name, frontier: frontier, cursors, gap: isPassedByRetention(consumer)))
        consumer.after = max(consumer.after, context.state.lanes[name]?.position ?? frontier)
        countLosses(through: frontier, of: queue)
    }

    func isPassedByRetention(_ consumer: Consumer) -> Bool {
        context.unreadAfter(consumer) < context.log.lastRemoved(for: consumer)
    }

    // MARK: Erasing the names of groups

    /// Makes the next `savePosition` remove the cursor of a lane that has ended without a lease.
    func retire(_ lane: Lane, of queue: DeliveryQueue) {
        queue.lanes.markChanged(lane)
        let isChecking = context.erasure.needsCheck || checking.isRunning || queue.cursorCheck != nil
        let mayMissErasure = context.erasure.isRunning || isChecking
        guard mayMissErasure, !lane.key.group.text.isEmpty else { return }
        if context.state.lanes[queue.name]?.byLane[lane.key] != nil { context.requestErasure() }
    }

    /// Starts a check of all cursors when an erasure begins or ends, because no worker may come to remove them.
    override func sweep() {
        guard context.erasure.needsCheck else { return }
        context.erasure.needsCheck = false
        checking = Traversal()
        checking.start()
        advance()
    }

    override var hasWork: Bool { checking.isRunning }

    override func advance() {
        guard hasWork else { return }
        for (name, _) in checking.next(in: context.state.lanes) {
            if let consumer = context.state[name] { context.activate(consumer).cursorCheck = CursorCheck(after: nil) }
        }
    }

    /// Checks the next cursors, or starts the read that this requires.
    func checkCursors(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let cursors = context.state.lanes[consumer.name]?.byLane ?? SortedMap()
        let keys = cursors.elements(after: queue.cursorCheck?.after).prefix(Prefetcher.spansMax).map { $0.key }
        guard !keys.isEmpty else {
            queue.cursorCheck = nil
            return
        }
        let floor = unreadFloor(of: consumer)
        var unknown: [Lane] = []
        for key in keys {
            if let lane = queue.lanes[key], !key.group.text.isEmpty {
                prefetcher.refresh(lane, of: queue.lanes, floor: floor)
                if lane.isFinished { retire(lane, of: queue) } else if lane.unread.isEmpty { unknown.append(lane) }
            }
            if unknown.isEmpty { queue.cursorCheck = CursorCheck(after: key) }
        }
        savePosition(of: &consumer, queue)
        if unknown.isEmpty { queues.wake(queue) } else { prefetcher.read(unknown, for: queue) }
    }
}

extension MessageFilter {
    /// Whether a read may have to check each message, because the index has no list for a condition.
    fileprivate var mayNeedScan: Bool { !match.isEmpty || recipientPrefix != nil }
}
