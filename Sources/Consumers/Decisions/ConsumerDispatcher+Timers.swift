import DequeModule
import Messaging

/// How far a new dispatcher has indexed the state.
struct IndexingCursor {
    /// The last consumer that is complete, and the progress within another one.
    var consumer: ExactText?
    var partial: (consumer: ExactText, id: UInt64)?
    var schedule: UInt64?
}

// Work that time triggers. A wrong clock affects only when it happens: safety depends on lease stamps.
extension ConsumerDispatcher {
    /// Bounds each loop of a turn, so that a large state delays no heartbeat.
    static let stepsPerTurn = 2000
    /// A larger step backwards counts as a change of the clock.
    static let clockTolerance = Duration.seconds(1)
    static let timeoutReason = "lease expired"

    /// Indexes the next part of the state, and returns whether all of it is indexed.
    func continueIndexing() -> Bool {
        guard var cursor = indexing else { return true }
        var budget = Self.stepsPerTurn
        for (name, open) in state.open.elements(after: cursor.consumer) {
            let after = cursor.partial?.consumer == name ? cursor.partial?.id : nil
            let messages = open.byID.elements(after: after).prefix(budget).map { $0.value }
            addToIndex(messages, of: name)
            restartFutureTimers(messages, of: name)
            budget -= messages.count
            cursor.partial = messages.last.map { (name, $0.id) }
            guard budget > 0 else { break }
            cursor.consumer = name
        }
        for (number, schedule) in state.schedules.elements(after: cursor.schedule).prefix(budget) {
            dueSchedules.set(Deadline(schedule.due, number), ())
            (cursor.schedule, budget) = (number, budget - 1)
        }
        indexing = budget > 0 ? nil : cursor
        return indexing == nil
    }

    /// Without this, a lease from a clock that was a day ahead would block its message for a day.
    private func restartFutureTimers(_ messages: [OpenMessage], of name: ExactText) {
        let limit = now.adding(Self.clockTolerance)
        let restarted = messages.filter { $0.state != .dead && $0.since > limit }.map { message in
            let length = max(message.until, message.since).millisecondsSinceEpoch - message.since.millisecondsSinceEpoch
            return message.entering(message.state, at: now, until: now.adding(.milliseconds(length)))
        }
        if !restarted.isEmpty { write(.open(name, restarted)) }
    }

    func handleDeadlines() {
        for _ in 0..<Self.stepsPerTurn {
            guard !batch.isFull, let deadline = index.popDeadline(through: now) else { return }
            let name = deadline.consumer
            guard let message = state.open[name]?.byID[deadline.id] else { continue }
            if let expires = message.expires, expires <= now {
                write(.close(name, [message.id], isAck: false))
            } else if message.state == .leased, let settings = state[name]?.settings {
                write(.open(name, [failed(message, settings, reason: Self.timeoutReason)]))
            } else {
                addToIndex([message], of: name)
            }
        }
    }

    /// The message after a nack or a lease timeout.
    func failed(
        _ message: OpenMessage,
        _ settings: ConsumerSettings,
        reason: String?,
        delay: Duration? = nil,
        isDead: Bool = false
    ) -> OpenMessage {
        var message = message
        message.reason = isStateExhausted || reason?.isEmpty == true ? nil : reason
        if isDead || settings.attempts > 0 && message.attempt >= settings.attempts {
            return message.entering(.dead, at: now, until: now)
        }
        let backoff = settings.backoff.prefix(message.attempt).last ?? .zero
        // Up to 20 % of jitter, from a multiplicative hash, so that messages that failed together spread out.
        let permille = ((message.stamp.rawValue &+ message.id) &* 0x9E37_79B9_7F4A_7C15) >> 32 % 201
        return message.entering(.waiting, at: now, until: now.adding(delay ?? backoff * (1000 + permille) / 1000))
    }

    /// A message is in the same batch as the record that ends its schedule, so it is stored exactly once.
    func deliverSchedules() {
        while !batch.isFull, !lacksSpace, let next = dueSchedules.first?.key, next.time <= now.millisecondsSinceEpoch {
            guard var payload = state.schedules[next.id]?.payload else {
                preconditionFailure("schedule \(next.id) is indexed but not stored")
            }
            Command.markScheduled(&payload, as: next.id)
            guard hasSpace(batch.byteCount + payload.count) else { return lacksSpace = true }
            batch.send([payload])
            write(.unschedule([next.id]))
        }
    }

    /// Periodic maintenance: drops idle queues, retries after failures, and lets idle `keep` consumers release the
    /// messages of others.
    package func sweep() {
        lacksSpace = false
        if log.hasRetentionPolicy {
            for (name, released) in state.keeping where released < log.lastMessage {
                guard let consumer = state[name], consumer.after < log.lastMessage else { continue }
                queues.activate(consumer, lastMessage: log.lastMessage).checksHold = true
            }
        }
        queues.remove { !$0.wasUsed && $0.waiters.isEmpty && !$0.isReading && !$0.isPending }
        for queue in queues.all {
            queue.wasUsed = false
            // Dead messages may have waited for a read or for disk space, and unread ones for space in the state.
            if index.dead[queue.name] != nil || !queue.waiters.isEmpty && (queue.isBehind || !queue.unread.isEmpty) {
                queues.wake(queue)
            }
        }
    }
}

extension OpenMessage {
    func entering(_ state: State, at now: Timestamp, until: Timestamp) -> OpenMessage {
        var message = self
        (message.state, message.since, message.until) = (state, now, until)
        return message
    }
}
