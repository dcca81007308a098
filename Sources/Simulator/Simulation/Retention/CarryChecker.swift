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
            for case .define(let new) in changes where new.settings.keep { keepers.append(new.settings.filter) }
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
        if let rule, !rule.isPaused, rule.untilHandled, hadKeeper, awaiting.isEmpty { return }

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
            rule?.isPaused != true && (awaiting.isEmpty ? isTooMany || isTooLarge || isTooOld : overridesKeep)
        let place = "the carry at \(state.broker.appliedIndex) removes \(message)"
        if !isAllowed { oracle.violation(.removedWrongly, "\(place) under \(rule as Any), \(limits); \(awaiting)") }
        let isReported =
            LogContents(state.broker).lastRemoved(for: message.recipient) >= message.id
            && awaiting.allSatisfy { carry.losses[$0] != nil }
        if !isReported { oracle.violation(.gapUnreported, place) }
    }
}
