import Messaging
import TandemConsumers

/// A sliding window over a recipient's newest messages that fills the size limit of its rule. Older ones are hidden.
///
/// A `Subtotal` counts the messages in the window, so moving it reads only those that enter or leave. Its final place
/// depends on the stored messages alone, and is therefore the same on every node.
struct LimitWindow: Sendable {
    /// The subtotal has the recipient's messages after this id. Nil while the window is closed, and has none.
    var after: UInt64?
    /// What readers use: `after` and the subtotal when the window was last in place.
    var cutoff: UInt64 = 0
    var newer = Tally()
}

extension SortedMap<ExactText, LimitWindow> {
    /// The id through which newer messages displace those of a recipient; 0 for none. The rule may be newer than the
    /// window.
    func cutoff(_ kind: Subtotal, of recipient: ExactText, under rule: RetentionRule) -> UInt64 {
        guard kind.applies(under: rule), let window = self[kind.key(recipient)] else { return 0 }
        return kind.amount(of: window.newer, under: rule).fills(rule.limits) ? window.cutoff : 0
    }

    /// The same for the messages that a `keep` consumer has not handled.
    func cutoff(ofUnhandled recipient: ExactText, under rule: RetentionRule) -> UInt64 {
        rule.limits(removing: .unhandled).limitsSize ? cutoff(.window, of: recipient, under: rule) : 0
    }
}

extension Subtotal {
    fileprivate func applies(under rule: RetentionRule) -> Bool {
        rule.limits(removing: self == .yieldingWindow ? .held : .unclaimed).limitsSize
    }

    /// How many messages of a tally the size limit could remove from outside a window of this kind.
    func removable(in tally: Tally, under rule: RetentionRule) -> Int {
        guard applies(under: rule), amount(of: tally, under: rule).exceeds(rule.limits) else { return 0 }
        guard self == .window else { return tally.yielding.messages }
        let protected = rule.limits(removing: .unhandled).limitsSize ? 0 : tally[.unhandled].messages
        return tally.kept(under: rule).messages - protected
    }
}

extension UsageLedger {
    func windowKeys(of recipient: ExactText) -> [ExactText] {
        windows.isEmpty ? [] : Subtotal.windows.map { $0.key(recipient) }.filter { windows[$0] != nil }
    }

    /// The keys of the queues in which a message takes space.
    func queues(counting posting: Posting, of id: UInt64) -> [ExactText] {
        posting.queues.isEmpty || id <= (droppedThrough[posting.recipient] ?? 0) ? [] : posting.queues
    }

    func needsWindow(_ kind: Subtotal, for recipient: ExactText, under rule: RetentionRule) -> Bool {
        guard kind.applies(under: rule), let tally = tallies[recipient] else { return false }
        guard windows[kind.key(recipient)] != nil else { return kind.removable(in: tally, under: rule) > 0 }
        // Keep the window after compaction, because the next message would open it again.
        return kind.amount(of: tally, under: rule).fills(rule.limits)
    }

    /// Schedules an update of a recipient's windows after a change of its tally or its rule.
    mutating func markDirty(of key: ExactText) {
        guard state.broker.compaction.rules.hasLimits || !windows.isEmpty, !Pool.isKey(key), !Subtotal.isKey(key) else {
            return
        }
        let isFull = rule(of: key).map { rule in Subtotal.windows.contains { needsWindow($0, for: key, under: rule) } }
        if isFull == true || !windowKeys(of: key).isEmpty { dirtyRecipients.set(key, ()) }
    }

    /// Readers keep the last cutoff until the window is in place again.
    mutating func closeWindow(_ key: ExactText) {
        guard var window = windows[key] else { return }
        window.after = nil
        windows.set(key, window)
        dirtyRecipients.set(ExactText(String(key.text.unicodeScalars.dropFirst())), ())
    }

    /// A recipient's tally without the messages that its size limit hides.
    ///
    /// - Parameter aged: this ledger at a later time, if the tally is from there.
    func withinLimits(_ tally: Tally, of recipient: ExactText, under rule: RetentionRule, aged: Self?) -> Tally {
        var visible = tally
        for kind in Subtotal.windows where windows.cutoff(kind, of: recipient, under: rule) > 0 {
            let key = kind.key(recipient)
            let newer = windows[key]?.newer ?? tally
            let remaining = aged.map { $0.tallies[key] ?? Tally() } ?? newer
            for category in RetentionCategory.allCases where kind == .window || category.yieldsSpace {
                let terms = RemovalTerms(sent: .latest, rule: rule, category: category)
                guard terms.fate(at: nil, isDisplaced: true) != .kept else { continue }
                let hasShrunk = remaining[category].messages < newer[category].messages && windows[key]?.after != nil
                visible[category] = hasShrunk ? remaining[category] : newer[category]
            }
        }
        return visible
    }
}
