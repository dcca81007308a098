import TandemBroker
import TandemCollections

// A cutover changes a consumer's filter only for the messages after one id. The consumers of one transaction use the
// same id, so each message belongs to either the old or the new one, wherever their positions are.
extension ConsumerAdmin {
    /// Creates or changes a consumer, whose filter applies to the messages that are stored from now on.
    func cutOver(_ name: ExactText, to settings: ConsumerSettings) throws(ConsumerError) {
        let last = context.lastIndex
        if context[name] == nil {
            try check(settings, replacing: nil)
            guard let removed = context.state.removedQueue(named: name, for: settings) else {
                return createAtCutover(name, with: settings)
            }
            // The other queues of the cutover may get the recipients that this one has lost.
            _ = restore(removed, for: settings, after: .max) { _ in false }
        }
        let consumer = try existing(name)
        try endPeriod(of: consumer, through: last)
        if consumer.isDraining { startCleanup(of: name, after: last) }
        try check(settings, replacing: consumer.settings)
        redefine(try existing(name), with: settings)
        takeOver(by: name, formerly: consumer)
    }

    private func createAtCutover(_ name: ExactText, with settings: ConsumerSettings) {
        let last = context.lastIndex
        let forgotten = context.log.contents.forgottenThrough(matching: settings.filter)
        // A queue that may continue a removed one must not start past the backlog of that one.
        let mayTakeOver = positionForTakeover(with: settings) < .max
        defineNew(name, with: settings, at: .latest, after: mayTakeOver ? forgotten : context.log.lastMessage)
        startCleanup(of: name, after: last)
        setPeriods(Periods([.init(nil, through: last)], then: .active), of: name)
        takeOver(by: name, formerly: nil)
    }

    /// Like `change`, but the messages that the consumer has passed keep their filter, and so their outcomes.
    func refilter(_ name: ExactText, to settings: ConsumerSettings, unread: Departures) throws(ConsumerError) {
        let consumer = try existing(name)
        let position = context.unreadAfter(consumer)
        let hasHistory = context.state.history.exits.lists[name] != nil
        // Lanes can have unread messages before the last passed one, which must go if they count as skipped.
        let last = unread.isEmpty ? context.state.lastPassed(by: consumer) : position
        if hasHistory, last > consumer.lastCutover, canAddPeriod(to: consumer) {
            try endPeriod(of: consumer, through: last)
        }
        try allowingTakeovers(from: consumer) { () throws(ConsumerError) in
            _ = try change(existing(name), to: settings, unread: unread)
        }
    }

    /// Gives the consumer no message after this id.
    func drain(_ name: ExactText, after last: UInt64) throws(ConsumerError) {
        let consumer = try existing(name)
        guard consumer.route != nil else { return }
        try endPeriod(of: consumer, through: last)
        setPeriods(Periods(try existing(name).periods.ended, then: .draining(route: nil)), of: name)
        // Its cleanup must not remove the later messages, which it never delivers.
        endFilter(of: consumer, through: last)
        startCleanup(of: name, after: .max)
    }

    /// Removes a consumer or changes its filter without a cutover. A draining consumer that it has replaced takes over
    /// the messages that it loses, so that a rollback with single requests leaves no job without a queue.
    func allowingTakeovers<Value>(from consumer: Consumer, _ change: () throws(ConsumerError) -> Value)
        throws(ConsumerError)
        -> Value
    {
        let passed = max(context.state.lastPassed(by: consumer), consumer.lastCutover)
        let result = try change()
        guard let lost = consumer.route?.subtracting(context[consumer.name]?.route) else { return result }
        postponeRemovedQueues(replacedBy: consumer, in: lost, until: passed)
        let hidden = context.state.removed.named(consumer.name).first {
            $0.consumer.created == consumer.created && context[consumer.name] == nil
        }
        let state = context.state
        let returned =
            hidden == nil ? state.routes(returnedBy: consumer, losing: lost) : state.routes(returnedByRemoved: consumer)
        for (draining, route) in returned {
            // It gets the unread messages too, unless another consumer may have run some of those.
            let getsUnread = route?.filter.subtracting(draining.route)?.subtracting(lost) == nil
            let keepsItsJobs = draining.route?.subtracting(route?.filter) == nil
            // The period ends even if the route stays, so that a later takeover repeats no job of this consumer.
            setRoute(route, of: draining, after: getsUnread && keepsItsJobs ? passed : context.lastIndex)
            guard let hidden, let route, let last = context[draining.name]?.lastCutover else { continue }
            takeOver(by: draining.name, formerly: draining)
            // Beside another reader of these messages, the draining queue takes over nothing.
            recordTakeover(of: route, from: hidden, after: last)
        }
        return result
    }

    func resumeIfUnreplaced(_ name: ExactText) {
        guard context.state.drainsWithoutSuccessor(name), let consumer = context[name] else { return }
        resume(consumer, with: MessageSet(consumer.settings.filter))
    }

    /// Gives a draining consumer a wider route, but none of the jobs that its former successors have run.
    ///
    /// - Parameter former: its filter before it was removed, if it is being created again.
    func resume(_ draining: Consumer, with route: MessageSet?, restoring former: MessageFilter? = nil) {
        guard let route, route != draining.routed else { return }
        setRoute(route, of: draining, after: context.state.lastJob(ofFormerSuccessorsOf: draining))
        if let former { addStoredMessages(to: draining.name, except: former) }
        takeOver(by: draining.name, formerly: draining)
    }

    /// Changes what a draining consumer gets after an id, or after its own position if that is later.
    private func setRoute(_ route: MessageSet?, of draining: Consumer, after passed: UInt64) {
        let own = max(context.state.lastPassed(by: draining), draining.lastCutover)
        let last = max(passed, own)
        let resumes = route == MessageSet(draining.settings.filter)
        setPeriods(draining.periods(changingRouteTo: route, after: last), of: draining.name)
        if resumes { startCleanup(of: draining.name, after: last) }
    }

    func reopenPeriods(of consumer: Consumer, after target: UInt64) {
        guard let periods = context.state.periods(of: consumer, afterSeekTo: target) else { return }
        setPeriods(periods, of: consumer.name, unknownThrough: target)
    }

    func existing(_ name: ExactText) throws(ConsumerError) -> Consumer {
        guard let consumer = context[name] else { throw .noSuchConsumer }
        return consumer
    }

    /// At the limit, the oldest period must go, so it must have no unhandled message.
    private func canAddPeriod(to consumer: Consumer) -> Bool {
        guard consumer.periods.ended.count >= ConsumerLimits.periodsMax else { return true }
        return context.hasHandled(consumer, through: consumer.periods.ended[0].through)
    }

    private func endPeriod(of consumer: Consumer, through last: UInt64) throws(ConsumerError) {
        var periods = context.state.periods(of: consumer, recordingStartThrough: last).ended
        assert(consumer.lastCutover <= last, "periods ascend")
        periods.append(.init(messages: consumer.routed, through: last))
        let forgotten = periods.count > ConsumerLimits.periodsMax ? periods.removeFirst().through : 0
        guard canAddPeriod(to: consumer) else {
            let cause = "has changed \(ConsumerLimits.periodsMax) times since the queue's oldest unhandled job"
            let remedy = "finish its jobs, or drop them with tandem queue seek NAME \(forgotten) --skip"
            throw .invalid(field: "recipient", rule: "\(cause); \(remedy)")
        }
        try context.requireStateSpace()
        setPeriods(Periods(periods, then: .active), of: consumer.name, unknownThrough: forgotten)
    }

    func setPeriods(_ periods: Periods, of name: ExactText, unknownThrough: UInt64 = 0) {
        context.write(.setPeriods(name, periods.stored, unknownThrough: unknownThrough))
        context.batch.changesProtection = true
        if let changed = context[name] { reroute(changed) }
    }

    func startCleanup(of name: ExactText, after start: UInt64) {
        guard var consumer = context[name] else { return }
        consumer.start = start
        context.write(.define(consumer))
    }
}
