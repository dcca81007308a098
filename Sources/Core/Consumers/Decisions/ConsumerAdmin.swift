import TandemBroker
import TandemCollections

/// Creates, updates and removes consumers, and moves their positions at a client's request.
final class ConsumerAdmin: DispatcherPart {
    let tracker: OpenTracker
    let attempts: Attempts
    private let limits: GroupLimits

    init(_ tracker: OpenTracker, _ attempts: Attempts, _ limits: GroupLimits) {
        self.tracker = tracker
        self.attempts = attempts
        self.limits = limits
        super.init(tracker.context)
    }

    /// A consumer that continues a removed queue starts where that one has stopped, unless it chooses a position.
    func create(
        _ name: ExactText,
        with settings: ConsumerSettings,
        at start: ConsumerOperation.Position,
        mayRead: (MessageFilter) -> Bool
    ) throws(ConsumerError) -> ConsumerResult {
        let after = try resolve(start, for: settings)
        try check(settings, replacing: nil)
        // Released clients always send a position of 0.
        let choosesPosition = start != .after(0)
        let removed = context.state.removedQueue(named: name, for: settings)
        var continues = true
        if let removed, !(choosesPosition && context.state.isReplaced(removed.consumer)) {
            let earlier = restore(removed, for: settings, after: after, mayRead: mayRead)
            redefine(earlier, with: settings)
            let restored = try existing(name)
            if restored.isDraining {
                resume(restored, with: context.state.unreplacedRoute(of: restored), restoring: earlier.settings.filter)
            } else {
                addStoredMessages(to: name, except: earlier.settings.filter, cleanedAfter: earlier.start)
                takeOver(by: name, formerly: earlier)
            }
        } else {
            defineNew(name, with: settings, at: start, after: after)
            // A new name that wants no stored job must leave the removed queues theirs.
            let isTap = removed == nil && start == .latest
            continues = !isTap && takeOver(by: name, formerly: nil)
        }
        if continues, choosesPosition { move(try existing(name), toStartAfter: after) }
        return try result(for: name, isNew: true)
    }

    /// Gives a queue that continues removed ones all messages of its filter after an id, and no earlier job.
    private func move(_ queue: Consumer, toStartAfter start: UInt64) {
        let getsStoredMessages = start < context.log.lastMessage
        guard getsStoredMessages || start >= context.state.lastPassed(by: queue) else { return }
        if getsStoredMessages, !queue.periods.isEmpty {
            setPeriods(context.state.periods(of: queue, startingAfter: start), of: queue.name)
        }
        seek(queue.name, after: start, unread: Departures(), nil)
    }

    func defineNew(
        _ name: ExactText,
        with settings: ConsumerSettings,
        at start: ConsumerOperation.Position,
        after: UInt64
    ) {
        var consumer = Consumer(name: name, created: context.environment.stamp(), settings: settings, after: after)
        // A start of 0 takes no space. Others are stored only where they may matter, to keep mailboxes small.
        consumer.start = start == .after(0) ? 0 : settings.keep ? after : nil
        define(consumer, replacing: nil)
    }

    /// - Parameter unread: the unread messages that the consumer loses if its filter changes.
    func change(_ consumer: Consumer, to settings: ConsumerSettings, unread: Departures = Departures())
        throws(ConsumerError) -> ConsumerResult
    {
        try check(settings, replacing: consumer.settings)
        redefine(consumer, with: settings, unread: unread)
        if settings.filter != consumer.settings.filter { takeOver(by: consumer.name, formerly: consumer) }
        return try result(for: consumer.name, isNew: false)
    }

    /// The settings must have passed `check`.
    func redefine(_ consumer: Consumer, with settings: ConsumerSettings, unread: Departures = Departures()) {
        var changed = consumer
        changed.settings = settings
        if settings.filter != consumer.settings.filter {
            changed.start = changeFilter(of: consumer)
            reroute(changed)
            context.count(unread, for: consumer.name, becomesWatched: settings.isMonitored)
        }
        if settings.removeHandled != consumer.settings.removeHandled { updateFormerCleanups(of: changed) }
        let changesAccess = settings.filter != consumer.settings.filter || settings.push != consumer.settings.push
        if changesAccess, let queue = queues[consumer.name] {
            // The waiting requests were authorized for the former settings, so their workers must ask again.
            context.batch.replies += queue.takeWaiters().map { ($0, .success(.leased([]))) }
        }
        define(changed, replacing: consumer.settings)
    }

    private func result(for name: ExactText, isNew: Bool) throws(ConsumerError) -> ConsumerResult {
        guard let stored = ConsumerSnapshot(context.state, log: context.log)[name] else { throw .noSuchConsumer }
        return .consumer(stored, isNew: isNew)
    }

    /// Returns the consumer's new `start`.
    private func changeFilter(of consumer: Consumer) -> UInt64 {
        // The consumer has passed the earlier messages that only its new filter matches without receiving them, so its
        // cleanup must not cover those. The former filter keeps covering the ones that it has received.
        let passed = max(context.state.lastPassed(by: consumer), consumer.lastCutover)
        endFilter(of: consumer, through: passed)
        return max(passed, consumer.start ?? 0)
    }

    /// Makes the consumer's leases follow its new filter.
    func reroute(_ consumer: Consumer) {
        guard let queue = queues[consumer.name] else { return }
        queues.change(queue, to: consumer.filter, context.state.lanes[consumer.name], context.log.lastMessage)
        queues.wake(queue)
    }

    /// A new `removeHandled` also applies to the messages of the consumer's former filters.
    private func updateFormerCleanups(of consumer: Consumer) {
        for var former in context.state.formerFilters(of: consumer.name) {
            guard let old = former.cleanup, old.created == consumer.created else { continue }
            former.cleanup = consumer.settings.removeHandled.map {
                Cleanup(age: $0, start: old.start, created: old.created)
            }
            context.write(.addFormerFilter(former))
        }
    }

    func endFilter(of consumer: Consumer, through last: UInt64) {
        guard consumer.cleanup != nil || context.state.open[consumer.name] != nil else { return }
        addFormer(consumer.settings.filter, of: consumer.name, through: last, cleanup: consumer.cleanup)
    }

    func addFormer(_ filter: MessageFilter, of name: ExactText, through last: UInt64, cleanup: Cleanup?) {
        let ended = context.environment.stamp()
        let former = FormerFilter(ended: ended, consumer: name, filter: filter, through: last, cleanup: cleanup)
        context.write(.addFormerFilter(former))
    }

    func check(_ settings: ConsumerSettings, replacing previous: ConsumerSettings?) throws(ConsumerError) {
        try settings.validate()
        if settings.keep, previous?.keep != true {
            try require(context.state.keepHolds.count, below: ConsumerLimits.keepingMax, with: "keep")
        }
        if settings.push != nil, previous?.push == nil {
            try require(context.state.pushing.count, below: ConsumerLimits.pushingMax, with: "push")
        }
        // When the state is full, allow only updates that don't grow it, so that an operator can drain consumers.
        let grows = previous.map { settings.variableBytes > $0.variableBytes } ?? true
        let changesFilter = previous.map { $0.filter != settings.filter } ?? false
        if grows || changesFilter { try context.requireStateSpace() }
    }

    private func define(_ consumer: Consumer, replacing previous: ConsumerSettings?) {
        let settings = consumer.settings
        if settings != previous {
            let protectsAsBefore = previous?.keep == true && previous?.filter == settings.filter
            let cleansAsBefore = previous?.removeHandled == settings.removeHandled
            if (settings.keep && !protectsAsBefore) || !cleansAsBefore { context.batch.changesProtection = true }
            if previous?.sizeSetting != settings.sizeSetting { context.batch.changesProtection = true }
            queues.wake(queues[consumer.name])
            tracker.noticeDeadLetters(of: consumer)
            context.write(.define(consumer))
            if settings.isMonitored { context.beginHistory(of: consumer.name) }
            if let previous, settings.dropsText(of: previous) { context.requestErasure() }
        }
        let blocking = { (settings: ConsumerSettings) in
            (settings.ordered, settings.collapse, settings.groupLimit, settings.delay)
        }
        let hasNewRates = previous?.rate != settings.rate || previous?.ratePerGroup != settings.ratePerGroup
        if let previous, hasNewRates || blocking(previous) != blocking(settings) {
            if hasNewRates { limits.updateRates(of: consumer.name, at: now) }
            tracker.index.unblockAll(of: consumer.name)
            queues[consumer.name]?.restart(from: context.state.lanes[consumer.name])
        }
    }

    private func require(_ count: Int, below limit: Int, with setting: String) throws(ConsumerError) {
        guard count >= limit else { return }
        throw .invalid(field: setting, rule: "exceeds the limit of \(limit) consumers with \(setting); remove one")
    }

    func remove(_ name: ExactText, by change: ConsumerChange? = nil) {
        reset(name, by: change ?? .remove(name))
        limits.updateRates(of: name, at: now)
        guard let queue = queues[name] else { return }
        context.batch.replies += queue.takeWaiters().map { ($0, .failure(.noSuchConsumer)) }
        queues.remove([queue])
    }

    func retire(_ consumer: Consumer) {
        remove(consumer.name)
        endFilter(of: consumer, through: context.lastIndex)
    }

    /// - Parameter basis: the state in which the caller has counted `unread`.
    func seek(_ name: ExactText, after id: UInt64, unread: Departures, _ basis: ConsumerSnapshot?) {
        // Later open messages become unread again.
        countSkipped(of: name, through: id, unread: unread, basis)
        context.beginHistory(of: name)
        if let consumer = context[name] { reopenPeriods(of: consumer, after: id) }
        reset(name, by: .seek(name, after: id))
    }

    func countSkipped(of name: ExactText, through id: UInt64, unread: Departures, _ basis: ConsumerSnapshot?) {
        var passed = unread
        if id > 0 { passed.skipped += UInt64(countOpen(of: name, in: 1...id, exceptUnreadIn: basis)) }
        context.count(passed, for: name)
    }

    func recordHiddenReplays(_ ids: [UInt64], of name: ExactText) {
        assert(ids.count <= HiddenReplays.countMax && ids == ids.sorted(), "hidden replays are bounded and ascend")
        let hasSpace = context.state.hasSpaceForHistory && context.state.hiddenReplays.hasSpace
        if !ids.isEmpty, hasSpace { context.remember(.hide(name, ids)) }
    }

    /// A message that was leased after the caller's count must not be counted again.
    private func countOpen(of name: ExactText, in ids: ClosedRange<UInt64>, exceptUnreadIn basis: ConsumerSnapshot?)
        -> Int
    {
        guard let open = context.state.open[name] else { return 0 }
        let total = open.ids(in: ids).count
        guard let basis, let earlier = basis[name] else { return total }
        let last = min(ids.upperBound, basis.log.lastMessage)
        let recent = open.detailed.elements(after: earlier.after)
        return total - recent.count { $0.key <= last && $0.key > basis.state.unreadAfter(earlier, in: $0.value.lane) }
    }

    /// Writes a change that drops the consumer's position and all its open messages.
    private func reset(_ name: ExactText, by change: ConsumerChange) {
        if context.state.keepHolds[name] != nil { context.batch.changesProtection = true }
        tracker.close(through: .max, of: name, by: change)
        queues[name]?.restart(from: nil)
    }

    func acknowledge(through: UInt64, from: UInt64?, lost: Departures, of consumer: Consumer) throws(ConsumerError) {
        let name = consumer.name
        try requireAssigned(through, "through")
        // Skip past removed messages to clear the gap, unless the client tracks its exact position with `from`.
        let removed = context.log.contents.forgottenThrough(matching: consumer.filter)
        let id = from == nil && context.log.hasRetentionPolicy ? max(through, removed) : through
        guard from == nil || from == consumer.after else { throw .positionDiffers(after: consumer.after) }
        if through > consumer.after {
            if consumer.settings.keep { context.beginHistory(of: name) }
            let totals = context.state.departures[name] ?? Departures()
            let uncounted = Departures(
                expired: lost.expired - min(lost.expired, totals.expired),
                dropped: lost.dropped - min(lost.dropped, totals.dropped)
            )
            context.count(uncounted, for: name)
            // The caller's count includes those that the lanes have passed.
            _ = queues[name]?.lanes.takeLosses(through: through)
        }
        let closesAny = (context.state.open[name]?.firstID ?? .max) <= id
        if id > consumer.after || closesAny || consumer.gap {
            tracker.close(through: id, of: name, by: .ackThrough(name, id))
        }
        if let queue = queues[name], queue.lanes.count > 0 || !queue.lanes.isRestored {
            queue.restart(from: context.state.lanes[name])
        }
    }

    /// Resolves a position to an id. It skips messages that retention removed, so that no gap is reported.
    func resolve(_ position: ConsumerOperation.Position, for settings: ConsumerSettings) throws(ConsumerError)
        -> UInt64
    {
        guard case .after(let id) = position else { return context.log.lastMessage }
        try requireAssigned(id, "after")
        return max(id, context.log.contents.forgottenThrough(matching: settings.filter))
    }

    private func requireAssigned(_ id: UInt64, _ field: String) throws(ConsumerError) {
        guard id > context.lastIndex else { return }
        let last = context.log.lastMessage
        throw .invalid(field: field, rule: "is an id that is not assigned yet; the last message is \(last)")
    }
}
