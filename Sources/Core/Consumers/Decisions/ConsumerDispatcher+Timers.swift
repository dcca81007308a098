import DequeModule
import Messaging

/// How far a new dispatcher has indexed the state.
struct IndexingCursor {
    /// The last fully indexed consumer. The fields below track a partly indexed one.
    var consumer: ExactText?
    var partial: (consumer: ExactText, id: UInt64)?
    var schedule: UInt64?
}

// Timer-driven work. Safety depends on lease stamps and on the trusted time, not on this node's clock.
extension ConsumerDispatcher {
    /// The maximum iterations of each loop in a turn, so that a large state does not delay heartbeats.
    static let stepsPerTurn = 2000
    /// If the time goes back by more than this, the clock is considered to have been set.
    static let clockTolerance = Duration.seconds(1)

    func hasExpired(_ expires: Timestamp?) -> Bool {
        guard let expires, let trustedNow else { return false }
        return expires <= trustedNow
    }

    /// Whether the message may have expired, but no trusted time is known. It is then neither leased nor dropped.
    func isExpiryInDoubt(_ message: Message) -> Bool { trustedNow == nil && message.hasExpired(at: now) }

    /// Indexes the next part of the state, and returns whether all of it is indexed.
    func continueIndexing() -> Bool {
        guard var cursor = indexing else { return true }
        var budget = Self.stepsPerTurn
        for (name, open) in state.open.elements(after: cursor.consumer) {
            let after = cursor.partial?.consumer == name ? cursor.partial?.id : nil
            let messages = open.detailed.elements(after: after).prefix(budget).map { $0.value }
            addToIndex(messages, of: name)
            adopt(messages, of: name)
            if !open.packed.isEmpty { indexPacked(of: name) }
            budget -= max(messages.count, 1)
            cursor.partial = messages.last.map { (name, $0.id) }
            guard budget > 0 else { break }
            cursor.consumer = name
        }
        for (number, schedule) in state.schedules.inline.elements(after: cursor.schedule).prefix(budget) {
            dueSchedules.set(Deadline(schedule.due, number), ())
            cursor.schedule = number
            budget -= 1
        }
        indexing = budget > 0 ? nil : cursor
        return indexing == nil
    }

    /// Repairs open messages that were left by an earlier primary, or written before a clock change.
    private func adopt(_ messages: [OpenMessage], of name: ExactText) {
        let isPushed = state.monitored[name] != nil && state[name]?.settings.push != nil
        let changed = messages.compactMap { message -> OpenMessage? in
            let isLeased = message.state == .leased
            // The earlier primary was the worker for these push leases, so they will never be acknowledged.
            if isPushed, isLeased, message.stamp <= environment.lastInheritedStamp {
                return released(message, of: name)
            }
            // Restart timers that began in the future. A clock that was a day ahead would block a message for a day.
            guard message.state != .dead, message.since > now.adding(Self.clockTolerance) else { return nil }
            let until = now.adding(message.until.duration(since: message.since))
            return message.entering(message.state, at: isLeased ? outages.end ?? now : now, until: until)
        }
        if !changed.isEmpty { write(.open(name, changed)) }
    }

    func handleDeadlines() {
        for _ in 0..<Self.stepsPerTurn {
            guard !batch.isFull else { return }
            if let expiry = index.expiries.popFirst(through: trustedNow) {
                close(expired: expiry)
                continue
            }
            guard let deadline = index.deadlines.popFirst(through: now) else { return }
            let name = deadline.consumer
            guard let message = state.open[name]?[deadline.id] else { continue }
            if message.state == .leased, let consumer = state[name] {
                let next = timedOut(message, of: consumer)
                write(next.map { .open(name, [$0]) } ?? .close(name, [message.id], isAck: false))
            } else {
                addToIndex([message], of: name)
            }
        }
    }

    /// When a message has waited for the consumer's `delay`; nil if that time has come.
    func endOfDelay(of message: Message, for consumer: Consumer) -> Timestamp? {
        guard let delay = consumer.settings.delay else { return nil }
        let end: Timestamp = message.timestamp.adding(delay)
        // Timestamps never go back. If the clock was ahead or is set back, a group must not wait until it catches up.
        let isFromTheFuture: Bool = message.timestamp > now.adding(max(delay, Self.clockTolerance))
        return end <= now || isFromTheFuture ? nil : end
    }

    func endDelays(through time: Timestamp, limit: Int) {
        for _ in 0..<limit {
            guard let group = delayedGroups.first?.value, let end = delayedGroups.popFirst(through: time) else {
                return
            }
            queues[end.consumer]?.lanes.unblock(group)
            queues.wake(queues[end.consumer])
        }
    }

    /// Periodic maintenance: drops idle queues, retries failed work, and advances the retention holds of idle `keep`
    /// consumers.
    package func sweep() {
        lacksSpace = false
        sweepSchedules()
        sweepRecurring()
        sweepHooks()
        resumeMoveTasks()
        checksKeys = !state.sentKeys.byConsumer.isEmpty
        checksHolds = log.keepHoldsLog && state.hasKeepingConsumer
        sweepErasure()
        // Keep a queue that has cursors or retries. Otherwise the same ones would go first for each slow worker.
        queues.remove { queue in
            let hasTurns = state.lanes[queue.name] != nil || (queue.hasLeasedRetries && state.open[queue.name] != nil)
            return queue.isUnused && !hasTurns
        }
        for queue in queues.all {
            if queue.isUnused, queue.byteCount > 0 { queue.clearCache() }
            queue.wasUsed = false
            // Retry work that was blocked: moving dead messages (by a read or the disk), and leasing (by a full state).
            let hasUnread = !queue.lanes.isIdle
            let hasMaintenance = hasDeadLetters(queue.name) || queue.cursorCheck != nil
            if hasMaintenance || (hasUnread && !queue.waiters.isEmpty) { queues.wake(queue) }
        }
    }
}

extension OpenMessage {
    func entering(_ state: State, at now: Timestamp, until: Timestamp) -> OpenMessage {
        var message = self
        message.state = state
        message.since = now
        message.until = until
        return message
    }
}
