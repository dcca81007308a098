import TandemBroker
import TandemConsumers
import TandemStateMachine

/// Decides whether a carry must keep a stored item. Every sweep, sample and limit scan asks this type.
///
/// `verdict` is the main method. A record stays while the consumers' state needs it. A message is checked for deletion,
/// then for expiry, and then `RemovalTerms.fate` decides, with the time and the cutoffs that the judge gives it.
/// `Cleaner.start` makes a judge for each run, and the run sets `policyThrough` and `isOverBudget`.
///
/// A sweep also asks which consumers must learn of a removal, and which idempotency keys to keep.
struct RetentionJudge: Sendable {
    /// The decision about one item.
    struct Verdict {
        var fate: Fate = .kept
        /// Nil for a record, and for a deleted or expired message.
        var message: Facts?
        /// Whether the message's own expiry time has passed. It may still be kept for a grace period.
        var hasExpired = false
        /// The recipient, if this is a deleted or expired marker. It has still replaced the earlier ones.
        var endedMarkerOf: ExactText?
    }

    /// What the judge has learned about a message, so that its callers need not decode it again.
    struct Facts {
        var recipient: ExactText
        var expires: Timestamp?
        var terms: RemovalTerms

        var isUnhandled: Bool { terms.category == .unhandled }
    }

    let state: ReplicatedState
    /// The current time; nil while the clock may be wrong, which suspends removal by age or expiry.
    let now: Timestamp?
    /// The result of the latest limit scan.
    var cutoffs: Cutoffs
    /// The last id that falls outside the policy's limits.
    var policyThrough: UInt64 = 0
    /// Whether the log exceeds the policy's `maxBytes`.
    var isOverBudget: Bool = false
    /// Whether the disk is nearly full, so that `held` messages may be removed.
    var isShortOfSpace = false
    /// Shows which recipients have replaced markers.
    var ledger: UsageLedger?
    /// The time, trusted or not, at which a sweep counts a removed job as expired instead of as dropped.
    var reportTime = Timestamp(millisecondsSinceEpoch: 0)
    /// The id through which idempotency keys were evicted to make room for newer ones.
    var keysEvictedThrough: UInt64 = 0
    private let classifier: MessageClassifier
    // The durations of `RetentionTuning`, in milliseconds.
    private let expiredGracePeriod: UInt64
    private let keyWindow: UInt64
    private let hookKeyWindow: UInt64

    init(_ state: ReplicatedState, now: Timestamp?, cutoffs: Cutoffs, tuning: RetentionTuning) {
        self.state = state
        self.now = now
        self.cutoffs = cutoffs
        classifier = MessageClassifier(state.consumers, state.broker.compaction.rules)
        keyWindow = UInt64(tuning.keyWindow / .milliseconds(1))
        hookKeyWindow = UInt64(tuning.hookKeyWindow / .milliseconds(1))
        let grace = UInt64(tuning.expiredGracePeriod / .milliseconds(1))
        // An erasure can't begin before the grace period is over, so that may take only an eighth of `eraseWithin`.
        expiredGracePeriod = state.broker.compaction.options.eraseWithin.map { min(grace, $0 / 8) } ?? grace
    }

    /// - Parameter payload: the encoded message or consumer record.
    func verdict(on id: UInt64, _ payload: [UInt8]) throws -> Verdict {
        guard let envelope = try Command.envelope(of: payload) else {
            // Only messages have an envelope, so this is a record.
            return Verdict(fate: state.consumers.needsRecord(id) ? .kept : .finished)
        }
        guard !state.consumers.deleted.contains(id) else { return verdict(onEnded: id, envelope, isRemovable: true) }
        let expires = try Command.expiry(of: payload)
        if let expires, hasPassed(0, since: expires) {
            // An expired message stays for a grace period, unless it is beyond the policy and has no rule.
            let isBeyondPolicy = id <= policyThrough && classifier.rules.rule(for: envelope.recipient) == nil
            let isRemoved = isBeyondPolicy || hasPassed(expiredGracePeriod, since: expires)
            var result = verdict(onEnded: id, envelope, isRemovable: isRemoved)
            result.hasExpired = true
            return result
        }
        let terms = classifier.terms(of: id, envelope, stamp: try Command.messageStamp(of: payload), expires: expires)
        let message = Facts(recipient: ExactText(envelope.recipient), expires: expires, terms: terms)
        let mustYield = isShortOfSpace && terms.category == .held && yieldsSpace(id, envelope, under: terms)
        let fate = terms.fate(of: id, to: message.recipient, at: now, mustYield: mustYield, cutoff: cutoff)
        return Verdict(fate: fate, message: message)
    }

    /// Whether a filling disk removes a `held` message. If it is awaited by name, it must be beyond the policy.
    private func yieldsSpace(_ id: UInt64, _ envelope: Envelope, under terms: RemovalTerms) -> Bool {
        let isBeyondPolicy = terms.rule == nil && (id <= policyThrough || isOverBudget)
        return isBeyondPolicy || !classifier.claims.isAwaitedByName(id, envelope)
    }

    /// The verdict on a deleted or expired message. The latest marker outlasts the earlier ones, which it hides.
    private func verdict(onEnded id: UInt64, _ envelope: Envelope, isRemovable: Bool) -> Verdict {
        guard let rule = classifier.rules.rule(for: envelope.recipient), rule.limitsSize, rule.keepsOnlyLatest else {
            return Verdict(fate: isRemovable ? .finished : .kept)
        }
        let recipient = ExactText(envelope.recipient)
        let isReplaced = WindowKind.allCases.contains { id <= cutoffs[$0.scope(of: recipient)] }
        // An erasure must remove the marker, so it waits for the cutoff instead. See `isAwaitedByErasure`.
        let isErased = LogContents(state.broker).isErasing && id <= state.broker.compaction.eraseThrough
        let mayStay = !isReplaced && !isErased
        let mayHideOthers = mayStay && ledger?.mayHaveExcess(of: recipient, under: rule, through: id) == true
        return Verdict(fate: isRemovable && !mayHideOthers ? .finished : .kept, endedMarkerOf: recipient)
    }

    /// The last id that the limit of this scope displaces; 0 for none.
    private func cutoff(of scope: LimitScope) -> UInt64 {
        switch scope {
        case .rule, .expendable: return cutoffs[scope]
        case .policy: return policyThrough
        case .share:
            // If consumers hold the whole log, unhandled messages get no further protection here: only `maxBytes` can
            // move `policyThrough` past them.
            guard !state.broker.keepHoldsLog else { return policyThrough }
            // A share applies only while the whole log exceeds `maxBytes`.
            return isOverBudget ? cutoffs[scope] : 0
        }
    }

    /// The consumers that must learn of a message's removal, because they have not handled it; nil if there are none.
    func affectedConsumers(of item: Carry.Item, _ verdict: Verdict) throws -> (envelope: Envelope, names: [ExactText])?
    {
        // No consumer misses a message that stays, or that is finished without having expired.
        let isOrdinary = verdict.fate == .kept || (verdict.fate == .finished && !verdict.hasExpired)
        // A *watched* consumer is one whose losses are reported. An *abandoned* message is one that only consumers
        // without `keep` (the "others") still await, and may no longer hold.
        let mayAffectConsumers = state.consumers.hasWatchedConsumer || verdict.fate == .abandoned
        guard !isOrdinary, mayAffectConsumers, let envelope = try item.envelope else { return nil }
        let names =
            switch verdict.fate {
            case .abandoned: classifier.claims.othersAwaiting(item.id, envelope)
            case .beyondLimit, .kept, .finished: classifier.claims.watchedAwaiting(item.id, envelope)
            }
        return names.isEmpty ? nil : (envelope, names)
    }

    // MARK: Idempotency keys

    /// Whether this is the key of a webhook's delivery, which is remembered for days.
    func isLasting(_ stored: StoredKey) -> Bool { stored.key.scope == IdempotencyKey.hookScope }

    /// Whether a write's key must be remembered. Without the key, a slow retry would run a handled job again.
    ///
    /// - Parameter hasSurvivor: whether a message of that write stays, which keeps the key regardless of its age.
    func keepsKey(at id: UInt64, stamp: HybridTimestamp, isLasting: Bool, hasSurvivor: Bool) -> Bool {
        let window = isLasting ? hookKeyWindow : keyWindow
        return id > keysEvictedThrough && (hasSurvivor || !hasPassed(window, since: stamp.timestamp))
    }

    func keeps(_ stub: KeyStub, hasSurvivor: Bool) -> Bool {
        keepsKey(at: stub.ids.lowerBound, stamp: stub.stamp, isLasting: stub.isLasting, hasSurvivor: hasSurvivor)
    }

    /// False while the clock is not trusted.
    private func hasPassed(_ milliseconds: UInt64, since start: Timestamp) -> Bool {
        now.map { start.millisecondsSinceEpoch + milliseconds <= $0.millisecondsSinceEpoch } ?? false
    }
}
