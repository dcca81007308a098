import Consumers
import Messaging

/// Decides whether a carry must keep a stored item. Every sweep, sample and limit scan asks this type.
///
/// Two others apply a part of these rules: `RetentionCheck` finds a prefix that the policy or expiry removes, and
/// `PostingRules` counts the messages that retention keeps.
struct RetentionJudge {
    enum Fate: Equatable {
        case kept
        /// The message was handled, deleted or has expired, so its removal is not reported as a gap.
        case finished
        /// The message exceeds a limit of this rule. The empty name stands for the policy.
        case beyondLimit(rule: ExactText)

        static let beyondPolicy = Fate.beyondLimit(rule: "")
    }

    struct Verdict {
        var fate: Fate = .kept
        /// Nil for a record, and for a message that readers no longer see.
        var message: Facts?
    }

    struct Facts {
        var recipient: ExactText
        var timestamp: Timestamp
        var expires: Timestamp?
        var rule: RetentionRule?
        /// The `keep` consumers that have not handled the message.
        var awaiting: [ExactText]
    }

    let state: ReplicatedState
    /// The current time; nil while the clock may be wrong, which suspends removal by age or expiry.
    let now: Timestamp?
    let cutoffs: Cutoffs
    /// The last id that falls outside the policy's limits.
    var policyThrough: UInt64 = 0
    /// Whether the log exceeds the policy's `maxBytes`.
    var isOverBudget: Bool = false
    /// The id through which idempotency keys were evicted to make room for newer ones.
    var keysEvictedThrough: UInt64 = 0
    private let keeping: KeepingConsumers
    private let expiredGracePeriod: UInt64
    private let keyWindow: UInt64

    init(_ state: ReplicatedState, now: Timestamp?, cutoffs: Cutoffs, tuning: ReplicaSettings.Tuning) {
        self.state = state
        self.now = now
        self.cutoffs = cutoffs
        keeping = KeepingConsumers(state.consumers)
        keyWindow = UInt64(tuning.cleaning.keyWindow / .milliseconds(1))
        let erasureShare = (state.broker.compaction.options.eraseWithin ?? .max) / 8
        expiredGracePeriod = min(UInt64(tuning.expiredGracePeriod / .milliseconds(1)), erasureShare)
    }

    /// - Parameter payload: the encoded message or consumer record.
    func verdict(on id: UInt64, _ payload: [UInt8]) throws -> Verdict {
        guard let envelope = try Command.envelope(of: payload) else {
            return Verdict(fate: state.consumers.needsRecord(id) ? .kept : .finished)
        }
        guard !state.consumers.deleted.contains(id) else { return Verdict(fate: .finished) }
        let expires = try Command.expiry(of: payload)
        let rule = state.broker.compaction.rules.rule(for: envelope.recipient)
        if let expires, hasPassed(0, since: expires) {
            let isRemoved = hasPassed(expiredGracePeriod, since: expires) || (rule == nil && id <= policyThrough)
            return Verdict(fate: isRemoved ? .finished : .kept)
        }
        let message = Facts(
            recipient: ExactText(envelope.recipient),
            timestamp: try Command.messageStamp(of: payload).timestamp,
            expires: expires,
            rule: rule,
            awaiting: state.consumers.hasKeepingConsumer ? keeping.awaiting(id, envelope) : []
        )
        guard let rule else { return Verdict(fate: fateUnderPolicy(of: id, message), message: message) }
        return Verdict(fate: fate(of: id, message, envelope, under: rule), message: message)
    }

    private func fate(of id: UInt64, _ message: Facts, _ envelope: Envelope, under rule: RetentionRule) -> Fate {
        guard !rule.isPaused else { return .kept }
        let isExcess = id <= (cutoffs.ruled[message.recipient] ?? 0)
        guard message.awaiting.isEmpty else {
            return isExcess && rule.whenFull == .drop ? .beyondLimit(rule: rule.name) : .kept
        }
        if rule.untilHandled, keeping.receive(envelope) { return .finished }
        let isTooOld = rule.limits.maxAge.map { hasPassed($0 + 1, since: message.timestamp) } ?? false
        return isExcess || isTooOld ? .beyondLimit(rule: rule.name) : .kept
    }

    private func fateUnderPolicy(of id: UInt64, _ message: Facts) -> Fate {
        // If consumers retain the whole log, unhandled messages get no further protection here: only `maxBytes` can
        // move `policyThrough` past them.
        let isProtected = !message.awaiting.isEmpty && !state.broker.keepHoldsLog
        guard isProtected else { return id <= policyThrough ? .beyondPolicy : .kept }
        let isBeyondShare = isOverBudget && id <= (cutoffs.unprotected[message.recipient] ?? 0)
        return isBeyondShare ? .beyondPolicy : .kept
    }

    /// Whether a write's key must be remembered. Without the key, a slow retry would run a handled job again.
    func keepsKey(at id: UInt64, stamp: HybridTimestamp, hasSurvivor: Bool) -> Bool {
        id > keysEvictedThrough && (hasSurvivor || !hasPassed(keyWindow, since: stamp.timestamp))
    }

    private func hasPassed(_ milliseconds: UInt64, since start: Timestamp) -> Bool {
        now.map { start.millisecondsSinceEpoch + milliseconds <= $0.millisecondsSinceEpoch } ?? false
    }
}
