package import TandemRetention

/// The outcome of a retention change or a revocation.
package enum DirectiveOutcome: Hashable, Sendable {
    /// The change is in effect.
    case set
    /// Nothing changed.
    case notAccepted(NotAccepted)
    /// The change was refused. This happens only to changes of a retention rule.
    case refused(RuleRefusal)
}
