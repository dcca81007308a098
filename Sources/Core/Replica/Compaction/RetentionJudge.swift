import Messaging
import TandemConsumers

/// Decides whether a carry must keep a stored item. Every sweep, sample and limit scan asks this type.
///
/// It gives `RemovalTerms.fate` the time and the cutoffs of the limits.
struct RetentionJudge: Sendable {
    struct Verdict {
        var fate: Fate = .kept
        /// Nil for a record, and for a message that readers no longer see.
        var message: Facts?
        var hasExpired = false
    }

    struct Facts {
        var recipient: ExactText
        var expires: Timestamp?
        var terms: RemovalTerms

        var awaiting: [ExactText] { terms.awaiting }
    }

    let state: ReplicatedState
    /// The current time; nil while the clock may be wrong, which suspends removal by age or expiry.
    let now: Timestamp?
    var cutoffs: Cutoffs
    /// The last id that falls outside the policy's limits.
    var policyThrough: UInt64 = 0
    /// Whether the log exceeds the policy's `maxBytes`.
    var isOverBudget: Bool = false
    var isShortOfSpace = false
    var writesFifthFormat = false
    /// The time by which the totals of consumers tell expired messages from dropped ones. It need not be trusted.
    var reportTime = Timestamp(millisecondsSinceEpoch: 0)
    /// The id through which idempotency keys were evicted to make room for newer ones.
    var keysEvictedThrough: UInt64 = 0
    private let removal: RemovalRule
    private let expiredGracePeriod: UInt64
    private let keyWindow: UInt64
    private let hookKeyWindow: UInt64

    init(_ state: ReplicatedState, now: Timestamp?, cutoffs: Cutoffs, tuning: ReplicaSettings.Tuning) {
        self.state = state
        self.now = now
        self.cutoffs = cutoffs
        removal = RemovalRule(state.consumers, state.broker.compaction.rules)
        keyWindow = UInt64(tuning.cleaning.keyWindow / .milliseconds(1))
        hookKeyWindow = UInt64(tuning.cleaning.hookKeyWindow / .milliseconds(1))
        let erasureShare = (state.broker.compaction.options.eraseWithin ?? .max) / 8
        expiredGracePeriod = min(UInt64(tuning.expiredGracePeriod / .milliseconds(1)), erasureShare)
    }

    private var keeping: KeepingConsumers { removal.keeping }

    /// - Parameter payload: the encoded message or consumer record.
    func verdict(on id: UInt64, _ payload: [UInt8]) throws -> Verdict {
        guard let envelope = try Command.envelope(of: payload) else {
            return Verdict(fate: state.consumers.needsRecord(id) ? .kept : .finished)
        }
        guard !state.consumers.deleted.contains(id) else { return Verdict(fate: .finished) }
        let expires = try Command.expiry(of: payload)
        if let expires, hasPassed(0, since: expires) {
            let isBeyondPolicy = id <= policyThrough && removal.rules.rule(for: envelope.recipient) == nil
            let isRemoved = isBeyondPolicy || hasPassed(expiredGracePeriod, since: expires)
            return Verdict(fate: isRemoved ? .finished : .kept, hasExpired: true)
        }
        let terms = removal.terms(of: id, envelope, stamp: try Command.messageStamp(of: payload), expires: expires)
        let message = Facts(recipient: ExactText(envelope.recipient), expires: expires, terms: terms)
        let fate = terms.fate(at: now, isDisplaced: id <= cutoff(for: message), isShortOfSpace: isShortOfSpace)
        return Verdict(fate: fate, message: message)
    }

    private func cutoff(for message: Facts) -> UInt64 {
        guard message.terms.followsPolicy else {
            return (message.terms.category.yieldsSpace ? cutoffs.yielding : cutoffs.ruled)[message.recipient] ?? 0
        }
        // If consumers retain the whole log, unhandled messages get no further protection here: only `maxBytes` can
        // move `policyThrough` past them.
        let isProtected = !message.awaiting.isEmpty && !state.broker.keepHoldsLog
        guard isProtected else { return policyThrough }
        return isOverBudget ? cutoffs.unprotected[message.recipient] ?? 0 : 0
    }

    /// The consumers that must learn of a message's removal, because they have not handled it; nil if there are none.
    func affectedConsumers(of item: Carry.Item, _ verdict: Verdict) throws -> (envelope: Envelope, names: [ExactText])?
    {
        let isOrdinary = verdict.fate == .kept || (verdict.fate == .finished && !verdict.hasExpired)
        let mayAffectConsumers = state.consumers.hasWatchedConsumer || verdict.fate == .abandoned
        guard !isOrdinary, mayAffectConsumers, let envelope = try item.envelope else { return nil }
        let names =
            switch verdict.fate {
            case .abandoned: keeping.othersAwaiting(item.id, envelope)
            case .beyondLimit, .kept, .finished: keeping.watchedAwaiting(item.id, envelope)
            }
        return names.isEmpty ? nil : (envelope, names)
    }

    /// See `KeyStub.isLasting`.
    func isLasting(_ stored: StoredKey) -> Bool { writesFifthFormat && stored.key.scope == IdempotencyKey.hookScope }

    /// Whether a write's key must be remembered. Without the key, a slow retry would run a handled job again.
    func keepsKey(at id: UInt64, stamp: HybridTimestamp, isLasting: Bool, hasSurvivor: Bool) -> Bool {
        let window = isLasting ? hookKeyWindow : keyWindow
        return id > keysEvictedThrough && (hasSurvivor || !hasPassed(window, since: stamp.timestamp))
    }

    func keeps(_ stub: KeyStub, hasSurvivor: Bool) -> Bool {
        keepsKey(at: stub.ids.lowerBound, stamp: stub.stamp, isLasting: stub.isLasting, hasSurvivor: hasSurvivor)
    }

    private func hasPassed(_ milliseconds: UInt64, since start: Timestamp) -> Bool {
        now.map { start.millisecondsSinceEpoch + milliseconds <= $0.millisecondsSinceEpoch } ?? false
    }
}
