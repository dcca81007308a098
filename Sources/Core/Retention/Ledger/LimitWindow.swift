import TandemBroker
import TandemCollections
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
///
/// A window is *closed* when a recount or `WindowUpdate` has emptied its tally. It then grows again from the newest
/// message, and readers keep its last `cutoff` meanwhile.
struct LimitWindow: Sendable {
    /// The window has the recipient's messages after this id. Nil while it is closed, and has none.
    var after: UInt64?
    /// The value of `after` when the window was last full or in place. Readers use this one.
    var cutoff: UInt64 = 0
    /// The window's tally at that moment: the messages that are newer than `cutoff`.
    var newer = Tally()

    func contains(_ id: UInt64) -> Bool {
        guard let after else { return false }
        return id > after
    }
}

// The cutoffs that readers use. `RuleLimits` has a copy of the ledger's windows.
extension SortedMap<WindowKey, LimitWindow> {
    /// The id through which newer messages displace those of a recipient; 0 for none. The rule may be newer than the
    /// window, so the cutoff counts only if the messages after it fill the current limit.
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

// Keeps track of the windows in a ledger. `WindowUpdate` opens and moves them.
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

    /// The queues in which a job takes space; none if its recipient's rule has dropped it.
    func queues(counting charge: Charge, of id: UInt64) -> [TallyKey] {
        guard !charge.queues.isEmpty else { return [] }
        let isDropped = id <= (droppedThrough[charge.recipient] ?? 0)
        return isDropped ? [] : charge.queues
    }

    /// Whether the window should exist. It opens once the limit is exceeded, and stays while the limit is filled.
    func needsWindow(_ key: WindowKey, under rule: RetentionRule) -> Bool {
        guard key.kind.applies(under: rule), let tally = tally(of: key.recipient) else { return false }
        guard windows[key] != nil else { return key.kind.removable(in: tally, under: rule) > 0 }
        // Keep the window after compaction, because the next message would open it again.
        return key.kind.amount(of: tally, under: rule).fills(rule.limits)
    }

    /// False if the rule's size limit removes none of the recipient's messages up to an id.
    func mayHaveExcess(of recipient: ExactText, under rule: RetentionRule, through id: UInt64) -> Bool {
        guard id <= basis, !recount.covers(.recipient(recipient)) else { return true }
        guard let tally = tally(of: recipient) else { return false }
        return WindowKind.allCases.contains { $0.removable(in: tally, under: rule) > 0 }
    }

    /// Schedules an update of a recipient's windows after a change of its tally or its rule.
    mutating func markDirty(_ recipient: ExactText) {
        guard state.broker.compaction.rules.hasLimits || !windows.isEmpty else { return }
        if needsAnyWindow(recipient) || !windowKeys(of: recipient).isEmpty { dirtyRecipients.set(recipient, ()) }
    }

    private func needsAnyWindow(_ recipient: ExactText) -> Bool {
        guard let rule = rule(for: recipient) else { return false }
        return WindowKind.allCases.contains { needsWindow(WindowKey(kind: $0, recipient: recipient), under: rule) }
    }

    /// Empties a window, so that it grows again. Readers keep the last cutoff until it is in place again.
    mutating func closeWindow(_ key: WindowKey) {
        guard var window = windows[key] else { return }
        window.after = nil
        windows.set(key, window)
        dirtyRecipients.set(key.recipient, ())
    }
}
