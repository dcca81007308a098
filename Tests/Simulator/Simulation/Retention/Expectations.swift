import TandemBroker
import TandemConsumers
import TandemRaft

/// What users have asked for and are owed, according to a committed log. It uses none of the replica's decisions.
struct Expectations {
    struct Queue {
        /// Its filter includes the periods before cutovers.
        var settings: ConsumerSettings
        /// The position at which it, or the removed queue that it continues, was created.
        var start: UInt64
        /// The last entry that gave it a filter, and the last that defined it or made it seek.
        var filteredAt: UInt64
        var changedAt: UInt64
        var unread: Set<UInt64> = []
        var open: Set<UInt64> = []
        /// The filters that it has had with `removeHandled`. A new age applies to all of them.
        var cleanedFilters: [MessageFilter] = []
        /// For a removed queue, the last message before its removal.
        var removedAt: UInt64 = 0
    }

    private(set) var messages: [Message] = []
    private(set) var deleted: Set<UInt64> = []
    private(set) var queues: [ExactText: Queue] = [:]
    private(set) var policy = RetentionPolicy()
    private var removed: [HybridTimestamp: Queue] = [:]
    private var rules: [ExactText: RetentionRule] = [:]

    // A decision can rest on settings that have changed before its entry, so these lists only grow.
    /// The rules that each message has had.
    private(set) var everyRule: [UInt64: Set<RetentionRule>] = [:]
    private(set) var everyKeeper: [MessageFilter] = []
    private(set) var everyCleanup: [(recipients: MessageFilter, start: UInt64, age: Duration)] = []

    /// The most specific rule.
    func rule(for message: Message) -> RetentionRule? {
        func rank(_ rule: RetentionRule) -> Int { rule.isPrefix ? rule.recipient.text.utf8.count : .max }
        return rules.values.filter { $0.filter.matches(message) }.max { rank($0) < rank($1) }
    }

    /// The queues that have yet to handle a message.
    func queues(owed id: UInt64) -> [ExactText: Queue] {
        queues.filter { $0.value.unread.contains(id) || $0.value.open.contains(id) }
    }

    /// Whether a message is a retry or a dead letter that has stayed with a removed queue.
    func isOpenInRemovedQueue(_ message: Message) -> Bool {
        removed.values.contains {
            $0.open.contains(message.id) && $0.settings.filter.includes(recipient: message.recipient)
        }
    }

    mutating func record(_ entry: Entry) {
        if let message = Message(entry) {
            messages.append(message)
            recordRule(of: message)
            for (name, queue) in queues where queue.settings.filter.matches(message) {
                queues[name]?.unread.insert(message.id)
            }
        }
        for decision in ConsumerDecision.all(in: entry.consumerChanges) {
            switch decision {
            case .change(let change): record(change, at: entry.index.rawValue)
            case .seekBack(let name, let after): seek(name, after: after, keepsEarlier: true, at: entry.index.rawValue)
            }
        }
        guard entry.kind == .directive else { return }
        switch try? Directive(payload: entry.payload) {
        case .retain(let new), .configure(let new, _): policy = new
        case .removeRule(let name): rules[name] = nil
        case .setRule(let rule): rules[rule.name] = rule
        default: return
        }
        for message in messages { recordRule(of: message) }
    }

    private mutating func recordRule(of message: Message) {
        if let rule = rule(for: message) { everyRule[message.id, default: []].insert(rule) }
    }

    private mutating func record(_ change: ConsumerChange, at index: UInt64) {
        switch change {
        case .define(let new): define(new, at: index)
        case .remove(let name): queues[name] = nil
        case .setPeriods(let name, let periods, _):
            queues[name]?.settings.filter.periods = periods
            // A cutover takes no stored job from a queue. But a new one is not owed what a removed one has handled.
            if let queue = queues[name], queue.filteredAt == index {
                let owed = ids(matching: queue.settings.filter, after: 0)
                queues[name]?.unread.formIntersection(owed)
            }
            if let settings = queues[name]?.settings, settings.keep { everyKeeper.append(settings.filter) }
        case .seek(let name, let after): seek(name, after: after, keepsEarlier: false, at: index)
        case .open(let name, let opened): queues[name]?.open.formUnion(opened.map(\.id))
        case .close(let name, let ids, _): finish(ids, of: name)
        case .ackThrough(let name, let last): finish(Array(0...last), of: name)
        case .deleteMessage(let id): deleted.insert(id)
        case .removed(let name, let ended, let change): record(change, ofRemoved: name, ended: ended)
        default: break
        }
    }

    private mutating func record(_ change: RemovedQueueChange, ofRemoved name: ExactText, ended: HybridTimestamp) {
        switch change {
        case .hide:
            queues[name]?.removedAt = messages.last?.id ?? 0
            removed[ended] = queues.removeValue(forKey: name)
        case .copyPosition(let successor):
            guard let source = removed[ended], var queue = queues[successor] else { return }
            let later = queue.unread.filter { $0 > source.removedAt }
            queue.unread = queue.unread.intersection(source.unread.subtracting(source.open)).union(later)
            queue.start = min(queue.start, source.start)
            queue.cleanedFilters += source.cleanedFilters
            queues[successor] = queue
        case .moveOpen(let successor):
            let moving = removed[ended]?.open ?? []
            queues[successor]?.open.formUnion(moving)
            removed[ended]?.unread.subtract(moving)
            removed[ended]?.open = []
        case .rewind(_, let retries): removed[ended]?.open.subtract(retries)
        case .forget: removed[ended] = nil
        case .setPeriods: break
        }
    }

    private mutating func seek(_ name: ExactText, after: UInt64, keepsEarlier: Bool, at index: UInt64) {
        guard var queue = queues[name] else { return }
        let earlier = queue.unread.filter { keepsEarlier && $0 <= after }
        queue.unread = earlier.union(ids(matching: queue.settings.filter, after: after))
        queue.open = queue.open.filter { keepsEarlier && $0 <= after }
        queue.changedAt = index
        queues[name] = queue
    }

    private mutating func finish(_ ids: [UInt64], of name: ExactText) {
        queues[name]?.unread.subtract(ids)
        queues[name]?.open.subtract(ids)
    }

    private mutating func define(_ new: Consumer, at index: UInt64) {
        var filter = new.settings.filter
        filter.periods = queues[new.name]?.settings.filter.periods ?? []
        var queue =
            queues[new.name]
            ?? Queue(
                settings: new.settings,
                start: new.after,
                filteredAt: index,
                changedAt: index,
                unread: ids(matching: filter, after: new.after)
            )
        if filter != queue.settings.filter {
            // Earlier messages that only the new filter matches are not promised.
            queue.unread.formIntersection(ids(matching: filter, after: 0))
            queue.filteredAt = index
        }
        queue.settings = new.settings
        queue.settings.filter = filter
        queue.changedAt = index
        if new.settings.keep { everyKeeper.append(filter) }
        if let age = new.settings.removeHandled {
            queue.cleanedFilters.append(filter)
            everyCleanup += queue.cleanedFilters.map { ($0, queue.start, age) }
        }
        queues[new.name] = queue
    }

    private func ids(matching filter: MessageFilter, after: UInt64) -> Set<UInt64> {
        Set(messages.filter { $0.id > after && filter.matches($0) }.map(\.id))
    }
}

extension Entry {
    /// Ignores errors, because the oracle already reports entries that can't be applied.
    var consumerChanges: [ConsumerChange] {
        guard kind == .record, !Carry.isCarry(payload) else { return [] }
        return (try? ConsumerRecord(body: RecordPayload.body(of: payload)))?.changes ?? []
    }

    /// The jobs that this record leases.
    var leasedIDs: [UInt64] {
        consumerChanges.flatMap { change -> [UInt64] in
            guard case .open(_, let messages) = change else { return [] }
            return messages.filter { $0.state == .leased }.map(\.id)
        }
    }

    /// The jobs that leases have dropped at a limit.
    var drops: [(queue: ExactText, ids: [UInt64])] {
        consumerChanges.compactMap {
            if case .history(.exit(let name, let ids, .beyondLimit)) = $0 { (name, ids) } else { nil }
        }
    }
}
