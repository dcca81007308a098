import Messaging
import TandemConsumers

/// What one stored item adds to the `UsageLedger`.
struct Posting: Equatable {
    var recipient: ExactText
    var category: RetentionCategory
    var bytes: Int
    /// When the message becomes `finished` without any further entry, in milliseconds since 1970.
    var deadline: UInt64?
    /// The deadline before rounding, if it is that of a long `maxAge`. See `Aging`.
    var exactDeadline: UInt64?
    /// The keys of the subtotals of the queues that await the message.
    var queues: [ExactText] = []
}

/// Turns the `RemovalTerms` of stored items into postings, under one version of the state.
final class PostingRules {
    let deleted: IDSet
    private let consumers: ConsumerState
    private let removal: RemovalRule
    private let hasShares: Bool
    private let hasLimitedQueue: Bool
    private let precision: Int
    private let stepMax: UInt64

    /// The least rounding of a deadline, in milliseconds.
    private static let stepMin: UInt64 = 128

    /// - Parameter precision: see `UsageLedger.precision`.
    init(_ state: ReplicatedState, precision: Int) {
        self.precision = precision
        consumers = state.consumers
        deleted = state.consumers.deleted
        removal = RemovalRule(state.consumers, state.broker.compaction.rules)
        hasShares = state.broker.retention?.maxBytes != nil
        hasLimitedQueue = state.consumers.hasLimitedQueue
        stepMax = max(1, (state.broker.compaction.options.eraseWithin ?? .max) / 8)
    }

    /// Nil for a record, unless it holds a pending schedule.
    func posting(of id: UInt64, _ payload: [UInt8]) throws -> Posting? {
        guard let envelope = try Command.envelope(of: payload) else {
            guard consumers.needsRecord(id), let schedule = try Schedule(record: payload) else { return nil }
            return Posting(recipient: ExactText(schedule.recipient), category: .scheduled, bytes: payload.count)
        }
        var posting = Posting(recipient: ExactText(envelope.recipient), category: .finished, bytes: payload.count)
        guard !deleted.contains(id) else { return posting }
        let stamp = try Command.messageStamp(of: payload)
        let expires = try Command.expiry(of: payload)
        let terms = removal.terms(of: id, envelope, stamp: stamp, expires: expires)
        posting.category = terms.category
        if hasLimitedQueue {
            posting.queues = terms.awaiting.filter { consumers.sizeLimits(of: $0) != nil }.map(Subtotal.queue.key)
        }

        var end = min(expires?.millisecondsSinceEpoch ?? .max, terms.tooOldAt ?? .max)
        // Under a rule, the message stays `handled`, so that a change of `untilHandled` needs no recount.
        if terms.category == .handled, terms.cleanupAge != nil { end = min(end, terms.releasedAt ?? .max) }
        guard end < .max else { return posting }
        let step = step(forLifetime: end - min(end, stamp.timestamp.millisecondsSinceEpoch))
        posting.deadline = (end + step - 1) / step * step
        if step > Aging.toleratedStep, end == terms.tooOldAt { posting.exactDeadline = end }
        return posting
    }

    /// Whether the recipient's other messages have the same posting, apart from its size, unless they expire or are
    /// deleted.
    func isPlain(_ posting: Posting) -> Bool {
        guard posting.category == .unclaimed, posting.deadline == nil else { return false }
        return !removal.hasClaims || !removal.keeping.mayClaim(posting.recipient)
    }

    /// The pool that may count a recipient's messages; nil if a decision needs its own tally.
    func pool(of recipient: ExactText) -> ExactText? {
        let rule = removal.rules.rule(for: recipient.text)
        // A prefix can cover millions of recipients. They need tallies only for shares of the policy's `maxBytes`.
        let hasShare = hasShares && rule == nil
        if rule?.limitsSize == true || removal.keeping.include(recipient, byName: !hasShare) { return nil }
        return Pool.key(of: recipient, under: rule)
    }

    /// Deadlines are rounded up to this power of two, so that similar ones share one entry in the ledger.
    func step(forLifetime lifetime: UInt64) -> UInt64 {
        let limit = min(max(lifetime >> precision, Self.stepMin), stepMax)
        return 1 << (63 - limit.leadingZeroBitCount)
    }
}
