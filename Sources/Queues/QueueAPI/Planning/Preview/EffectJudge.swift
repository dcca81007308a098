import TandemAPI
import TandemBroker
import TandemConsumers
import TandemRetention
import TandemSecurity
import TandemSharedAPI

/// One way in which changes affect a message.
enum MessageEffect: Hashable {
    case undelivered(by: ExactText, awaitedBy: ExactText?)
    case repeated(by: ExactText, after: ExactText)
    case unprotected(recipient: ExactText)
    /// A further queue gets a message that another one has handled. That harms nothing.
    case fannedOut(to: ExactText)
    /// A queue's new filter matches a message that no queue has had, but the queue is already past it.
    case passed(by: ExactText)
    /// The same, but only a cutover keeps the queue from getting the message.
    case stranded(by: ExactText)
    /// A queue begins to collapse a group that has another unread job.
    case collapsed(by: ExactText)

    var kind: SetupPreview.Kind? {
        switch self {
        case .undelivered, .stranded: .undelivered
        case .repeated: .repeated
        case .unprotected: .unprotected
        case .fannedOut, .passed, .collapsed: nil
        }
    }
}

/// Compares what happens to a message before and after some changes.
struct EffectJudge {
    /// What can remove a message.
    private struct Exposure {
        let scope: LimitScope
        let terms: RemovalTerms
        /// `maxAge` includes the age at which it is cleaned.
        let limits: RetentionPolicy

        var isKept: Bool { terms.category == .unhandled }
        /// Whether it is removed because no queue needs it.
        var isCleaned: Bool { terms.category == .handled && terms.releaseAge != nil }
        var hasReleasingRule: Bool { terms.rule?.removesHandled == true }

        func isStricter(than other: Exposure) -> Bool {
            // However high a shared size limit is, other recipients can use it up.
            let beginsToShare = terms.followsPolicy && !other.terms.followsPolicy && limits.limitsSize
            return beginsToShare || !limits.tightened(from: other.limits).isUnlimited
        }
    }

    /// The average size of a log record's header and padding.
    private static let recordOverhead: Int = 36

    private let difference: SetupDifference
    private let caller: Caller
    private let now: Timestamp
    private let before: MessageClassifier
    private let after: MessageClassifier
    private let changes: [ExactText: QueueChange]
    /// The consumers of the latest recipient, before and after the changes.
    private var receivers: (recipient: ExactText, before: [Consumer], after: [Consumer]) = ("", [], [])
    /// Nil unless the messages come newest first.
    private var newer: (before: NewerMessages, after: NewerMessages)?
    /// The bytes that the policy has yet to remove. Nil except in the scan `excess`.
    private var excessBytes: Int?
    /// For each queue that begins to collapse, the one job of each group that does not count as replaced.
    private var survivors: [ExactText: [ExactText: UInt64]] = [:]

    init(_ difference: SetupDifference, for caller: Caller, now: Timestamp) {
        self.difference = difference
        self.caller = caller
        self.now = now
        before = MessageClassifier(difference.before.consumers.state, difference.before.rules)
        after = MessageClassifier(difference.after.consumers.state, difference.after.rules)
        changes = Dictionary(uniqueKeysWithValues: difference.queues.map { ($0.name, $0) })
    }

    /// Whether the rest of the scan can't find anything.
    var isScanComplete: Bool { excessBytes == 0 }

    mutating func begin(_ scan: ScanPlan.Scan) {
        excessBytes = scan == .excess ? Int(clamping: difference.after.excessBytes) : nil
        newer = nil
        guard case .newestFirst = scan else { return }
        newer = (NewerMessages(under: difference.before), NewerMessages(under: difference.after))
    }

    mutating func effects(on message: Message) -> [MessageEffect] {
        let envelope = message.envelope
        let (lost, destinations) = handover(of: message.id, envelope)
        findReceivers(of: ExactText(message.recipient))
        var effects = lost + repetitions(of: message, by: destinations)
        if destinations.isEmpty {
            effects += receivers.after.compactMap { missed(message, by: $0) }
        }
        effects += collapses(of: message)
        if losesProtection(message, envelope, isAbandoned: !lost.isEmpty), isVisible(message) {
            effects.append(.unprotected(recipient: ExactText(message.recipient)))
        }
        return effects
    }

    /// A scheduled message will get an id after every position.
    func effects(onScheduled draft: Draft) -> [MessageEffect] { handover(of: .max, draft.envelope).lost }

    // MARK: Delivery

    /// A queue that already awaits the message is no destination, because it runs its own job for it.
    private func handover(of id: UInt64, _ envelope: Envelope) -> (lost: [MessageEffect], destinations: [ExactText]) {
        let old = before.claims.awaiting(id, envelope) + before.claims.othersAwaiting(id, envelope)
        let new = after.claims.awaiting(id, envelope) + after.claims.othersAwaiting(id, envelope)
        let destinations = new.filter { changes[$0] != nil && !old.contains($0) }
        let sources = old.filter { changes[$0] != nil && !new.contains($0) }
        guard destinations.isEmpty, !sources.isEmpty else { return ([], destinations) }
        let other = new.sorted().first { (try? caller.consumer($0, in: difference.after.consumers)) != nil }
        return (sources.map { .undelivered(by: $0, awaitedBy: other) }, [])
    }

    private mutating func findReceivers(of recipient: ExactText) {
        guard receivers.recipient != recipient else { return }
        let caller = self.caller
        let lists: [[Consumer]] = [difference.before, difference.after].map { setup in
            let all = setup.consumers.consumers(receiving: recipient)
            return all.filter { caller.mayUse(name: $0.name) }
        }
        receivers = (recipient, lists[0], lists[1])
    }

    /// - Parameter inCutover: whether to ignore the queues that are not part of a cutover.
    private func hadQueue(_ message: Message, inCutover: Bool = false) -> Bool {
        receivers.before.contains { consumer in
            if inCutover, changes[consumer.name]?.isCutover != true { return false }
            return consumer.filter.matches(message) || consumer.settings.filter.matches(message)
        }
    }

    /// The effect on a message that no changed queue takes over.
    private func missed(_ message: Message, by consumer: Consumer) -> MessageEffect? {
        guard let change = changes[consumer.name], consumer.settings.filter.matches(message) else { return nil }
        guard !difference.before.consumers.state.wasHandledByRemovedQueue(message) else { return nil }
        if let old = change.old, old.isDraining, change.isCutover, message.id > old.lastCutover {
            // A queue that is gone may have run the job, so this is only a notice.
            return receivers.before.contains { $0.filter.matches(message) } ? nil : .passed(by: consumer.name)
        }
        let wasAhead = change.old.map {
            message.id > $0.lastCutover && difference.before.consumers.isUnread(message, by: $0)
        }
        if change.isCutover, wasAhead != false {
            return hadQueue(message, inCutover: true) ? nil : .stranded(by: consumer.name)
        }
        return change.old == nil || hadQueue(message) ? nil : .passed(by: consumer.name)
    }

    private mutating func collapses(of message: Message) -> [MessageEffect] {
        let group = message.lane.group
        var effects: [MessageEffect] = []
        for queue in receivers.after where group != "" && changes[queue.name]?.beginsCollapse == true {
            guard queue.filter.matches(message), difference.after.consumers.isUnread(message, by: queue) else {
                continue
            }
            let survivor = survivors[queue.name]?[group] ?? message.id
            survivors[queue.name, default: [:]][group] = survivor
            if survivor != message.id { effects.append(.collapsed(by: queue.name)) }
        }
        return effects
    }

    private func repetitions(of message: Message, by destinations: [ExactText]) -> [MessageEffect] {
        guard !destinations.isEmpty else { return [] }
        let earlier = receivers.before.filter { runs(message, in: $0) }.map(\.name)
        let previousOwner = earlier.first { name in
            changes[name].map { $0.new?.settings.filter.matches(message) != true } ?? false
        }
        return destinations.compactMap { destination in
            if let source = earlier.contains(destination) ? destination : previousOwner {
                return .repeated(by: destination, after: source)
            }
            return earlier.isEmpty ? nil : .fannedOut(to: destination)
        }
    }

    /// Whether the consumer has passed the job, is running it, or keeps it open in spite of the changes.
    private func runs(_ message: Message, in consumer: Consumer) -> Bool {
        let snapshot = difference.before.consumers
        guard consumer.filter.matches(message), !snapshot.isUnread(message, by: consumer) else { return false }
        guard let open = snapshot.openMessage(message.id, of: consumer.name) else { return true }
        return open.state == .leased || changes[consumer.name]?.isReset != true
    }

    // MARK: Retention

    /// Through a shared limit, a change also affects recipients that the caller must not learn of.
    private func isVisible(_ message: Message) -> Bool {
        caller.has(.admin) || caller.mayConsume(MessageFilter(recipient: message.recipient))
    }

    /// Compares a message's exposures before and after the changes, `old` and `new`. If it loses its queue or its rule,
    /// any stricter limit counts. A limit that the caller sets deliberately counts only if the message exceeds it.
    ///
    /// For example, the policy's `maxAge` is 7d, a rule's is 30d, and a queue with `keep` has handled id 6 but not 7:
    ///
    ///     id  old       new       old, once handled   new, once handled
    ///     6   30d       7d        30d                 7d
    ///     7   no limit  no limit  30d                 7d
    ///
    /// If the rule is removed, both count. If it is lowered to 7d instead, only 6 can count, and only if it is older.
    private mutating func losesProtection(_ message: Message, _ envelope: Envelope, isAbandoned: Bool) -> Bool {
        let oldTerms = before.terms(of: message.id, envelope, stamp: message.hlc, expires: message.expires)
        let newTerms = after.terms(of: message.id, envelope, stamp: message.hlc, expires: message.expires)
        let old = exposure(of: message, oldTerms, under: difference.before)
        let new = exposure(of: message, newTerms, under: difference.after)
        defer { addToNewer(message, old, new) }
        let isExcess = subtractFromExcess(message, new)
        let isReleasedByNewRule = new.isCleaned && new.hasReleasingRule && !old.hasReleasingRule
        // `old` removes it anyway. But a new rule with `untilHandled` does so sooner than a cleanup.
        if (old.isCleaned && !isReleasedByNewRule) || exceeds(message, old, newer?.before) { return false }
        // `new` removes it at once.
        if isReleasedByNewRule || isExcess { return true }
        // It falls under limits that the caller has not chosen for it, so `new` need only be stricter than `old`.
        if isAbandoned || old.terms.rule.map(difference.withdraws) == true {
            return new.isStricter(than: old) || isStricterOnceHandled(message, old, new, isAbandoned: isAbandoned)
        }
        if old.isKept, !new.isKept { return new.isStricter(than: old) }
        // The caller has chosen the limits of `new`.
        let isHandledJob = new.isCleaned && after.claims.keepConsumerReceives(message.id, envelope) && hadQueue(message)
        return !isHandledJob && exceeds(message, new, newer?.after)
    }

    /// Compares the exposures once the message is handled. For a job that loses its queue, `old` itself is the basis.
    private func isStricterOnceHandled(_ message: Message, _ old: Exposure, _ new: Exposure, isAbandoned: Bool) -> Bool
    {
        let oldLater = exposure(of: message, old.terms, under: difference.before, onceHandled: !isAbandoned)
        let newLater = exposure(of: message, new.terms, under: difference.after, onceHandled: true)
        return !oldLater.isCleaned && !exceeds(message, oldLater, nil) && newLater.isStricter(than: oldLater)
    }

    /// - Parameter onceHandled: ignores the queues that await the message, because they only postpone its removal.
    private func exposure(of message: Message, _ terms: RemovalTerms, under setup: Setup, onceHandled: Bool = false)
        -> Exposure
    {
        var terms = terms
        let scope = terms.scope(for: ExactText(message.recipient))
        let isKept = !onceHandled && terms.category == .unhandled
        let configured = setup.limits(of: terms.rule, isKept: isKept, isExpendable: terms.category.isExpendable)
        var limits = terms.rule != nil || terms.followsPolicy ? configured : RetentionPolicy()
        if onceHandled, terms.category == .unhandled || terms.category == .held { terms.category = .handled }
        if terms.category == .handled, let age = terms.releaseAge { limits.maxAge = UInt64(age / .milliseconds(1)) }
        return Exposure(scope: scope, terms: terms, limits: limits)
    }

    private func exceeds(_ message: Message, _ exposure: Exposure, _ newer: NewerMessages?) -> Bool {
        let age = now.millisecondsSinceEpoch - min(message.timestamp, now).millisecondsSinceEpoch
        let isOlderThanPolicy = exposure.terms.followsPolicy && age >= exposure.limits.maxAge ?? .max
        let isDisplaced = isOlderThanPolicy || newer?.fill(exposure.limits, in: exposure.scope) == true
        return exposure.terms.fate(at: now, isDisplaced: isDisplaced) != .kept
    }

    private mutating func subtractFromExcess(_ message: Message, _ exposure: Exposure) -> Bool {
        guard let rest = excessBytes, rest > 0, exposure.terms.followsPolicy else { return false }
        guard !exposure.isKept || difference.after.dropsUnhandled else { return false }
        excessBytes = max(0, rest - message.payloadBytes - Self.recordOverhead)
        return true
    }

    private mutating func addToNewer(_ message: Message, _ old: Exposure, _ new: Exposure) {
        guard newer != nil else { return }
        let bytes = message.payloadBytes
        if !old.isCleaned { newer?.before.add(bytes: bytes, to: old.scope) }
        if !new.isCleaned { newer?.after.add(bytes: bytes, to: new.scope) }
    }
}

extension Message {
    fileprivate var payloadBytes: Int { Command.unstampedPayload(of: Draft(copying: self)).count }
}

extension RetentionPolicy {
    /// Only the limits that are lower than those of `old`.
    func tightened(from old: RetentionPolicy) -> RetentionPolicy {
        func lower(_ new: UInt64?, _ old: UInt64?) -> UInt64? { (new ?? .max) < (old ?? .max) ? new : nil }
        return RetentionPolicy(
            maxAge: lower(maxAge, old.maxAge),
            maxMessages: lower(maxMessages, old.maxMessages),
            maxBytes: lower(maxBytes, old.maxBytes)
        )
    }
}
