import DequeModule
import TandemBroker
import TandemCollections

/// Advances the retention hold of each `keep` consumer to just before its first unread message.
///
/// A hold is an id in `ConsumerState.keepHolds`. The consumer has no unread message up to it, so retention may remove
/// those messages, and the consumer skips them. A hold that is too low only protects more. One that is too high loses
/// messages.
///
/// Idle consumers share one change, so that the record's size is constant: `releaseHolds` advances every hold that
/// equals `sharedHold`. A consumer joins them when its own hold reaches the last message.
final class RetentionHolds: DispatcherPart {
    /// A round visits every `keep` consumer. Each sweep starts one.
    private var round = Traversal<ExactText>()
    /// The last message at the first step of the round; nil between rounds.
    private var target: UInt64?
    private var isSharedHoldUsed = false
    /// The last message when the holds were last advanced.
    private var sharedHold: UInt64?

    private let prefetcher: Prefetcher
    private let positions: LanePositions

    init(_ prefetcher: Prefetcher, _ positions: LanePositions) {
        self.prefetcher = prefetcher
        self.positions = positions
        super.init(prefetcher.context)
    }

    override var hasWork: Bool { round.isRunning }

    override func sweep() { if context.log.keepHoldsLog, context.state.hasKeepingConsumer { round.start() } }

    override func advance() {
        guard hasWork else { return }
        let last = target ?? context.log.lastMessage
        target = last
        for (name, hold) in round.next(in: context.state.keepHolds) {
            // Keep the queue cached. Without it, only a read could show that the consumer has no messages.
            queues[name]?.wasUsed = true
            guard hold < last, var consumer = context.state[name] else { continue }
            let queue = context.activate(consumer)
            let isRestored = positions.restoreLanes(of: consumer, queue)
            // The shared change can't record a gap or a total, so a consumer that has missed messages needs its own.
            let hasMissed = !queue.lanes.losses.isEmpty || hasMissedMessages(consumer, queue)
            let staysOnSharedHold = hold == sharedHold && queue.lanes.isIdle && !hasMissed
            if staysOnSharedHold {
                isSharedHoldUsed = true
                continue
            }
            queue.checksHold = true
            if isRestored { releaseHold(of: &consumer, queue) }
            // If this hold still equals the shared one, the change below would move it past the consumer's messages.
            guard let shared = sharedHold, shared < last, context.state.keepHolds[name] == shared else { continue }
            context.write(.releaseHold(name, through: shared - 1))
        }
        guard !round.isRunning else { return }
        if isSharedHoldUsed, let shared = sharedHold { context.write(.releaseHolds(from: shared, through: last)) }
        if last > 0 { sharedHold = last }
        isSharedHoldUsed = false
        target = nil
    }

    /// Advances one consumer's hold. If that requires a read, `queue.checksHold` stays set for the turn after it.
    func releaseHold(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let watermark = positions.watermark(of: consumer)
        var first = prefetcher.earliest(queue.lanes.all, of: queue.lanes, watermark)
        forgetFinishedLanes(of: &consumer, queue)
        let mayHaveEarlierLane = queue.lanes.frontier < (first?.position ?? .max)
        if mayHaveEarlierLane {
            let awaitsRead = positions.discoverLanes(of: queue)
            guard !awaitsRead else { return }
            first = prefetcher.earliest(queue.lanes.all, of: queue.lanes, watermark)
        }
        // Without a cached message, the lane's position is only a lower bound of its first unread one.
        if let first, first.unread.isEmpty { return prefetcher.readUnread(of: first, for: queue) }
        queue.checksHold = false
        let hold = limitedByRound(min(first?.position ?? context.log.lastMessage, queue.lanes.frontier))
        guard hold > context.unreadAfter(consumer) else { return }
        // A gap is derived from the hold, so store the gap before the hold moves past the removed messages.
        if hasMissedMessages(consumer, queue) { context.write(.advance(consumer.name, to: consumer.after, gap: true)) }
        context.write(.releaseHold(consumer.name, through: hold))
        positions.countLosses(through: hold, of: queue)
    }

    /// During a round, a hold stops at the target, so that it joins the next shared hold. It must not join the current
    /// one, which the end of the round advances without visiting the consumer again.
    private func limitedByRound(_ hold: UInt64) -> UInt64 {
        guard let target else { return hold }
        guard hold < target else { return target }
        return hold == sharedHold ? hold - 1 : hold
    }

    /// Keeps the lanes of expired messages from accumulating in a consumer without workers.
    private func forgetFinishedLanes(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        guard queue.lanes.count > 0 else { return }
        // Don't move the position of a consumer that has not leased. Its client may be about to pass it as `from`.
        guard context.state.lanes[consumer.name] != nil else { return queue.lanes.removeFinished() }
        let finished = queue.lanes.all.filter(\.isFinished).sorted { $0.key < $1.key }
        for lane in finished { positions.retire(lane, of: queue) }
        positions.savePosition(of: &consumer, queue)
    }

    /// Whether retention may have removed a matching message that the consumer has not read.
    private func hasMissedMessages(_ consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        positions.isPassedByRetention(consumer) && queue.lanes.lastMatch > context.state.unreadAfter(consumer)
    }
}
