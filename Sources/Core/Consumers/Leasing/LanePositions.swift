import DequeModule
import Messaging

/// Keeps a queue's lanes in step with the log and with the stored cursors.
///
/// A `Lane` holds the unread messages of one group and priority, in the primary's memory. Its *cursor* is its position
/// in the replicated state, from which a new primary restores it. The *frontier* is the id up to which all lanes are
/// known.
struct LanePositions {
    /// How far the stored position of an idle consumer may fall behind, if the index can't check its filter.
    private static let unsavedIDsMax: UInt64 = 1000
    /// The most expired ids that one `.close` change lists, which limits the size of its record.
    private static let closedExpiredMax: Int = 20_000

    let context: DispatchContext
    let prefetcher: Prefetcher

    /// Creates the lanes of the stored cursors, and skips to the floor. Returns false if that takes another turn.
    func restoreLanes(of consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        queue.lanes.restore(limit: DispatcherPart.stepsPerTurn)
        guard queue.lanes.isRestored else {
            context.queues.wake(queue)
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

    /// The floor: the consumer has no unread message up to this id.
    func unreadFloor(of consumer: Consumer) -> UInt64 { max(context.unreadAfter(consumer), context.log.emptyThrough) }

    /// Discovers the lanes of new messages. Returns whether it waits for a read to find more.
    func discoverLanes(of queue: DeliveryQueue) -> Bool {
        let lanes = queue.lanes
        guard !lanes.isFullyDiscovered, lanes.count < context.environment.tuning.lanesMax else { return false }
        guard context.state.hasSpaceForLanes(of: queue.name) else { return false }
        lanes.discoverArrivals(cachedMax: max(queue.lanePrefetch, lanes.scheduler.quantum))
        guard lanes.needsDiscoveryRead else { return false }
        let limit = lanes.discovery.readLimit
        prefetcher.read(.lanes(after: lanes.discovered, through: lanes.unobserved, limit: limit), for: queue)
        return true
    }

    /// Continues a discovery while the workers are busy, so that their next requests see all priorities.
    func continueDiscovery(of queue: DeliveryQueue) {
        if !queue.lanes.needsDiscoveryRead { queue.lanes.discovery.start = nil }
        guard queue.lanes.discovery.start != nil else { return }
        _ = discoverLanes(of: queue)
    }

    // MARK: Storing positions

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
        let dropped = losses[.beyondLimit] ?? []
        // These messages were never open. Closing them only tells the usage ledger that they are no longer needed.
        if !dropped.isEmpty { context.write(.close(queue.name, dropped, isAck: false)) }
        context.recordDrop(of: dropped, from: queue.name)
        guard let ids = losses[.expired] else { return }
        // The ledger's time may lag. It notices the expiry of the ids beyond the limit itself, once it trusts its time.
        context.write(.close(queue.name, Array(ids.prefix(Self.closedExpiredMax)), isAck: false))
        context.recordExit(of: ids.suffix(ExitList.countMax), from: queue.name, as: .expired)
        context.count(Departures(expired: UInt64(ids.count)), for: queue.name)
    }

    /// Stores how far the consumer has passed messages that don't match, so that no primary reads them again.
    func saveSearch(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let lanes = queue.lanes
        // A read must check each message if the index has no list for a condition.
        let mayNeedScan = !lanes.filter.match.isEmpty || lanes.filter.recipientPrefix != nil
        guard queue.hasWorkers, lanes.hasUnsavedSearch || mayNeedScan else { return }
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

    /// Stores the frontier, and the cursors that differ from the stored ones.
    ///
    /// - Parameter savesFrontier: whether to write a change even if no cursor has moved.
    private func saveCursors(of consumer: inout Consumer, _ queue: DeliveryQueue, savesFrontier: Bool) {
        let name = consumer.name
        let lanes = queue.lanes
        let frontier = lanes.discovered
        let plain = lanes.plain
        let plainNeedsCursor = !plain.isFinished && plain.position < frontier
        let plainCursor = LaneCursor(lane: .plain, after: plainNeedsCursor ? plain.position : LaneCursor.finished)
        let cursors = (lanes.takeChanges() + [plainCursor]).filter { cursor in
            let stored = context.state.lanes[name]?.byLane[cursor.lane] ?? LaneCursor.finished
            return cursor.after != stored
        }
        guard savesFrontier || !cursors.isEmpty else { return }
        context.write(.advanceLanes(name, frontier: frontier, cursors, gap: isPassedByRetention(consumer)))
        consumer.after = max(consumer.after, context.state.lanes[name]?.position ?? frontier)
        countLosses(through: frontier, of: queue)
    }

    /// Whether retention has removed messages after the consumer's position.
    func isPassedByRetention(_ consumer: Consumer) -> Bool {
        context.unreadAfter(consumer) < context.log.lastRemoved(for: consumer)
    }
}
