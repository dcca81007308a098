package import TandemBroker
import TandemCollections

extension ConsumerState {
    /// The removed queue that a new consumer with this name and these settings brings back: the latest one whose
    /// filter overlaps. If the name was reused with another filter, an earlier one with exactly this filter goes first
    /// if it may have jobs that the latest would not take over.
    package func removedQueue(named name: ExactText, for settings: ConsumerSettings) -> RemovedQueue? {
        guard settings.keep else { return nil }
        let (queues, filter) = (removed.named(name), settings.filter)
        let exact = queues.first { $0.consumer.settings.filter == filter }
        if let exact, exact.mayNeedRestoring { return exact }
        return queues.first { $0.consumer.settings.filter.overlaps(filter) }
    }

    package func latestRemovedQueue(named name: ExactText) -> RemovedQueue? { removed.named(name).first }

    package func removedQueue(ended: HybridTimestamp) -> RemovedQueue? { removed.byStamp[ended] }

    package func removedQueues(overlapping filter: MessageFilter) -> [RemovedQueue] { removed.overlapping(filter) }

    /// Like `removedQueues(overlapping:)`, but also by their former filters. The latest first.
    func removedQueues(thatHad filter: MessageFilter) -> [RemovedQueue] {
        let found = removed.overlapping(filter) + formerFilters(overlapping: filter).flatMap(removedQueues(owning:))
        return Set(found.map(\.ended)).sorted(by: >).compactMap { removed.byStamp[$0] }
    }

    /// The other names of the removed queues that a queue continues, if it has had a takeover since this log index.
    package func predecessors(of queue: Consumer, since index: UInt64) -> [ExactText] {
        guard !queue.periods.isEmpty, queue.lastCutover >= index, let route = queue.route else { return [] }
        let continued = removedQueues(thatHad: route).prefix(ConsumerLimits.continuedQueuesMax)
        return Set(continued.map(\.consumer.name)).subtracting([queue.name]).sorted()
    }

    func formerFilters(overlapping filter: MessageFilter) -> [FormerFilter] {
        let names = filter.recipientNames
        let all =
            names.isEmpty ? receivers.formers.map { $0.value } : names.flatMap(receivers.formersByRecipient.values)
        return all.filter { $0.recipients.overlaps(filter) }
    }

    package func recipients(ofRemovedQueues name: ExactText) -> [MessageFilter] {
        removed.named(name).map(\.consumer.settings.filter.recipientsOnly)
    }

    /// The first open messages that the consumer's position in their lane has not passed, in ascending order.
    func openAndUnread(in consumer: Consumer, limit: Int) -> [UInt64] {
        guard let messages = open[consumer.name] else { return [] }
        let ids = messages.ids(after: unreadAfter(consumer), limit: .max).lazy.filter { id in
            // A packed message has lost its lane, so it may be in the one that is furthest behind.
            guard let lane = messages.detailed[id]?.lane else { return true }
            return id > unreadAfter(consumer, in: lane)
        }
        return Array(ids.prefix(limit))
    }

    /// Whether the consumer leaves a `RemovedQueue`. One that continues such a queue does, even without a cleanup.
    func isRemembered(_ consumer: Consumer) -> Bool {
        guard consumer.settings.removeHandled == nil else { return true }
        return consumer.settings.keep
            && removed.named(consumer.name).contains { $0.consumer.created == consumer.created }
    }

    /// Whether a removed queue has run or skipped the message.
    package func wasHandledByRemovedQueue(_ message: Message) -> Bool {
        removed.overlapping(MessageFilter(recipient: message.recipient)).contains { queue in
            let consumer = queue.consumer
            let wasRewound = consumer.filter.period(of: message.id)?.exceptions.isEmpty == false
            let filter = wasRewound ? consumer.settings.filter : consumer.filter
            return filter.matches(message) && !queue.awaits(message.id, message.envelope)
        }
    }

    /// Whether existing queues get some of the messages that this one has given up.
    package func isReplaced(_ consumer: Consumer) -> Bool {
        consumer.isDraining && unreplacedRoute(of: consumer) != MessageSet(consumer.settings.filter)
    }

    /// The removed queues whose cleanup a former filter continues.
    func removedQueues(owning former: FormerFilter) -> [RemovedQueue] {
        removed.named(former.consumer).filter { $0.owns(former) }
    }

    func formerFilters(of queue: RemovedQueue) -> [FormerFilter] {
        formerFilters(of: queue.consumer.name).filter(queue.owns)
    }

    mutating func apply(_ change: RemovedQueueChange, toRemoved name: ExactText, ended: HybridTimestamp) {
        switch change {
        case .hide: hide(name, ended: ended)
        case .setPeriods(let periods): removed.update(ended) { $0.consumer.periods = Periods(stored: periods) }
        case .copyPosition(let successor): copyPosition(of: ended, to: successor)
        case .moveOpen(let successor): moveOpen(of: ended, to: successor)
        case .forget: removed.remove(ended)
        case .rewind(let after, let retries):
            removed.update(ended) { queue in
                queue.consumer.after = after
                queue.lanes = LaneCursors()
                for id in retries { queue.open.remove(id) }
            }
        }
    }

    private mutating func hide(_ name: ExactText, ended: HybridTimestamp) {
        guard let consumer = table[name] else { return }
        var queue = RemovedQueue(ended: ended, consumer: consumer)
        queue.consumer.after = unreadAfter(consumer)
        queue.consumer.settings = .omitted
        queue.consumer.settings.filter = consumer.settings.filter
        queue.consumer.settings.keep = true
        queue.consumer.settings.removeHandled = consumer.settings.removeHandled
        queue.lanes = lanes[name] ?? LaneCursors()
        queue.open = open[name] ?? OpenMessages()
        queue.open.trackGroups(false)
        apply(.remove(name), at: 0)
        removed.add(queue)
    }

    private mutating func copyPosition(of ended: HybridTimestamp, to name: ExactText) {
        guard let queue = removed.byStamp[ended], let successor = table[name] else { return }
        apply(.advance(name, to: max(successor.after, queue.consumer.after), gap: false), at: 0)
        let cursors = queue.lanes.byPosition.map { $0.key }
        if !cursors.isEmpty { apply(.advanceLanes(name, frontier: queue.lanes.frontier, cursors, gap: false), at: 0) }
        forgetOutcomes(of: name, through: queue.lastPassed)
    }

    private mutating func moveOpen(of ended: HybridTimestamp, to name: ExactText) {
        guard let moving = removed.byStamp[ended]?.open, table.contains(name) else { return }
        removed.update(ended) { $0.open = OpenMessages() }
        updateOpen(name, affecting: { _ in moving.detailedIDs() }, { $0.merge(moving) })
    }
}

extension RemovedQueue {
    /// An earlier or a later consumer with the same name has former filters of its own.
    fileprivate func owns(_ former: FormerFilter) -> Bool { consumer.created <= former.ended && former.ended <= ended }
}

extension OpenMessages {
    /// A message that is open in both stays as it is here.
    fileprivate mutating func merge(_ other: OpenMessages) {
        if isEmpty {
            packed = other.packed
        } else {
            for id in other.packed.ids(nil, limit: .max) where self[id] == nil {
                if let message = other.packed[id] { packed.insert(message) }
            }
        }
        for (id, message) in other.detailed where self[id] == nil { set(message) }
    }
}
