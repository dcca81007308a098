package import Messaging
package import TandemConsumers

/// Hides the messages beyond the limits of rules from readers and leases, until compaction frees their space.
///
/// The rules and the protection of `keep` consumers are current. The cutoffs and the acks can be a few seconds old.
package final class RuleLimits: LeaseLimits, Sendable {
    /// Where the hidden messages of a filter are.
    package struct Extent {
        /// All messages up to this id are hidden.
        package var allThrough: UInt64 = 0
        /// No later message is hidden.
        package var someThrough: UInt64 = 0
    }

    /// Returns bounds for the id of the last message that is older than this many milliseconds.
    package typealias AgeSearch = (UInt64) throws -> ClosedRange<UInt64>

    package let appliedIndex: UInt64
    let protectionVersion: Int
    private let removal: RemovalRule
    private let windows: SortedMap<ExactText, LimitWindow>
    private let lastCutoff: UInt64

    /// Nil if no rule has a limit.
    init?(_ state: ReplicatedState, _ ledger: UsageLedger?) {
        guard state.broker.compaction.rules.hasLimits else { return nil }
        appliedIndex = state.broker.appliedIndex
        protectionVersion = state.consumers.protectionVersion
        removal = RemovalRule(state.consumers, state.broker.compaction.rules)
        windows = ledger?.windows ?? SortedMap()
        lastCutoff = ledger?.lastCutoff ?? 0
    }

    package func mayHideMessages(of filter: MessageFilter) -> Bool {
        removal.rules.rules(overlapping: filter).contains(where: \.hasLimits)
    }

    package func fate(of message: Message, at now: Timestamp) -> Fate { fate(of: message, at: now) { removal } }

    /// Whether a reader with this filter must be told that it misses a message with this fate.
    package func isGap(_ fate: Fate, for filter: MessageFilter) -> Bool {
        guard case .beyondLimit(let rule) = fate else { return false }
        return removal.rules.reportsGaps(of: rule, to: filter)
    }

    package func excludes(_ message: Message, at now: Timestamp?, consumers: () -> ConsumerState) -> Bool {
        fate(of: message, at: now) { RemovalRule(consumers(), removal.rules) } != .kept
    }

    private func fate(of message: Message, at now: Timestamp?, under latest: () -> RemovalRule) -> Fate {
        guard let rule = removal.rules.rule(for: message.recipient), rule.hasLimits else { return .kept }
        let (own, yielding) = cutoffs(of: ExactText(message.recipient), under: rule)
        // A handled message within the limits stays readable until compaction removes it.
        let weakest = RemovalTerms(sent: message.timestamp, rule: rule, category: .rejected)
        guard weakest.fate(at: now, isDisplaced: message.id <= yielding) != .kept else { return .kept }
        let terms = latest().terms(of: message.id, message.envelope, stamp: message.hlc, expires: message.expires)
        return terms.fate(at: now, isDisplaced: message.id <= (terms.category.yieldsSpace ? yielding : own))
    }

    private func cutoffs(of recipient: ExactText, under rule: RetentionRule) -> (own: UInt64, yielding: UInt64) {
        let own = windows.cutoff(.window, of: recipient, under: rule)
        return (own, max(own, windows.cutoff(.yieldingWindow, of: recipient, under: rule)))
    }

    package func extent(of filter: MessageFilter, lastOlder: AgeSearch) throws -> Extent {
        let named = try filter.possibleRecipients.map { try extent(ofRecipient: $0, lastOlder: lastOlder) }
        if let all = named.map(\.allThrough).min(), let some = named.map(\.someThrough).max() {
            return Extent(allThrough: all, someThrough: some)
        }
        let rules = removal.rules.rules(overlapping: filter)
        let aged = try rules.compactMap(\.activeMaxAge).min().map(lastOlder) ?? 0...0
        let hasOneRule =
            rules.count == 1 && rules[0].isPrefix && (filter.commonPrefix ?? "").hasPrefix(rules[0].recipient)
        return Extent(
            allThrough: hasOneRule && !removal.hasClaims ? aged.lowerBound : 0,
            someThrough: max(aged.upperBound, rules.contains(where: \.limitsSize) ? lastCutoff : 0)
        )
    }

    private func extent(ofRecipient recipient: ExactText, lastOlder: AgeSearch) throws -> Extent {
        guard let rule = removal.rules.rule(for: recipient.text) else { return Extent() }
        let aged = try rule.activeMaxAge.map(lastOlder) ?? 0...0
        let (own, yielding) = cutoffs(of: recipient, under: rule)
        let unprotected = min(max(aged.lowerBound, own), removal.keeping.handledThrough(of: recipient))
        let dropped = windows.cutoff(ofUnhandled: recipient, under: rule)
        return Extent(allThrough: max(unprotected, dropped), someThrough: max(aged.upperBound, yielding))
    }
}
