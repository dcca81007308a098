package import TandemBroker

/// What keeps one message, and until when. `MessageClassifier` fills in the terms, and `fate` applies them.
///
/// A handled message is *released* when a cleanup or a rule's `untilHandled` would remove it. Times are in milliseconds
/// since 1970.
package struct RemovalTerms: Sendable {
    let sent: Timestamp
    /// The rule of the message's recipient.
    package var rule: RetentionRule?
    package var category = RetentionCategory.unclaimed
    /// The `keep` consumers that have not handled the message.
    var awaiting: [ExactText] = []
    /// The longest `removeHandled` that covers the message; nil if there is none, or if a rule overrides it.
    package var cleanupAge: Duration?
    /// Whether it is a dead letter in `deadTo` that only a rule could remove.
    var awaitsOperator = false

    /// Whether the cluster's policy applies, because neither a rule nor a cleanup does.
    package var followsPolicy: Bool { rule == nil && cleanupAge == nil && !awaitsOperator }

    /// The age at which the message is released, once it is handled; nil if being handled does not remove it.
    package var releaseAge: Duration? { rule.removesHandled ? .zero : cleanupAge }

    /// When the message is released; nil if it is not handled, or stays anyway. Zero means at once, by any clock.
    var releasedAt: UInt64? {
        guard category == .handled || category == .held, let age = releaseAge else { return nil }
        return age == .zero ? 0 : sent.millisecondsSinceEpoch + UInt64(age / .milliseconds(1))
    }

    /// From when the rule's `maxAge` removes the message.
    var tooOldAt: UInt64? { rule?.limits(removing: category).maxAge.map { sent.millisecondsSinceEpoch + $0 + 1 } }

    /// The verdict that readers, leases, the preview and the cleaner share.
    ///
    /// - Parameters:
    ///   - now: nil while the clock may be wrong, which suspends removal by age.
    ///   - isDisplaced: whether the message is beyond the cutoff of its `LimitScope`.
    ///   - mustYield: whether the consumers without `keep` must give up the message to free disk space.
    package func fate(at now: Timestamp?, isDisplaced: Bool, mustYield: Bool = false) -> Fate {
        // 1. Under the cluster's policy, the cutoff alone decides.
        guard !followsPolicy else { return isDisplaced ? .beyondPolicy : .kept }
        // At time 0 no message has aged, and only those with a `releaseAge` of zero are released.
        let time = now?.millisecondsSinceEpoch ?? 0
        let limits = rule?.limits(removing: category) ?? RetentionPolicy()
        let exceedsSize = isDisplaced && limits.limitsSize
        let exceedsLimit = exceedsSize || tooOldAt.isReached(at: time)
        // 2. A message with a release stays until then. A consumer without `keep` can hold it longer, within limits.
        if let releasedAt {
            assert(awaiting.isEmpty, "a job is never released while a keep consumer awaits it")
            guard releasedAt <= time else { return .kept }
            guard category == .held else { return .finished }
            return mustYield || exceedsLimit ? .abandoned : .kept
        }
        // 3. Any other message stays until it exceeds a limit of its rule.
        guard let rule, exceedsLimit else { return .kept }
        return .beyondLimit(rule: rule.name)
    }
}
