package import Messaging

/// What retention does with a message. Deletion and expiry override it.
package enum Fate: Equatable, Sendable {
    case kept
    /// No reader is meant to receive the message any more, so its removal is not reported as a gap.
    case finished
    /// The message exceeds a limit of this rule. The empty name stands for the policy.
    case beyondLimit(rule: ExactText)
    /// Only consumers without `keep` still need the message, and they may not hold it any longer.
    case abandoned

    static let beyondPolicy = Fate.beyondLimit(rule: .policyName)
}

/// What keeps one message, and until when. Times are in milliseconds since 1970.
package struct RemovalTerms: Sendable {
    let sent: Timestamp
    /// The rule of the message's recipient.
    package var rule: RetentionRule?
    package var category = RetentionCategory.unclaimed
    /// The `keep` consumers that have not handled the message.
    var awaiting: [ExactText] = []
    /// The longest `removeHandled` that covers the message; nil if there is none, or if a rule overrides it.
    package var cleanupAge: Duration?

    /// Whether the cluster's policy applies, because neither a rule nor a cleanup does.
    package var followsPolicy: Bool { rule == nil && cleanupAge == nil }

    /// The age from which the message is removed, if a `keep` consumer or a cleanup covers it and none awaits it.
    package var releaseAge: Duration? { rule.removesHandled ? .zero : cleanupAge }

    /// From when the message may be removed as handled, unless it is held. Zero means at once, whatever the clock says.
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
    ///   - isShortOfSpace: if so, a consumer without `keep` holds no message, because it must never cause a refused
    ///     write.
    package func fate(at now: Timestamp?, isDisplaced: Bool, isShortOfSpace: Bool = false) -> Fate {
        guard !followsPolicy else { return isDisplaced ? .beyondPolicy : .kept }
        let time = now?.millisecondsSinceEpoch ?? 0
        let limits = rule?.limits(removing: category) ?? RetentionPolicy()
        let exceedsSize = isDisplaced && limits.limitsSize
        let exceedsLimit = exceedsSize || tooOldAt.isReached(at: time)
        // A handled message under a cleanup or `untilHandled` goes at its release, unless another consumer holds it.
        if let releasedAt {
            assert(awaiting.isEmpty, "a job is never released while a keep consumer awaits it")
            guard releasedAt <= time else { return .kept }
            guard category == .held else { return .finished }
            return isShortOfSpace || exceedsLimit ? .abandoned : .kept
        }
        guard let rule, exceedsLimit else { return .kept }
        return .beyondLimit(rule: rule.name)
    }
}

extension RetentionRule {
    /// The limits that remove messages of this category. A paused rule has none.
    ///
    ///     category      size limits remove it                 `maxAge` removes it
    ///     unhandled     only with `whenFull: drop`            no
    ///     expendable    always                                yes
    ///     any other     unless the rule refuses senders       yes
    package func limits(removing category: RetentionCategory) -> RetentionPolicy {
        guard !isPaused else { return RetentionPolicy() }
        let isProtected = category == .unhandled
        let dropsExcess = isProtected ? whenFull == .drop : category.isExpendable || whenFull != .refuse
        var removing = dropsExcess ? limits : RetentionPolicy()
        removing.maxAge = isProtected ? nil : limits.maxAge
        return removing
    }
}

extension RetentionRule? {
    /// False if there is no rule.
    var removesHandled: Bool {
        guard let rule = self else { return false }
        return rule.removesHandled
    }
}

extension UInt64? {
    /// Whether this time or id is at most the given one. Nil stands for never.
    func isReached(at time: UInt64) -> Bool {
        guard let moment = self else { return false }
        return moment <= time
    }
}
