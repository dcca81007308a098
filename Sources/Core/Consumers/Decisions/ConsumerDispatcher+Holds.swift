import DequeModule
import Messaging

// Advances the retention hold of each `keep` consumer to its first unread message.
extension ConsumerDispatcher {
    /// Advances the holds of all idle consumers with one change, so that the record's size is constant.
    ///
    /// That change applies to every consumer whose hold is at `sharedHold`. A busy consumer's hold must first move off
    /// that id, or the consumer would skip its messages.
    func releaseHolds() {
        checksHolds = false
        let last = log.lastMessage
        var isSharedHoldUsed = false
        for (name, released) in state.keeping {
            // Keep the queue cached. Without it, only a read could show that the consumer has no messages.
            queues[name]?.wasUsed = true
            guard released < last, var consumer = state[name] else { continue }
            let queue = activate(consumer)
            let isRestored: Bool = restoreLanes(of: consumer, queue)
            let isIdle = queue.lanes.isIdle
            if released == sharedHold, isIdle, !hasMissedMessages(consumer, queue) {
                isSharedHoldUsed = true
                continue
            }
            queue.checksHold = true
            if isRestored { releaseHold(of: &consumer, queue) }
            // Take this busy consumer off the shared hold, but only if that hold is about to advance past new messages.
            guard let shared = sharedHold, shared < last, state.keeping[name] == shared else { continue }
            write(.releaseHold(name, through: shared - 1))
        }
        if isSharedHoldUsed, let shared = sharedHold { write(.releaseHolds(from: shared, through: last)) }
        if writesFourthFormat, last > 0 { sharedHold = last }
    }

    /// Advances one consumer's retention hold, or starts the read that this requires.
    func releaseHold(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let floor: UInt64 = unreadFloor(of: consumer)
        var first: Lane? = earliest(queue.lanes.all, floor)
        forgetFinishedLanes(of: &consumer, queue)
        if queue.lanes.frontier < first?.position ?? .max {
            guard !discoverLanes(of: queue) else { return }
            first = earliest(queue.lanes.all, floor)
        }
        if let first, first.unread.isEmpty { return readUnread(of: first, for: queue) }
        queue.checksHold = false
        let last = min(first?.position ?? log.lastMessage, queue.lanes.frontier)
        guard last > state.unreadAfter(consumer) else { return }
        if hasMissedMessages(consumer, queue) { write(.advance(consumer.name, to: consumer.after, gap: true)) }
        write(.releaseHold(consumer.name, through: last))
    }

    /// Keeps the lanes of expired messages from accumulating in a consumer without workers.
    private func forgetFinishedLanes(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        guard queue.lanes.count > 0 else { return }
        // Don't move the position of a consumer that has not leased. Its client may be about to pass it as `from`.
        guard state.lanes[consumer.name] != nil else { return queue.lanes.removeFinished() }
        for lane in queue.lanes.all.filter(\.isFinished).sorted(by: { $0.key < $1.key }) { retire(lane, of: queue) }
        savePosition(of: &consumer, queue)
    }

    private func hasMissedMessages(_ consumer: Consumer, _ queue: DeliveryQueue) -> Bool {
        isPassedByRetention(consumer) && queue.lanes.lastMatch > state.unreadAfter(consumer)
    }
}
