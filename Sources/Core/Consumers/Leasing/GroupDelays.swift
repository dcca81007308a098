import Messaging

/// Implements a consumer's `delay`, and unblocks a group's lanes when it ends.
final class GroupDelays: DispatcherPart {
    /// The groups whose first unread message waits, by the end of that wait.
    private var groups = SortedMap<Deadline, ExactText>()

    override var timeUntilDue: Duration? { groups.timeUntilFirst(from: now) }

    override func advance() { endDelays(through: now, limit: Self.stepsPerTurn) }

    /// When a message has waited for the consumer's `delay`; nil if that time has come.
    func endOfDelay(of message: Message, for consumer: Consumer) -> Timestamp? {
        guard let delay = consumer.settings.delay else { return nil }
        let end = message.timestamp.adding(delay)
        // Timestamps never go back. If the clock was ahead or is set back, a group must not wait until it catches up.
        let isFromTheFuture = message.timestamp > now.adding(max(delay, DispatchContext.clockTolerance))
        return end <= now || isFromTheFuture ? nil : end
    }

    func wake(_ group: ExactText, at end: Deadline) { groups.set(end, group) }

    func endDelays(through time: Timestamp, limit: Int) {
        for _ in 0..<limit {
            guard let group = groups.first?.value, let end = groups.popFirst(through: time) else { return }
            queues[end.consumer]?.lanes.unblock(group)
            queues.wake(queues[end.consumer])
        }
    }
}
