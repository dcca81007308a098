package import TandemBroker
package import TandemConsumers
import TandemRaft

/// An operator's change to retention, as the API passes it to the primary, which proposes it as a directive.
package enum RetentionChange: Sendable {
    /// Replaces the policy's limits, and the options that are not nil.
    case policy(RetentionPolicy, RetentionOptions = RetentionOptions())
    /// Like `policy`, with limits that depend on the current ones. The closure runs in a turn, so it must be quick.
    case updatePolicy(RetentionOptions, @Sendable (RetentionPolicy) -> RetentionPolicy)
    /// Creates or replaces the rule with this name.
    case setRule(RetentionRule)
    /// Like `setRule`, with a rule that depends on the current one. The closure runs in a turn, so it must be quick.
    case updateRule(ExactText, @Sendable (RetentionRule?) throws -> RetentionRule)
    case removeRule(ExactText)
}

/// Why the rules did not change.
package enum RuleRefusal: Hashable, Sendable {
    /// The rule with this name has the same recipient or prefix.
    case conflict(ExactText)
    case tooManyRules
    case noSuchRule
    /// The closure of `updateRule` has thrown.
    case rejected(UpdateRejection)
}

extension RetentionRules {
    /// Why the rule can't be set, if at all.
    package func refusal(of rule: RetentionRule) -> RuleRefusal? {
        if let other = conflict(with: rule) { return .conflict(other.name) }
        return self[rule.name] != nil || count < Self.countMax ? nil : .tooManyRules
    }
}
