import TandemBroker
import TandemCollections

// Removing a queue with `removeHandled` hides it, and later queues continue it. See docs/develop/queues.md.
//
// - *Rewinding* changes only a removed queue: its position moves back, but the same jobs stay unhandled.
// - *Restoring* makes a removed queue a consumer again, under its own name. It gains no message by that.
// - *Taking over* changes both sides: a consumer gains the jobs of removed queues, and they lose them.
//
// For example, `b` has handled id 5 but not 6, and `a` has handled 7 but not 8. Both are removed. Then `a` is created
// again for both recipients:
//
//                                                                            unread in `a`   in `b`
//     rewind             `a` moves from 7 to 0, and an exception hides 7     8               6
//     restore            `a` is a consumer, and no longer a removed queue    8               6
//     addStoredMessages  its periods gain the recipient `b`                  5, 6, 8         6
//     takeOver           its periods hide 5, and the removed `b` drains      6, 8            none
extension ConsumerAdmin {
    /// Removes a consumer at a client's request.
    func removeRemembering(_ consumer: Consumer) {
        let name = consumer.name
        guard context.state.isRemembered(consumer) else { return remove(name) }
        releaseLeases(of: name)
        let passed = context.state.lastPassed(by: consumer)
        endPeriodsWithOpenJobs(of: consumer)
        if consumer.isStillAtLateStart, context.frontier(of: consumer) == consumer.after {
            // The removed queue's position includes its hold, which has passed no job. That must not look like work.
            if passed > consumer.after { startCleanup(of: name, after: passed) }
        } else if passed > consumer.start ?? 0 {
            endFilter(of: consumer, through: passed)
        }
        remove(name, by: .removed(name, ended: context.environment.stamp(), .hide))
    }

    /// A job that was leased after a cutover may have only its period to protect it. A successor gets other periods, so
    /// the job needs a former filter.
    private func endPeriodsWithOpenJobs(of consumer: Consumer) {
        guard let open = context.state.open[consumer.name] else { return }
        for (filter, after, through) in consumer.filter.segments(after: 0, through: consumer.lastCutover) {
            guard let last = open.ids(in: after + 1...through).max() else { continue }
            let isProtected = context.state.formerFilters(of: consumer.name).contains {
                $0.through >= last && filter.recipientsOnly.isWithin($0.recipients)
            }
            if !isProtected { addFormer(filter.withoutExceptions, of: consumer.name, through: last, cleanup: nil) }
        }
    }

    /// No worker can end a lease of a removed queue, so it must not count as an attempt.
    private func releaseLeases(of name: ExactText) {
        guard !context.batch.isFull, let open = context.state.open[name] else { return }
        let leased = open.ids(.leased, limit: ConsumerLimits.batchMax).compactMap { open[$0] }
        tracker.update(leased.map { attempts.released($0, of: name, reason: nil, delay: nil) }, of: name)
    }

    /// Makes a removed queue a consumer again, with its former settings. It gets no unread message that the new ones
    /// reject. As after any change of a filter, it keeps its open messages, provided that the caller may read them.
    ///
    /// - Parameter start: the position that it needs for the messages that only the new filter matches.
    func restore(
        _ removed: RemovedQueue,
        for settings: ConsumerSettings,
        after start: UInt64,
        mayRead: (MessageFilter) -> Bool
    ) -> Consumer {
        let (name, old, filter) = (removed.consumer.name, removed.consumer.settings.filter, settings.filter)
        let everyFilter = [old] + context.state.formerFilters(of: removed).map(\.recipients)
        let keepsOpen = old.isWithin(filter) || everyFilter.allSatisfy(mayRead)
        let queue = rewindForRestore(removed, for: settings, after: start, keepsOpen: keepsOpen)
        let consumer = defineCopy(of: queue, narrowedTo: filter)
        // Without a cleanup, only the removed queue shows that this one must be remembered too.
        if old.isWithin(filter), settings.removeHandled != nil {
            moveOpen(of: queue, to: name)
            write(.forget, to: queue)
        } else {
            if keepsOpen { moveOpenWithCleanup(of: queue, to: name) }
            recordTakeover(of: MessageSet(filter), from: queue, after: queue.consumer.after)
        }
        for later in context.state.removed.named(name) where later.ended > removed.ended {
            let hasContinuedIt = later.consumer.created == removed.consumer.created
            if hasContinuedIt, later.consumer.settings.filter.isWithin(filter) { reclaimJobs(of: later) }
        }
        return consumer
    }

    /// Returns to a restored queue the jobs that it had passed on to a narrower queue with its name. A takeover does
    /// that only if both still get the same new messages.
    private func reclaimJobs(of later: RemovedQueue) {
        let (name, route) = (later.consumer.name, later.consumer.route)
        guard let restored = context[name], restored.route?.narrowed(to: route) == nil else { return }
        let queue = rewind(later, withRetries: false) ?? later
        let filter = restored.settings.filter
        let end = route == nil ? queue.consumer.lastCutover : context.lastIndex
        let after = max(queue.consumer.after, context.state.lastPassed(by: restored))
        if after < end {
            let bounds = queue.consumer.periods.ended.map(\.through) + [after]
            let periods = restored.periods(through: end, splitAt: bounds) { own, id in
                id > after ? MessageSet.union([own, queue.consumer.messages(at: id)], within: filter)?.simplified : own
            }
            setPeriodsWithinLimit(periods, of: name)
            recordTakeover(of: MessageSet(filter), from: queue, after: after)
        }
        moveOpenWithCleanup(of: queue, to: name)
        excludeOpen(of: name)
    }

    /// Creates a consumer with the name, settings, periods and position of a removed queue, which stays as it is.
    private func defineCopy(of queue: RemovedQueue, narrowedTo filter: MessageFilter) -> Consumer {
        let (old, periods) = (queue.consumer.settings.filter, queue.consumer.periods)
        var consumer = queue.consumer
        consumer.periods = Periods()
        consumer.settings.filter = old.narrowed(to: filter) ?? filter
        context.write(.define(consumer))
        context.batch.changesProtection = true
        consumer.periods = old.isWithin(filter) ? periods : periods.narrowed(to: filter)
        if !consumer.periods.isEmpty { setPeriods(consumer.periods, of: consumer.name) }
        write(.copyPosition(to: consumer.name), to: queue)
        context.beginHistory(of: consumer.name)
        return consumer
    }

    /// Moves a removed queue back before the stored jobs that it gains when it is restored.
    private func rewindForRestore(
        _ removed: RemovedQueue,
        for settings: ConsumerSettings,
        after start: UInt64,
        keepsOpen: Bool
    ) -> RemovedQueue {
        let isWider = !settings.filter.isWithin(removed.consumer.settings.filter)
        let mayTakeOver = isWider || removed.consumer.isDraining
        var position = isWider ? start : UInt64.max
        if mayTakeOver { position = min(position, positionForTakeover(with: settings)) }
        let hasPassedGainedJobs = position < removed.lastPassed
        let splitsRetries = !keepsOpen && removed.hasRetries
        guard isWider || hasPassedGainedJobs || splitsRetries else { return removed }
        return rewind(removed, to: position, withRetries: !keepsOpen) ?? removed
    }

    /// The position that a queue needs to get the backlogs of all removed queues that it may continue.
    func positionForTakeover(with settings: ConsumerSettings) -> UInt64 {
        let predecessors = context.state.removedQueues(thatHad: settings.filter)
        let withJobs = predecessors.filter { $0.mayHaveJobs(matching: settings.filter) }
        return withJobs.map { min($0.consumer.after, max($0.open.firstID ?? .max, 1) - 1) }.min() ?? .max
    }

    /// Gives a restored queue the stored messages that its former filter did not match, as a new queue would get them.
    ///
    /// - Parameter start: where the cleanup of the former filter began; nil for the queue's current start.
    func addStoredMessages(to name: ExactText, except former: MessageFilter, cleanedAfter start: UInt64? = nil) {
        guard let queue = context[name], let added = queue.routed?.subtracting(MessageSet(former)) else { return }
        let earlier = context.state.formerFilters(of: name).filter { $0.ended >= queue.created }
        let periods = queue.periods(through: queue.lastCutover, splitAt: earlier.map(\.through)) { own, end in
            // It has already had the messages of its earlier recipients.
            let had = earlier.filter { end <= $0.through }.map { $0.filter.subtracting(former.recipientsOnly) }
            return MessageSet.union([own, added.subtracting(filters: had)], within: queue.settings.filter)
        }
        if !queue.periods.isEmpty { setPeriods(periods, of: name) }
        let widensMatch = added.filter.recipientsOnly.overlaps(former.recipientsOnly)
        // The added messages can include open jobs of an earlier `match`.
        if widensMatch { excludeOpen(of: name) }
        let spared = widensMatch ? start ?? queue.start ?? 0 : 0
        extendCleanup(of: queue, to: added.filter, after: max(queue.after, spared))
    }

    /// Lets a queue that has gained messages continue the removed queues that had them.
    ///
    /// - Parameter earlier: the queue before the change; nil if it is new.
    /// - Returns: whether there is any.
    @discardableResult
    func takeOver(by name: ExactText, formerly earlier: Consumer?) -> Bool {
        guard !context.state.removed.isEmpty, let successor = context[name] else { return false }
        let mayContinue = successor.settings.removeHandled != nil || earlier?.isDraining == true
        guard successor.settings.keep, mayContinue else { return false }
        guard let takeover = rewindForTakeover(by: successor, formerly: earlier) else { return false }
        context.batch.takeoverCost.add(takeover.cost)
        setPeriodsWithinLimit(takeover.periods(now: context.lastIndex), of: name)
        let isNew = earlier == nil
        if isNew { limitCleanup(of: successor, to: takeover) }
        let copied = takeover.onlyPredecessor
        if let copied { write(.copyPosition(to: name), to: copied) }
        for predecessor in takeover.predecessorsWithJobs { moveJobs(of: predecessor, to: successor, in: takeover) }
        if copied == nil { excludeOpen(of: name) }
        return true
    }

    /// Rewinds each predecessor whose cursors or retries can't move to the successor as they are. That changes its
    /// periods, so the takeover is then computed again.
    private func rewindForTakeover(by successor: Consumer, formerly earlier: Consumer?) -> Takeover? {
        let now = context.lastIndex
        guard let draft = Takeover(by: successor, formerly: earlier, in: context.state, now: now) else { return nil }
        var hasRewound = false
        let copiesPosition = draft.onlyPredecessor != nil
        for predecessor in draft.predecessorsWithJobs {
            let splitsRetries = predecessor.queue.hasRetries && !draft.movesOpen(of: predecessor)
            guard splitsRetries || !copiesPosition else { continue }
            if rewind(predecessor.queue, withRetries: splitsRetries) != nil { hasRewound = true }
        }
        guard hasRewound else { return draft }
        return Takeover(by: successor, formerly: earlier, in: context.state, now: now) ?? draft
    }

    /// Drops the oldest periods beyond the limit, as far as their jobs are handled.
    private func setPeriodsWithinLimit(_ periods: Periods, of name: ExactText) {
        let handled = context.state.retentionHold(of: name)
        let excess = periods.stored.dropLast(ConsumerLimits.periodsMax).prefix { $0.through <= handled }
        var kept = periods
        kept.ended.removeFirst(excess.count)
        setPeriods(kept, of: name, unknownThrough: excess.last?.through ?? 0)
    }

    /// One reader of a message can have left it open, and another unread. The successor must not get it twice.
    private func excludeOpen(of name: ExactText) {
        guard let successor = context[name] else { return }
        let ids = context.state.openAndUnread(in: successor, limit: ConsumerLimits.rewoundMax)
        guard let first = ids.first, let last = ids.last else { return }
        let opened = MessageSet(MessageFilter(), except: [.all(except: ids)])
        let periods = successor.periods(through: successor.lastCutover, splitAt: [first - 1, last]) { own, end in
            (first...last).contains(end) ? own.map { MessageSet($0.filter, except: $0.exceptions + [opened]) } : own
        }
        setPeriods(periods, of: name)
    }

    private func moveJobs(of predecessor: Takeover.Predecessor, to successor: Consumer, in takeover: Takeover) {
        guard let messages = predecessor.messages else { return }
        let queue = predecessor.queue
        let after = max(takeover.ownThrough, queue.consumer.after)
        if takeover.movesOpen(of: predecessor) { moveOpenWithCleanup(of: queue, to: successor.name) }
        var covered: [MessageFilter] = []
        for segment in predecessor.focused.filter.segments(after: after) {
            guard let filter = messages.filter.narrowed(to: segment.filter.withoutExceptions) else { continue }
            guard covered.allSatisfy({ !filter.isWithin($0) }) else { continue }
            covered.append(filter)
            extendCleanup(of: successor, to: filter, after: segment.after)
        }
        recordTakeover(of: messages, from: queue, after: after)
    }

    /// The cleanup of a new successor must not cover the messages that its predecessors have skipped at their start.
    private func limitCleanup(of successor: Consumer, to takeover: Takeover) {
        guard context.lastIndex > successor.start ?? 0, let route = successor.route else { return }
        startCleanup(of: successor.name, after: context.lastIndex)
        let predecessors = takeover.predecessors.map(\.queue.consumer)
        let continued = predecessors.map { takeover.gained.filter.narrowed(to: $0.settings.filter) }
        guard let rest = MessageSet(route).subtracting(filters: continued)?.filter else { return }
        let starts = predecessors.filter { rest.overlaps($0.settings.filter) }.compactMap(\.start)
        extendCleanup(of: successor, to: rest, after: max(successor.start ?? 0, starts.max() ?? 0))
    }

    /// Makes a queue's cleanup cover some stored messages before its own start.
    private func extendCleanup(of queue: Consumer, to filter: MessageFilter, after start: UInt64) {
        let cleanup = queue.settings.removeHandled.map { Cleanup(age: $0, start: start, created: queue.created) }
        addFormer(filter, of: queue.name, through: context.lastIndex, cleanup: cleanup)
    }

    /// Replaces a removed queue's cursors by exceptions, and moves its position back to `start` if that is earlier.
    ///
    /// - Parameter withRetries: whether its retries become unread, so that each goes to the successor that matches it.
    /// - Returns: nil if it stays as it is.
    private func rewind(_ queue: RemovedQueue, to start: UInt64 = .max, withRetries: Bool) -> RemovedQueue? {
        // A merge of many large queues must still fit into one record.
        let limit = context.batch.byteCount < ConsumerLimits.rewoundBytesMax ? ConsumerLimits.rewoundMax : 0
        let open = withRetries ? queue.open.ids(.leased, limit: limit) + queue.open.ids(.waiting, limit: limit) : []
        let retries = Array(open.sorted().prefix(limit))
        let own = queue.consumer.settings.filter.recipientsOnly
        let recipients = [own] + context.state.formerFilters(of: queue).compactMap { $0.recipients.subtracting(own) }
        guard let rewound = queue.rewound(to: start, retries: retries, to: recipients, cursorsMax: limit) else {
            return nil
        }
        write(.setPeriods(rewound.periods.stored), to: queue)
        write(.rewind(to: rewound.after, retries: retries), to: queue)
        return context.state.removedQueue(ended: queue.ended)
    }

    /// Records that another queue gets a removed queue's messages after an id.
    func recordTakeover(of messages: MessageSet, from queue: RemovedQueue, after last: UInt64) {
        let current = context.state.removedQueue(ended: queue.ended)?.consumer
        guard let periods = current?.periods(losing: messages, after: last, now: context.lastIndex) else { return }
        write(.setPeriods(periods.stored), to: queue)
    }

    /// The removed queues that this consumer has replaced must not come back for the jobs that it has passed.
    func postponeRemovedQueues(replacedBy consumer: Consumer, in lost: MessageFilter, until passed: UInt64) {
        for queue in context.state.removed.overlapping(lost) where queue.consumer.isDraining {
            let removed = queue.consumer
            guard removed.created != consumer.created, passed > removed.lastCutover, consumer.hasReplaced(removed)
            else { continue }
            write(.setPeriods(removed.periods(changingRouteTo: removed.routed, after: passed).stored), to: queue)
        }
    }

    /// Moves the open messages of a queue that stays removed.
    private func moveOpenWithCleanup(of queue: RemovedQueue, to name: ExactText) {
        guard !queue.open.isEmpty else { return }
        moveOpen(of: queue, to: name)
        // The removed queue's cleanup must spare these messages for as long as the successor has not handled them.
        for former in context.state.formerFilters(of: queue) {
            context.write(.removeFormerFilter(former.ended))
            addFormer(former.filter, of: name, through: former.through, cleanup: former.cleanup)
        }
    }

    private func moveOpen(of queue: RemovedQueue, to name: ExactText) {
        guard !queue.open.isEmpty else { return }
        let arriving = queue.open.detailed.map { $0.value }.filter { context.state.open[name]?[$0.id] == nil }
        write(.moveOpen(to: name), to: queue)
        tracker.addToIndex(arriving, of: name)
        tracker.indexPacked(of: name)
        // The indexing after a change of the clocks skips removed queues.
        if arriving.contains(where: tracker.hasTimerFromFuture) { tracker.needsReindexing = true }
    }

    private func write(_ change: RemovedQueueChange, to queue: RemovedQueue) {
        context.write(.removed(queue.consumer.name, ended: queue.ended, change))
    }
}
