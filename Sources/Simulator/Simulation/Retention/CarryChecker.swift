import Consumers
import Messaging
import Raft
import Replica

/// Replays a committed log, and checks that each carry keeps its survivors intact and removes only what it may.
struct CarryChecker {
    private let oracle: Oracle
    private var state = ReplicatedState()
    private var messages: [Message] = []
    /// The consumers that ever had `keep`. A consumer may lose `keep` between a scan and the resulting carry.
    private var keepers: [MessageFilter] = []
    /// For each consumer, the position at which it was created, and the last entry that defined it or made it seek.
    private var consumers: [ExactText: (start: UInt64, changed: UInt64)] = [:]
    /// Every `removeHandled` that a consumer ever had.
    private var cleanups: [(recipients: MessageFilter, start: UInt64, age: Duration)] = []
    /// The filters that each consumer has had with `removeHandled`. A new age applies to all of them.
    private var cleanedFilters: [ExactText: [MessageFilter]] = [:]

    static func check(_ oracle: Oracle, times: TimeBounds) {
        var checker = CarryChecker(oracle: oracle)
        for entry in oracle.applied {
            if let message = Message(entry) { checker.messages.append(message) }
            checker.check(entry, at: times.latestTime(of: entry))
        }
    }

    private mutating func check(_ entry: Entry, at time: Timestamp) {
        let index = entry.index.rawValue
        let before = state
        // Ignore errors, because the oracle already reports entries that can't be applied.
        try? state.apply(entry)
        guard entry.kind == .record else { return }
        guard let carry = try? Carry(payload: entry.payload) else {
            let changes = (try? ConsumerRecord(body: RecordPayload.body(of: entry.payload)))?.changes ?? []
            for change in changes { record(change, at: index) }
            return
        }
        for item in carry.items {
            if oracle.isRemoved(item.id, at: index) {
                oracle.violation(.removedReappears, "the carry at \(index) has \(item.id)")
            } else if item.payload != oracle.applied[Int(item.id) - 1].payload {
                oracle.violation(.survivorChanged, "the carry at \(index) changes \(item.id)")
            }
        }
        let keeping = KeepingConsumers(before.consumers)
        for message in messages where carry.ids.contains(message.id) && oracle.removedAt[message.id] == index {
            check(removalOf: message, by: carry, before, keeping, at: time)
        }
    }

    private mutating func record(_ change: ConsumerChange, at index: UInt64) {
        switch change {
        case .define(let new):
            let start = consumers[new.name]?.start ?? new.after
            consumers[new.name] = (start, index)
            if new.settings.keep { keepers.append(new.settings.filter) }
            guard let age = new.settings.removeHandled else { return }
            cleanedFilters[new.name, default: []].append(new.settings.filter)
            cleanups += cleanedFilters[new.name, default: []].map { ($0, start, age) }
        case .seek(let name, _): consumers[name]?.changed = index
        case .remove(let name):
            consumers[name] = nil
            cleanedFilters[name] = nil
        default: break
        }
    }

    private func mayCleanUp(_ message: Message, at time: Timestamp) -> Bool {
        cleanups.contains { recipients, start, age in
            let isOldEnough = age == .zero || Expiry.after(age).moment(since: message.timestamp) <= time
            return recipients.includes(recipient: message.recipient) && message.id > start && isOldEnough
        }
    }

    private func check(
        removalOf message: Message,
        by carry: Carry,
        _ before: ReplicatedState,
        _ keeping: KeepingConsumers,
        at time: Timestamp
    ) {
        guard !before.consumers.deleted.contains(message.id), !message.hasExpired(at: time) else { return }
        let rule = before.broker.compaction.rules.rule(for: message.recipient)
        let limits = rule?.limits ?? before.broker.retention ?? RetentionPolicy()
        let awaiting = keeping.awaiting(message.id, message.envelope)
        let hadKeeper = keepers.contains { $0.matches(message.envelope) }
        let place = "the carry at \(state.broker.appliedIndex) removes \(message)"
        let mayRemoveHandled =
            rule.map { !$0.isPaused && $0.untilHandled && hadKeeper } ?? mayCleanUp(message, at: time)
        if mayRemoveHandled, awaiting.isEmpty {
            // A consumer without `keep` that appears or rewinds during a sweep does not stop its carries.
            let others = keeping.othersAwaiting(message.id, message.envelope).filter { name in
                carry.losses[name] == nil && (consumers[name]?.changed ?? .max) < message.id
            }
            let isGap = LogContents(state.broker).lastRemoved(for: message.recipient) >= message.id
            if !others.isEmpty, !isGap { oracle.violation(.gapUnreported, "\(place), which \(others) need") }
            return
        }
        let hasCleanup = rule == nil && keeping.removalAge(of: message.id, message.envelope, stamp: message.hlc) != nil

        let newer = messages.filter {
            $0.id > message.id && (rule == nil || $0.recipient == message.recipient)
        }
        let newerBytes = newer.reduce(0) { $0 + oracle.applied[Int($1.id) - 1].payload.count }
        let isTooMany = newer.count >= (limits.maxMessages ?? .max)
        // Accept any removal under the policy's size limit, which also counts records and carried copies.
        let isTooLarge = limits.maxBytes.map { rule == nil || newerBytes >= $0 } ?? false
        let isTooOld =
            limits.maxAge.map { message.timestamp.millisecondsSinceEpoch + $0 < time.millisecondsSinceEpoch } ?? false
        let overridesKeep = rule.map { $0.whenFull == .drop && (isTooMany || isTooLarge) } ?? isTooLarge
        let isAllowed =
            rule?.isPaused != true && !hasCleanup
            && (awaiting.isEmpty ? isTooMany || isTooLarge || isTooOld : overridesKeep)
        if !isAllowed { oracle.violation(.removedWrongly, "\(place) under \(rule as Any), \(limits); \(awaiting)") }
        let isReported =
            LogContents(state.broker).lastRemoved(for: message.recipient) >= message.id
            && awaiting.allSatisfy { carry.losses[$0] != nil }
        if !isReported { oracle.violation(.gapUnreported, place) }
    }
}
