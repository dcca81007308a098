import TandemBroker

/// Which messages take space in a `LimitWindow`. A recipient has a window for each `LimitScope` of its rule, so that
/// the expendable messages (`held` and `rejected`) get only the space that the others leave.
enum WindowKind: CaseIterable, Comparable, Sendable {
    /// Expendable messages take no space in this window.
    case regular
    /// All messages take space in this window, but it hides only the expendable ones.
    case expendable

    func scope(of recipient: ExactText) -> LimitScope { self == .regular ? .rule(recipient) : .expendable(recipient) }

    /// Whether the rule's size limit removes the messages that a window of this kind hides.
    func applies(under rule: RetentionRule) -> Bool {
        // `limits(removing:)` returns the rule's limits that may remove a category. One category stands for all that
        // this window hides, except `unhandled`, which `removable` checks separately.
        let typicalCategory: RetentionCategory = self == .expendable ? .held : .unclaimed
        return rule.limits(removing: typicalCategory).limitsSize
    }

    /// The part of a tally that takes space in a window of this kind. `kept` is the part that counts towards the rule's
    /// size limit: all that is unhandled or unclaimed, and what is handled unless the rule removes that.
    ///
    /// A finished marker takes space too, because the one that it has replaced must not come back.
    func amount(of tally: Tally, under rule: RetentionRule) -> Amount {
        let endedMarkers = rule.keepsOnlyLatest ? tally[.finished] : .zero
        return tally.kept(under: rule) + endedMarkers + (self == .expendable ? tally.expendable : .zero)
    }

    /// An upper bound on the messages that the size limit removes, given a recipient's whole tally.
    ///
    /// It is 0 while the tally is within the limit. Beyond that, it counts every message of a category that a window of
    /// this kind may hide, including the newest ones, which fit and stay.
    func removable(in tally: Tally, under rule: RetentionRule) -> Int {
        guard applies(under: rule), amount(of: tally, under: rule).exceeds(rule.limits) else { return 0 }
        guard self == .regular else { return tally.expendable.messages }
        // Only a rule with `whenFull: drop` removes unhandled jobs.
        let protected = rule.limits(removing: .unhandled).limitsSize ? 0 : tally[.unhandled].messages
        return tally.kept(under: rule).messages - protected
    }
}
