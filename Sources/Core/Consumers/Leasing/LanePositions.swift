import DequeModule
import TandemBroker
import TandemCollections

/// Stores how far a queue has leased, and builds its lanes in memory from that. When it stores a position, it also
/// counts the lost messages that the position has passed.
///
/// A consumer that has only the plain lane stores one id, `Consumer.after`. Any other stores a *frontier*, and a
/// *cursor* for each lane that still has unread messages up to the frontier. A cursor is an id before the lane's first
/// unread message, and need not belong to that lane:
///
///     messages    a1  b2  a3  b4 │ c5  a6        a1, b2 and b4 were leased
///     stored      a: after 2     │ frontier 4    b needs no cursor, and everything after 4 is unread
///
/// A new primary *restores* the lane `a` from its cursor. It then *discovers* the lane `c`, by looking at the messages
/// after the frontier. `LaneSet` holds the lanes, and `LanePositions+Erasure.swift` removes cursors for an erasure.
///
/// `QueueServer` calls `restoreLanes`, `saveSearch` and `continueDiscovery` before it serves a queue's requests, and
/// `savePosition` after each plan. `LeaseSelector` calls `discoverLanes` before it plans.
///
/// Discovery runs ahead of the stored frontier, so the code uses these ids:
///
///     context.frontier(of:)    the stored frontier
///     lanes.discovered         the frontier to store next: all lanes up to it are in memory
///     lanes.unobserved         the end of the backlog whose lanes only a read can find; later ones are seen on arrival
///     lanes.frontier           how far `discovered` could move now without missing a lane
struct LanePositions {
    /// How far the stored position of an idle consumer may fall behind, if the index can't check its filter.
    private static let unsavedIDsMax: UInt64 = 1000
    /// The most expired ids that one `.close` change lists, which limits the size of its record.
    private static let closedExpiredMax: Int = 20_000

    let context: DispatchContext
    let prefetcher: Prefetcher

    // MARK: Building lanes

    /// Creates the lanes of the stored cursors, and skips to the watermark. Returns false if that takes another turn.
    func restoreLanes(of consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        queue.lanes.restore(limit: DispatcherPart.stepsPerTurn)
        guard queue.lanes.isRestored else {
            context.queues.wake(queue)
            return false
        }
        // Only a watched consumer has a total of expired messages.
        queue.lanes.countsExpired = consumer.isWatched
        let watermark = self.watermark(of: consumer)
        queue.lanes.markDiscovered(through: watermark)
        prefetcher.refresh(queue.lanes.plain, of: queue.lanes, watermark: watermark)
        return true
    }

    /// The watermark: the consumer has no unread message up to this id.
    func watermark(of consumer: Consumer) -> UInt64 { max(context.unreadAfter(consumer), context.log.emptyThrough) }

    /// Discovers the lanes of new messages, and starts a read if more may be on disk. Returns whether it awaits one.
    ///
    /// It does nothing, and returns false, while the memory or the replicated state has no space for more lanes.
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
        guard queue.lanes.needsDiscoveryRead else {
            queue.lanes.discovery.firstNeededAt = nil
            return
        }
        let hasRequestNeededIt = queue.lanes.discovery.firstNeededAt != nil
        if hasRequestNeededIt { _ = discoverLanes(of: queue) }
    }

    // MARK: Storing positions

    /// Stores the position of the lanes that have changed.
    ///
    /// - Parameter leased: the greatest id that was just leased for the first time, or 0.
    func savePosition(of consumer: inout Consumer, _ queue: DeliveryQueue, leased: UInt64 = 0) {
        let lanes = queue.lanes
        let hasOnlyPlainLane = lanes.count == 0 && context.state.lanes[consumer.name] == nil
        if !hasOnlyPlainLane {
            lanes.markDiscovered(through: leased)
            saveCursors(of: &consumer, queue, savesFrontier: leased > 0)
        } else if leased > 0 {
            saveSingleID(leased, of: &consumer, queue)
        }
    }

    /// Stores the position of a consumer that has only the plain lane.
    private func saveSingleID(_ position: UInt64, of consumer: inout Consumer, _ queue: DeliveryQueue) {
        context.write(.advance(consumer.name, to: position, gap: isPassedByRetention(consumer)))
        consumer.after = position
        countLosses(through: position, of: queue)
    }

    /// Stores how far the consumer has passed messages that don't match, so that no primary reads them again.
    ///
    /// That is due after a read has skipped messages, or once an idle consumer's stored position is far behind.
    func saveSearch(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let lanes = queue.lanes
        // The message index can't evaluate these conditions, so a read must check each message.
        let mayNeedScan = !lanes.filter.match.isEmpty || lanes.filter.recipientPrefix != nil
        guard queue.hasWorkers, lanes.hasUnsavedSearch || mayNeedScan else { return }
        // Compare how far the lanes are known in memory with how far the stored position has come.
        let knownThrough = min(lanes.frontier, context.log.lastMessage)
        let storedThrough = max(context.frontier(of: consumer), context.unreadAfter(consumer))
        let hasPassedMany = lanes.plain.isFinished && knownThrough >= storedThrough + Self.unsavedIDsMax
        guard lanes.hasUnsavedSearch || hasPassedMany else { return }
        lanes.hasUnsavedSearch = false
        lanes.markDiscovered(through: knownThrough)
        saveCursors(of: &consumer, queue, savesFrontier: knownThrough > storedThrough)
    }

    /// Stores the frontier, and the cursors that differ from the stored ones.
    ///
    /// - Parameter savesFrontier: whether to write a change even if no cursor has moved.
    private func saveCursors(of consumer: inout Consumer, _ queue: DeliveryQueue, savesFrontier: Bool) {
        let name = consumer.name
        let lanes = queue.lanes
        let frontier = lanes.discovered
        let plain = lanes.plain
        // `LaneCursor.finished` stands for no cursor, so storing it removes one.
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

    // MARK: Lost messages

    /// Counts the lost messages that the stored position has just passed.
    func countLosses(through last: UInt64, of queue: DeliveryQueue) {
        guard !queue.lanes.losses.isEmpty else { return }
        let losses = queue.lanes.takeLosses(through: last)
        let dropped = losses[.beyondLimit] ?? []
        // These messages were never open. Closing them only tells the usage ledger that they are no longer needed.
        if !dropped.isEmpty { context.write(.close(queue.name, dropped, isAck: false)) }
        context.recordDrop(of: dropped, from: queue.name)
        guard let ids = losses[.expired] else { return }
        // Closing tells the ledger of the expiry at once. The ledger expires any ids beyond the limit later, by itself.
        context.write(.close(queue.name, Array(ids.prefix(Self.closedExpiredMax)), isAck: false))
        // The history of jobs has space only for the latest ids, but the total counts all.
        context.recordExit(of: ids.suffix(ExitList.countMax), from: queue.name, as: .expired)
        context.count(Departures(expired: UInt64(ids.count)), for: queue.name)
    }

    /// Whether retention has removed messages after the consumer's position. The consumer then gets a `gap`, which
    /// tells its clients that it may have missed some.
    func isPassedByRetention(_ consumer: Consumer) -> Bool {
        context.unreadAfter(consumer) < context.log.lastRemoved(for: consumer)
    }
}
