import Messaging
import TandemConsumers
import TandemStateMachine

/// A sliding window over a recipient's newest messages that fills the size limit of its rule. Older ones are hidden.
///
/// ```text
/// the recipient's messages, oldest first │ hidden │ in the window, and in its tally │
///                                                 ▲ after
/// ```
///
/// The window has a secondary tally, so moving it reads only the messages that enter or leave. It is *in place* when it
/// just fills the limit. That place depends on the stored messages alone, and is therefore the same on every node.
struct LimitWindow: Sendable {
    /// The window has the recipient's messages after this id. Nil while it is closed, and has none.
    var after: UInt64?
    /// The value of `after` when the window was last full or in place. Readers use this one.
    var cutoff: UInt64 = 0
    /// The window's tally at that moment.
    var newer = Tally()

    func contains(_ id: UInt64) -> Bool {
        guard let after else { return false }
        return id > after
    }
}

/// A recipient has a window for each `LimitScope` of its rule.
enum WindowKind: CaseIterable, Comparable, Sendable {
    /// Expendable messages take no space in this window.
    case regular
    /// All messages take space in this window, but it hides only the expendable ones.
    case expendable

    func scope(of recipient: ExactText) -> LimitScope { self == .regular ? .rule(recipient) : .expendable(recipient) }

    /// Whether the rule's size limit removes the messages that a window of this kind hides.
    func applies(under rule: RetentionRule) -> Bool {
        rule.limits(removing: self == .expendable ? .held : .unclaimed).limitsSize
    }

    /// The part of a tally that takes space in a window of this kind.
    func amount(of tally: Tally, under rule: RetentionRule) -> Amount {
        tally.kept(under: rule) + (self == .expendable ? tally.expendable : .zero)
    }

    /// How many messages of a tally the size limit could remove from outside a window of this kind.
    func removable(in tally: Tally, under rule: RetentionRule) -> Int {
        guard applies(under: rule), amount(of: tally, under: rule).exceeds(rule.limits) else { return 0 }
        guard self == .regular else { return tally.expendable.messages }
        let protected = rule.limits(removing: .unhandled).limitsSize ? 0 : tally[.unhandled].messages
        return tally.kept(under: rule).messages - protected
    }
}

extension SortedMap<WindowKey, LimitWindow> {
    /// The id through which newer messages displace those of a recipient; 0 for none. The rule may be newer than the
    /// window.
    func cutoff(_ kind: WindowKind, of recipient: ExactText, under rule: RetentionRule) -> UInt64 {
        guard kind.applies(under: rule), let window = self[WindowKey(kind: kind, recipient: recipient)] else {
            return 0
        }
        return kind.amount(of: window.newer, under: rule).fills(rule.limits) ? window.cutoff : 0
    }

    /// The same for the messages that a `keep` consumer has not handled.
    func cutoff(ofUnhandled recipient: ExactText, under rule: RetentionRule) -> UInt64 {
        rule.limits(removing: .unhandled).limitsSize ? cutoff(.regular, of: recipient, under: rule) : 0
    }
}

extension UsageLedger {
    /// The windows that a recipient has, open or closed.
    func windowKeys(of recipient: ExactText) -> [WindowKey] {
        guard !windows.isEmpty else { return [] }
        return WindowKind.allCases.map { WindowKey(kind: $0, recipient: recipient) }.filter { windows[$0] != nil }
    }

    /// The windows in which a recipient's message is.
    func windowKeys(of recipient: ExactText, containing id: UInt64) -> [WindowKey] {
        guard !windows.isEmpty else { return [] }
        return windowKeys(of: recipient).filter { windows[$0]?.contains(id) ?? false }
    }

    /// The queues in which a message takes space.
    func queues(counting charge: Charge, of id: UInt64) -> [TallyKey] {
        guard !charge.queues.isEmpty else { return [] }
        let isDropped = id <= (droppedThrough[charge.recipient] ?? 0)
        return isDropped ? [] : charge.queues
    }

    func needsWindow(_ key: WindowKey, under rule: RetentionRule) -> Bool {
        guard key.kind.applies(under: rule), let tally = tally(of: key.recipient) else { return false }
        guard windows[key] != nil else { return key.kind.removable(in: tally, under: rule) > 0 }
        // Keep the window after compaction, because the next message would open it again.
        return key.kind.amount(of: tally, under: rule).fills(rule.limits)
    }

    /// Schedules an update of a recipient's windows after a change of its tally or its rule.
    mutating func markDirty(_ recipient: ExactText) {
        guard state.broker.compaction.rules.hasLimits || !windows.isEmpty else { return }
        if isFull(recipient) || !windowKeys(of: recipient).isEmpty { dirtyRecipients.set(recipient, ()) }
    }

    private func isFull(_ recipient: ExactText) -> Bool {
        guard let rule = rule(for: recipient) else { return false }
        return WindowKind.allCases.contains { needsWindow(WindowKey(kind: $0, recipient: recipient), under: rule) }
    }

    /// Readers keep the last cutoff until the window is in place again.
    mutating func closeWindow(_ key: WindowKey) {
        guard var window = windows[key] else { return }
        window.after = nil
        windows.set(key, window)
        dirtyRecipients.set(key.recipient, ())
    }

    /// A recipient's tally without the messages that its size limit hides, for the usage report.
    ///
    /// - Parameter aged: this ledger at a later time, if the tally is from there.
    func withinLimits(_ tally: Tally, of recipient: ExactText, under rule: RetentionRule, aged: Self?) -> Tally {
        var visible = tally
        for kind in WindowKind.allCases where windows.cutoff(kind, of: recipient, under: rule) > 0 {
            let key = WindowKey(kind: kind, recipient: recipient)
            guard let window = windows[key] else { continue }
            let remaining = aged.map { $0.tallies[.window(key)] ?? Tally() } ?? window.newer
            for category in RetentionCategory.allCases where kind == .regular || category.isExpendable {
                let terms = RemovalTerms(sent: .latest, rule: rule, category: category)
                guard terms.fate(at: nil, isDisplaced: true) != .kept else { continue }
                let hasShrunk = window.after != nil && remaining[category].messages < window.newer[category].messages
                visible[category] = hasShrunk ? remaining[category] : window.newer[category]
            }
        }
        return visible
    }
}
