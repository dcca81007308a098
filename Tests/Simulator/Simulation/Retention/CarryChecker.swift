import TandemBroker
import TandemConsumers
import TandemRaft

/// Replays a committed log, and holds every removal to the promises of retention:
///
/// 1. A survivor is unchanged, and a removed message never returns.
/// 2. An unhandled job is stored or counted.
/// 3. A job of a `keep` consumer is lost only to a size limit that drops.
/// 4. A message stays until a cleanup or a limit allows its removal.
/// 5. Readers learn of every message that a limit removes.
/// 6. A lease drops only jobs that have been beyond a limit of their rule.
/// 7. The policy spares the dead letters that a `keep` consumer has moved to a recipient without a queue.
struct CarryChecker {
    private let oracle: Oracle
    private var expected = Expectations()
    private var index: UInt64 = 0
    /// An upper bound on the primary's time when it wrote the current entry.
    private var time = Timestamp.latest

    static func check(_ oracle: Oracle, times: TimeBounds) {
        var checker = CarryChecker(oracle: oracle)
        for entry in oracle.applied {
            checker.index = entry.index.rawValue
            checker.time = times.latestTime(of: entry)
            if entry.kind == .record, let carry = try? Carry(payload: entry.payload) { checker.check(carry) }
            for (queue, ids) in entry.drops { checker.check(dropOf: ids, by: queue) }
            checker.expected.record(entry)
        }
    }

    private func promise(_ text: String, _ isKept: Bool, for id: UInt64, _ rule: Violation.Rule) {
        if !isKept { oracle.violation(rule, "entry \(index) breaks a promise for message \(id): \(text)") }
    }

    private func check(_ carry: Carry) {
        for item in carry.items {
            promise(
                "a removed message never returns",
                !oracle.isRemoved(item.id, at: index),
                for: item.id,
                .removedReappears
            )
            promise("a survivor is unchanged", item.payload == payload(of: item.id), for: item.id, .survivorChanged)
        }
        for message in expected.messages where carry.ids.contains(message.id) && oracle.removedAt[message.id] == index {
            if !expected.deleted.contains(message.id), !message.hasExpired(at: time) {
                check(removalOf: message, by: carry)
            }
        }
    }

    private func check(removalOf message: Message, by carry: Carry) {
        let id = message.id
        let rule = expected.rule(for: message)
        let owed = expected.queues(owed: id)
        let isGap = (carry.gaps[rule?.name ?? ""] ?? 0) >= id
        for (name, queue) in owed {
            // A consumer without `keep` that appears or rewinds during a sweep does not stop its carries.
            let needsNoCount = !queue.settings.keep && (isGap || queue.changedAt > id)
            promise(
                "an unhandled job is stored or counted",
                carry.losses[name] != nil || needsNoCount,
                for: id,
                .gapUnreported
            )
        }
        promise(
            "the policy spares a moved dead letter",
            rule != nil || !awaitsOperator(message),
            for: id,
            .removedWrongly
        )
        let isProtected = owed.values.contains { $0.settings.keep }
        guard isProtected || !mayCleanUp(message, under: rule) else { return }
        let text = isProtected ? "keep gives way only to a limit that drops" : "a message within its limits stays"
        promise(text, isBeyondLimit(message, of: rule, isProtected: isProtected), for: id, .removedWrongly)
        promise("readers learn of a removal by a limit", isGap, for: id, .gapUnreported)
    }

    /// `TotalsChecker` checks that these jobs are counted.
    private func check(dropOf ids: [UInt64], by name: ExactText) {
        let isProtected = expected.queues[name]?.settings.keep == true
        for message in expected.messages where ids.contains(message.id) {
            let isAllowed = expected.everyRule[message.id, default: []].contains {
                isBeyondLimit(message, of: $0, isProtected: isProtected)
            }
            promise("a lease drops only jobs beyond a limit", isAllowed, for: message.id, .removedWrongly)
        }
    }

    private func payload(of id: UInt64) -> [UInt8] { oracle.applied[Int(id) - 1].payload }

    /// Whether a queue that has had `keep` ever since has moved the message to a recipient without a queue.
    private func awaitsOperator(_ message: Message) -> Bool {
        guard let origin = message.dead, let source = expected.queues[ExactText(origin.consumer)] else { return false }
        let filters = expected.queues.values.map(\.settings.filter) + expected.everyKeeper
        let hasQueue = filters.contains { $0.restrictsRecipients && $0.includes(recipient: message.recipient) }
        return source.settings.keep && source.changedAt < message.id && !hasQueue
    }

    private func mayCleanUp(_ message: Message, under rule: RetentionRule?) -> Bool {
        if let rule {
            return !rule.isPaused && rule.untilHandled && expected.everyKeeper.contains { $0.matches(message) }
        }
        guard !expected.isOpenInRemovedQueue(message) else { return false }
        return expected.everyCleanup.contains { filter, start, age in
            let isOldEnough = age == .zero || Expiry.after(age).moment(since: message.timestamp) <= time
            return filter.matches(message.envelope) && message.id > start && isOldEnough
        }
    }

    /// - Parameter rule: nil for the policy, which spares the jobs of a queue with `removeHandled`.
    private func isBeyondLimit(_ message: Message, of rule: RetentionRule?, isProtected: Bool) -> Bool {
        let hasCleanup = expected.queues.values.contains {
            $0.settings.removeHandled != nil && $0.filteredAt < message.id && $0.settings.filter.matches(message)
        }
        guard !(rule?.isPaused ?? hasCleanup) else { return false }
        let limits = rule?.limits ?? expected.policy
        let newer = expected.messages.filter {
            $0.id > message.id && (rule == nil || $0.recipient == message.recipient)
        }
        let newerBytes = newer.reduce(0) { $0 + payload(of: $1.id).count }
        let isTooMany = newer.count >= (limits.maxMessages ?? .max)
        // Accept any removal under the policy's size limit, which also counts records and carried copies.
        let isTooLarge = limits.maxBytes.map { rule == nil || newerBytes >= $0 } ?? false
        guard !isProtected else { return rule.map { $0.whenFull == .drop && (isTooMany || isTooLarge) } ?? isTooLarge }
        let sent = message.timestamp.millisecondsSinceEpoch
        return isTooMany || isTooLarge || limits.maxAge.map { sent + $0 < time.millisecondsSinceEpoch } == true
    }
}
