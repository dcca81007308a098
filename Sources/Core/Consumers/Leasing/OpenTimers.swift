import Messaging

/// Ends leases, retry delays and expired open messages when they are due. First it indexes the state, in steps.
///
/// Safety depends on lease stamps and on the trusted time, not on this node's clock.
struct OpenTimers {
    /// How far a new primary has indexed the state that it has inherited.
    struct IndexingCursor {
        /// The last fully indexed consumer.
        var consumer: ExactText?
        /// The last indexed message of a partly indexed consumer.
        var partial: (consumer: ExactText, id: UInt64)?
        /// The number of the last indexed schedule.
        var schedule: UInt64?
    }

    /// Nil once the indexes of `tracker` and `scheduler` cover the whole state.
    private(set) var indexing: IndexingCursor? = IndexingCursor()
    let context: DispatchContext
    let tracker: OpenTracker
    let attempts: Attempts
    /// Sends scheduled messages. It is not the scheduler of lanes.
    let scheduler: Scheduler
    /// Returns the leases whose worker still waits for a reply. They don't run out.
    var findUnsentReplies: () -> [Lease: UnsentReply] = { [:] }

    /// Keeps a short lease from writing many records while its reply waits.
    private static let prolongationMin = Duration.seconds(1)

    private var now: Timestamp { context.now }
    var hasWork: Bool { indexing != nil }

    var timeUntilDue: Duration? {
        let untilExpiry = tracker.index.expiries.timeUntilFirst(from: context.trustedNow)
        return lesser(untilExpiry, tracker.index.deadlines.timeUntilFirst(from: now))
    }

    /// Handles the expiries that are due, and then the ends of leases and retry delays.
    func advance() {
        lazy var unsentReplies = findUnsentReplies()
        for _ in 0..<DispatcherPart.stepsPerTurn {
            guard !context.batch.isFull else { return }
            if let expiry = tracker.index.expiries.popFirst(through: context.trustedNow) {
                tracker.close(expired: expiry)
                continue
            }
            guard let deadline = tracker.index.deadlines.popFirst(through: now) else { return }
            let name = deadline.consumer
            guard let message = context.state.open[name]?[deadline.id] else { continue }
            guard message.state == .leased, let consumer = context.state[name] else {
                // The retry's delay is over, so the index now lists it as ready.
                tracker.addToIndex([message], of: name)
                continue
            }
            let unsent = unsentReplies[Lease(id: message.id, stamp: message.stamp)]
            if let unsent, let prolonged = prolong(message, of: consumer, awaiting: unsent) {
                tracker.update([prolonged], of: name)
                continue
            }
            let next = attempts.timedOut(message, of: consumer, wasCutOff: tracker.forwarded.wasCutOff(message))
            if let next {
                tracker.update([next], of: name)
            } else {
                tracker.expire([message.id], of: name)
            }
        }
    }

    /// Keeps a lease running while its worker waits for the reply. Returns nil if the handler has reached its timeout.
    private func prolong(_ message: OpenMessage, of consumer: Consumer, awaiting reply: UnsentReply) -> OpenMessage? {
        // A handler whose lease is still being granted has not started, so its timeout does not apply yet.
        let limit = reply == .grant ? .latest : message.timeLimit(under: consumer.settings.timeout)
        guard now < limit else { return nil }
        let time = max(message.until.duration(since: message.since), Self.prolongationMin)
        return message.entering(.leased, at: now, until: min(now.adding(time), limit))
    }

    mutating func restartIndexing() { indexing = IndexingCursor() }

    /// Indexes the next part of the state, and returns whether all of it is indexed.
    mutating func continueIndexing() -> Bool {
        guard var cursor = indexing else { return true }
        var budget = DispatcherPart.stepsPerTurn
        for (name, open) in context.state.open.elements(after: cursor.consumer) {
            let after = cursor.partial?.consumer == name ? cursor.partial?.id : nil
            let messages = open.detailed.elements(after: after).prefix(budget).map { $0.value }
            tracker.addToIndex(messages, of: name)
            adopt(messages, of: name)
            if !open.packed.isEmpty { tracker.indexPacked(of: name) }
            budget -= max(messages.count, 1)
            cursor.partial = messages.last.map { (name, $0.id) }
            guard budget > 0 else { break }
            cursor.consumer = name
        }
        for (number, schedule) in context.state.schedules.inline.elements(after: cursor.schedule).prefix(budget) {
            scheduler.indexSchedule(schedule, number: number)
            cursor.schedule = number
            budget -= 1
        }
        indexing = budget > 0 ? nil : cursor
        return indexing == nil
    }

    /// Repairs open messages that were left by an earlier primary, or written before a clock change.
    private func adopt(_ messages: [OpenMessage], of name: ExactText) {
        let isPushed = context.state.pushing[name] != nil
        let changed = messages.compactMap { message -> OpenMessage? in
            let isLeased = message.state == .leased
            // The earlier primary was the worker for these push leases, so they will never be acknowledged.
            if isPushed, isLeased, message.stamp <= context.environment.lastInheritedStamp {
                return attempts.released(message, of: name, reason: nil, delay: nil)
            }
            // Restart timers that began in the future. A clock that was a day ahead would block a message for a day.
            let beganInFuture = message.since > now.adding(DispatchContext.clockTolerance)
            guard message.state != .dead, beganInFuture else { return nil }
            let until = now.adding(message.until.duration(since: message.since))
            // A lease restarts at the end of the outage, so that its timeout does not count as an attempt.
            let start = isLeased ? attempts.outages.end ?? now : now
            return message.entering(message.state, at: start, until: until)
        }
        tracker.update(changed, of: name)
    }
}
