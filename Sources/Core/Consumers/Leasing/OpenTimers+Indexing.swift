import TandemBroker
import TandemCollections

// Fills the indexes of open and of scheduled messages from the replicated state, after a failover or after the clock
// was set back. That takes several turns, so that a large state delays no heartbeat. No timer fires until it is done.
extension OpenTimers {
    /// How far a new primary has indexed the state that it has inherited.
    struct IndexingCursor {
        /// The last fully indexed consumer.
        var consumer: ExactText?
        /// The last indexed message of a partly indexed consumer.
        var partial: (consumer: ExactText, id: UInt64)?
        /// The number of the last indexed schedule.
        var schedule: UInt64?
    }

    /// Indexes the next part of the state in each turn, and returns whether all of it is indexed.
    mutating func continueIndexing() -> Bool {
        if exchange(&tracker.needsReindexing, with: false) { indexing = IndexingCursor() }
        guard var cursor = indexing else { return true }
        var budget = DispatcherPart.stepsPerTurn
        indexOpenMessages(from: &cursor, budget: &budget)
        indexSchedules(from: &cursor, budget: &budget)
        // Budget is left only if nothing remained to spend it on.
        let isComplete = budget > 0
        indexing = isComplete ? nil : cursor
        return isComplete
    }

    /// Each message uses one step of the budget, and each consumer at least one.
    private func indexOpenMessages(from cursor: inout IndexingCursor, budget: inout Int) {
        for (name, open) in context.state.open.elements(after: cursor.consumer) {
            let lastIndexed = cursor.partial?.consumer == name ? cursor.partial?.id : nil
            let messages = open.detailed.elements(after: lastIndexed).prefix(budget).map { $0.value }
            tracker.addToIndex(messages, of: name)
            adopt(messages, of: name)
            // The packed messages, such as older dead letters, share one entry of the index.
            if !open.packed.isEmpty { tracker.indexPacked(of: name) }
            budget -= max(messages.count, 1)
            cursor.partial = messages.last.map { (name, $0.id) }
            guard budget > 0 else { break }
            cursor.consumer = name
        }
    }

    /// A *schedule* is a message to send later. Each one that the state holds uses one step of the budget.
    private func indexSchedules(from cursor: inout IndexingCursor, budget: inout Int) {
        for (number, schedule) in context.state.schedules.inline.elements(after: cursor.schedule).prefix(budget) {
            scheduler.indexSchedule(schedule, number: number)
            cursor.schedule = number
            budget -= 1
        }
    }

    /// Repairs open messages that were left by an earlier primary, or written before a clock change.
    private func adopt(_ messages: [OpenMessage], of name: ExactText) {
        // With `push`, the primary itself leases the messages, and sends them to a URL.
        let isPushed = context.state.pushing[name] != nil
        let changed = messages.compactMap { message -> OpenMessage? in
            let isLeased = message.state == .leased
            // The earlier primary was the worker for these push leases, so they will never be acknowledged.
            if isPushed, isLeased, isInherited(message) {
                return attempts.released(message, of: name, reason: nil, delay: nil)
            }
            // Restart timers that began in the future. A clock that was a day ahead would block a message for a day.
            guard tracker.hasTimerFromFuture(message) else { return nil }
            let until = now.adding(message.until.duration(since: message.since))
            // A lease restarts at the end of the outage, so that its timeout does not count as an attempt.
            let start = isLeased ? attempts.outages.end ?? now : now
            return message.entering(message.state, at: start, until: until)
        }
        tracker.update(changed, of: name)
    }

    /// Whether an earlier primary has granted the message's lease.
    private func isInherited(_ message: OpenMessage) -> Bool { message.stamp <= context.environment.lastInheritedStamp }
}
