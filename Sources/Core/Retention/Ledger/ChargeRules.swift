import TandemBroker
import TandemConsumers
import TandemStateMachine

/// Computes the charges of stored items, under one version of the state.
///
/// `MessageClassifier` gives the category. The deadline is the earliest of the message's expiry, its rule's `maxAge`
/// and, once it is handled, its cleanup. It is rounded up to a multiple of a *step*: a lifetime of an hour usually has
/// a step of 512 ms, so the messages that a recipient gets within half a second share one deadline.
final class ChargeRules {
    /// The messages that were deleted, but are still stored.
    let deleted: IDSet
    private let consumers: ConsumerState
    private let classifier: MessageClassifier
    /// Whether the policy has `maxBytes`, of which each recipient's unhandled messages get a share.
    private let hasShares: Bool
    /// Whether any queue has `maxMessages` or `maxBytes`.
    private let hasLimitedQueue: Bool
    /// A step is at most `2^-precision` of the message's lifetime, or `stepMin` if that is more.
    private let precision: Int
    /// The largest rounding step, in milliseconds. It leaves an erasure most of `eraseWithin`; nil without that option.
    private let stepMax: UInt64?

    /// The smallest rounding step, in milliseconds, unless `stepMax` is smaller.
    private static let stepMin: UInt64 = 128
    /// A step is at most `eraseWithin` divided by this number.
    private static let stepsPerErasure: UInt64 = 8

    init(_ state: ReplicatedState, precision: Int) {
        self.precision = precision
        consumers = state.consumers
        deleted = state.consumers.deleted
        classifier = MessageClassifier(state.consumers, state.broker.compaction.rules)
        hasShares = state.broker.retention?.maxBytes != nil
        hasLimitedQueue = state.consumers.hasLimitedQueue
        stepMax = state.broker.compaction.options.eraseWithin.map { max(1, $0 / Self.stepsPerErasure) }
    }

    /// Nil for a record, unless it holds a scheduled message that is not due yet.
    func charge(of id: UInt64, _ payload: [UInt8]) throws -> Charge? {
        guard let envelope = try Command.envelope(of: payload) else {
            guard consumers.needsRecord(id), let schedule = try Schedule(record: payload) else { return nil }
            return Charge(recipient: ExactText(schedule.recipient), category: .scheduled, bytes: payload.count)
        }
        var charge = Charge(recipient: ExactText(envelope.recipient), category: .finished, bytes: payload.count)
        guard !deleted.contains(id) else { return charge }
        let stamp = try Command.messageStamp(of: payload)
        let expires = try Command.expiry(of: payload)
        let terms = classifier.terms(of: id, envelope, stamp: stamp, expires: expires)
        charge.category = terms.category
        if hasLimitedQueue {
            charge.queues = terms.awaiting.filter { consumers.sizeLimits(of: $0) != nil }.map(TallyKey.queue)
        }

        var end = lesser(expires?.millisecondsSinceEpoch, terms.tooOldAt)
        // Only a cleanup gives a handled message a deadline. Under a rule it stays `handled`, so that a change of the
        // rule's `untilHandled` needs no recount.
        if terms.category == .handled, terms.cleanupAge != nil { end = lesser(end, terms.releasedAt) }
        guard let end else { return charge }
        let lifetime = end - min(end, stamp.timestamp.millisecondsSinceEpoch)
        let step = step(forLifetime: lifetime)
        charge.deadline = (end + step - 1) / step * step
        // `Aging` finds messages by their timestamps, so it can correct only a deadline that follows from `maxAge`.
        if step > Aging.toleratedStep, end == terms.tooOldAt { charge.exactDeadline = end }
        return charge
    }

    /// Whether the recipient's other messages have the same charge, apart from its size, unless they expire or are
    /// deleted.
    func isPlain(_ charge: Charge) -> Bool {
        guard charge.category == .unclaimed, charge.deadline == nil else { return false }
        return !classifier.hasClaims || !classifier.claims.recipients.mayClaim(charge.recipient)
    }

    /// The pool that may count a recipient's messages; nil if a size limit, a queue or a share needs its own tally.
    func pool(of recipient: ExactText) -> TallyKey? {
        let rule = classifier.rules.rule(for: recipient.text)
        let hasShare = hasShares && rule == nil
        if let rule, rule.limitsSize { return nil }
        // A queue's recipient has its own tally if the filter names it. A prefix can cover millions of recipients, so
        // those get tallies only for their shares of the policy's `maxBytes`.
        if classifier.claims.recipients.keepConsumerMayReceive(recipient, byName: !hasShare) { return nil }
        return .pool(of: recipient, under: rule)
    }

    /// Deadlines are rounded up to this power of two, so that similar ones share one entry in the ledger.
    func step(forLifetime lifetime: UInt64) -> UInt64 {
        var limit = max(lifetime >> precision, Self.stepMin)
        if let stepMax { limit = min(limit, stepMax) }
        // Round down to a power of two.
        return 1 << (63 - limit.leadingZeroBitCount)
    }
}
