package import TandemBroker

/// The messages that compete for the space of one size limit. The limit keeps the newest, and displaces the others.
package enum LimitScope: Hashable, Sendable {
    /// The messages of a recipient with a rule or a cleanup, except the expendable ones.
    case rule(ExactText)
    /// All messages of such a recipient. This limit displaces only the expendable ones.
    case expendable(ExactText)
    /// The unhandled messages of a recipient under the policy, which have a share of its `maxBytes`.
    case share(ExactText)
    /// All messages under the policy. This limit does not displace the unhandled ones.
    case policy

    /// The wider scope in which these messages also take space, although its limit can't displace them. For
    /// example, unhandled jobs leave less of the policy's `maxBytes` for the other messages.
    package var enclosing: LimitScope? {
        switch self {
        case .rule(let recipient): .expendable(recipient)
        case .share: .policy
        case .expendable, .policy: nil
        }
    }
}

extension RemovalTerms {
    /// The scope whose limit can displace the message. Readers, the cleaner and the preview of a change all use it.
    package func scope(for recipient: ExactText) -> LimitScope {
        if followsPolicy { return category == .unhandled ? .share(recipient) : .policy }
        return category.isExpendable ? .expendable(recipient) : .rule(recipient)
    }

    /// The fate of the message with this id.
    ///
    /// - Parameter cutoff: returns the last id that the limit of a scope displaces, or 0.
    func fate(
        of id: UInt64,
        to recipient: ExactText,
        at now: Timestamp?,
        mustYield: Bool = false,
        cutoff: (LimitScope) -> UInt64
    ) -> Fate {
        fate(at: now, isDisplaced: id <= cutoff(scope(for: recipient)), mustYield: mustYield)
    }
}
