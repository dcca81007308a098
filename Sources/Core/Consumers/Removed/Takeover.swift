import TandemBroker

/// Which stored messages a queue gets when it gains the messages of removed queues. The rule is the same for every id:
///
/// - It gets the jobs that a removed queue has left unread.
/// - It gets no other message that a removed queue has had, and none that is a job of an existing queue.
/// - It gets any remaining messages as it would without the removed queues.
///
///       removed a   handled │ unread           the successor of a and b gets
///       removed b   handled       │ unread
///       successor   nothing │ a   │ a and b
///
/// Unless the successor copies the position of its only predecessor, a predecessor with cursors must be rewound first.
struct Takeover {
    /// A removed queue that has had some of the gained messages.
    struct Predecessor {
        let queue: RemovedQueue
        /// Its consumer, focused on the route of the successor.
        let focused: Consumer
        /// What the successor takes over. Of two removed queues with the same messages, it continues only the later.
        let messages: MessageSet?
        /// The recipients that it had before a change of its filter, each with the last such id.
        let formers: [(recipients: MessageFilter, through: UInt64)]

        /// Covers the messages that it has run or skipped, or has left to the queues before and after it.
        fileprivate func scope(at id: UInt64) -> [MessageFilter?] {
            let consumer = queue.consumer
            let earlier = formers.filter { id <= $0.through }.map(\.recipients)
            guard id > consumer.lastCutover else {
                return earlier + [consumer.settings.filter, consumer.filter.period(of: id)?.filter]
            }
            return earlier + (id <= queue.lastPassed ? [consumer.route] : [])
        }

        fileprivate var bounds: [UInt64] {
            [queue.consumer.after, queue.lastPassed] + focused.periods.ended.map(\.through) + formers.map(\.through)
        }
    }

    private let successor: Consumer
    private let earlier: Consumer?
    /// The other existing queues that have had some of the gained messages.
    private let others: [Consumer]
    /// The new messages of the successor, except those for which it is a second reader.
    let gained: MessageSet
    /// The successor has already passed the messages up to this id.
    let ownThrough: UInt64
    /// The latest first.
    private(set) var predecessors: [Predecessor] = []

    /// Nil if the successor continues no removed queue.
    ///
    /// - Parameters:
    ///   - earlier: the successor before it gained messages; nil if it is new.
    ///   - now: the last index of the log.
    init?(by successor: Consumer, formerly earlier: Consumer?, in state: ConsumerState, now: UInt64) {
        guard let routed = successor.routed else { return nil }
        others = state.queues(thatHad: routed.filter).filter { $0.name != successor.name }
        // A cutover at `now` may already have ended a route.
        let served = others.flatMap { [$0.messages(at: now), $0.routed] }
        let unserved: MessageSet? = served.reduce(routed) { $0?.subtracting($1) }
        guard let gained = unserved?.subtracting(earlier?.routed) else { return nil }
        self.successor = successor
        self.earlier = earlier
        self.gained = gained
        ownThrough = state.lastPassed(by: successor)
        var laterRoutes: [MessageFilter] = []
        let isNewName = earlier == nil && successor.periods.isEmpty
        let removed = state.removedQueues(thatHad: gained.filter).lazy.filter { !isNewName || !state.isUnusedTap($0) }
        for queue in removed.prefix(ConsumerLimits.continuedQueuesMax) {
            let (consumer, recipients) = (queue.consumer, queue.consumer.settings.filter.recipientsOnly)
            // It keeps what it has read beside the successor or a later predecessor.
            // Its backlog of other messages is taken over too.
            let besideSuccessor = earlier?.routed?.intersection(consumer.routed)
            let besideLater = laterRoutes.map { $0.narrowed(to: consumer.route) }
            let messages = unserved?.subtracting(besideSuccessor)?.subtracting(filters: besideLater)
            // If it was removed before, that record has its former filter with all conditions.
            let previous = state.removed.named(consumer.name).first { $0.ended < queue.ended }?.ended ?? .zero
            let formers = state.formerFilters(of: queue).filter { $0.ended > previous }.compactMap { former in
                former.filter.subtracting(recipients).map { (recipients: $0, through: former.through) }
            }
            let focused = consumer.focused(on: routed.filter)
            predecessors.append(Predecessor(queue: queue, focused: focused, messages: messages, formers: formers))
            if let route = consumer.route { laterRoutes.append(route) }
        }
        if predecessors.isEmpty { return nil }
    }

    /// The predecessors from which the successor may get a job.
    var predecessorsWithJobs: [Predecessor] {
        predecessors.filter { predecessor in
            predecessor.messages.map { predecessor.queue.mayHaveJobs(matching: $0.filter) } ?? false
        }
    }

    /// The predecessor whose position the successor can copy. A position applies to all of the successor's messages.
    var onlyPredecessor: RemovedQueue? {
        let withJobs = predecessorsWithJobs
        guard earlier == nil, withJobs.count == 1, let route = successor.route, gained == MessageSet(route) else {
            return nil
        }
        return route.isWithin(withJobs[0].queue.consumer.route) ? withJobs[0].queue : nil
    }

    /// Whether a predecessor's open messages can move to the successor. The state does not know their recipients,
    /// so the successor must take over all that the predecessor has had.
    func movesOpen(of predecessor: Predecessor) -> Bool {
        guard let messages = predecessor.messages, messages.exceptions.isEmpty else { return false }
        return predecessor.queue.consumer.settings.filter.isWithin(messages.filter)
            && predecessor.formers.allSatisfy { $0.recipients.isWithin(messages.filter.recipientsOnly) }
    }

    /// A takeover rewrites the periods of its predecessors, and compares each pair of them in each range of ids.
    var cost: TakeoverCost {
        let periods = predecessors.flatMap(\.queue.consumer.periods.stored)
        let ranges = Set(predecessors.flatMap(\.bounds)).count
        let comparisons = ranges * predecessors.count * (predecessors.count - 1)
        let comparisonsPerTakeover = 150
        return TakeoverCost(
            takeovers: 1 + comparisons / comparisonsPerTakeover,
            exceptions: periods.reduce(0) { $0 + ($1.messages?.cost ?? 0) }
        )
    }

    /// The successor's new periods. They end with a mark that shows what it has gained.
    func periods(now: UInt64) -> Periods {
        let ofQueues = (others + [earlier].compactMap { $0 }).flatMap(\.periods.ended).map(\.through)
        let bounds = (predecessors.flatMap(\.bounds) + ofQueues).filter { $0 > ownThrough } + [ownThrough]
        var periods = successor.periods(through: now, splitAt: bounds) { own, id in
            guard id > ownThrough else { return own }
            let unclaimed = withoutClaimed(own, at: id)
            return MessageSet.union([unclaimed] + unread(at: id), within: successor.route)?.simplified
        }
        let continued = predecessors.compactMap { gained.filter.narrowed(to: $0.queue.consumer.settings.filter) }
        periods.mark(formerRoute: successor.route?.excluding(continued), at: now)
        return periods
    }

    /// Omits the gained messages that another queue has had.
    private func withoutClaimed(_ own: MessageSet?, at id: UInt64) -> MessageSet? {
        let new = gained.subtracting(earlier?.messages(at: id))
        let claimed = predecessors.flatMap { $0.scope(at: id) } + others.map { $0.messages(at: id)?.filter }
        var seen: Set<MessageFilter?> = []
        return claimed.filter { seen.insert($0).inserted }.reduce(own) { rest, filter in
            rest?.subtracting(new?.narrowed(to: filter))
        }
    }

    /// The jobs that each predecessor has left. Of two predecessors, the later one decides.
    private func unread(at id: UInt64) -> [MessageSet] {
        // If several queues have replaced the successor, it repeats the jobs of none of them.
        // One that has given up the route has also given up its retries, so it does not count.
        let passed = earlier?.isDraining == true ? predecessors.map(\.focused).filter { id <= $0.after } : []
        var excluded = others.compactMap { $0.messages(at: id) }
        excluded += passed.compactMap { $0.messages(at: id)?.intersection($0.routed) }
        var left: [MessageSet] = []
        for predecessor in predecessors {
            guard let own = predecessor.focused.messages(at: id) else { continue }
            let unread = id > predecessor.queue.consumer.after ? own.intersection(predecessor.messages) : nil
            if let rest = excluded.reduce(unread, { $0?.subtracting($1) }) { left.append(rest) }
            excluded.append(own)
        }
        return left
    }
}
