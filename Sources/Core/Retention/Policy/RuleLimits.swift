package import Messaging
package import TandemConsumers
import TandemStateMachine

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
    /// The consumers' `protectionVersion`. The limits must be made again when it changes.
    package let protectionVersion: Int
    private let classifier: MessageClassifier
    private let windows: SortedMap<WindowKey, LimitWindow>
    /// No window has a later cutoff.
    private let lastCutoff: UInt64

    /// Nil if no rule has a limit.
    init?(_ state: ReplicatedState, _ ledger: UsageLedger?) {
        guard state.broker.compaction.rules.hasLimits else { return nil }
        appliedIndex = state.broker.appliedIndex
        protectionVersion = state.consumers.protectionVersion
        classifier = MessageClassifier(state.consumers, state.broker.compaction.rules)
        windows = ledger?.windows ?? SortedMap()
        lastCutoff = ledger?.lastCutoff ?? 0
    }

    package func mayHideMessages(of filter: MessageFilter) -> Bool {
        classifier.rules.rules(overlapping: filter).contains(where: \.hasLimits)
    }

    /// What these limits mean for a reader.
    ///
    /// - Parameter filter: the reader's, if it must be told of the messages that it misses.
    package func visibility(of message: Message, at now: Timestamp, reportingGapsTo filter: MessageFilter? = nil)
        -> Visibility
    {
        switch fate(of: message, at: now, under: { classifier }) {
        case .kept: return .visible
        case .finished, .abandoned: return .beyondLimit(isGap: false)
        case .beyondLimit(let rule):
            guard let filter else { return .beyondLimit(isGap: false) }
            return .beyondLimit(isGap: classifier.rules.reportsGaps(of: rule, to: filter))
        }
    }

    package func excludes(_ message: Message, at now: Timestamp?, consumers: () -> ConsumerState) -> Bool {
        fate(of: message, at: now) { MessageClassifier(consumers(), classifier.rules) } != .kept
    }

    /// - Parameter latest: returns the classifier to use. It is called only if a limit may reach the message.
    private func fate(of message: Message, at now: Timestamp?, under latest: () -> MessageClassifier) -> Fate {
        guard let rule = classifier.rules.rule(for: message.recipient), rule.hasLimits else { return .kept }
        let recipient = ExactText(message.recipient)
        let cutoffs = cutoffs(of: recipient, under: rule)
        func result(under terms: RemovalTerms) -> Fate {
            terms.fate(of: message.id, to: recipient, at: now) { scope in
                if case .expendable = scope { cutoffs.expendable } else { cutoffs.regular }
            }
        }
        // If even an expendable message would stay, this one does. So a handled message within the limits stays
        // readable until compaction removes it.
        let weakest = RemovalTerms(sent: message.timestamp, rule: rule, category: .rejected)
        guard result(under: weakest) != .kept else { return .kept }
        return result(
            under: latest().terms(of: message.id, message.envelope, stamp: message.hlc, expires: message.expires)
        )
    }

    private func cutoffs(of recipient: ExactText, under rule: RetentionRule) -> (regular: UInt64, expendable: UInt64) {
        let regular = windows.cutoff(.regular, of: recipient, under: rule)
        return (regular, max(regular, windows.cutoff(.expendable, of: recipient, under: rule)))
    }

    /// Bounds the hidden messages of a filter, so that a read can skip them without checking each one.
    package func extent(of filter: MessageFilter, lastOlder: AgeSearch) throws -> Extent {
        let named = try filter.possibleRecipients.map { try extent(ofRecipient: $0, lastOlder: lastOlder) }
        if let all = named.map(\.allThrough).min(), let some = named.map(\.someThrough).max() {
            return Extent(allThrough: all, someThrough: some)
        }
        let rules = classifier.rules.rules(overlapping: filter)
        let aged = try rules.compactMap(\.activeMaxAge).min().map(lastOlder) ?? 0...0
        let hasOneRule =
            rules.count == 1 && rules[0].isPrefix && (filter.commonPrefix ?? "").hasPrefix(rules[0].recipient)
        return Extent(
            allThrough: hasOneRule && !classifier.hasClaims ? aged.lowerBound : 0,
            someThrough: max(aged.upperBound, rules.contains(where: \.limitsSize) ? lastCutoff : 0)
        )
    }

    private func extent(ofRecipient recipient: ExactText, lastOlder: AgeSearch) throws -> Extent {
        guard let rule = classifier.rules.rule(for: recipient.text) else { return Extent() }
        let aged = try rule.activeMaxAge.map(lastOlder) ?? 0...0
        let cutoffs = cutoffs(of: recipient, under: rule)
        let unprotected = min(max(aged.lowerBound, cutoffs.regular), classifier.keeping.handledThrough(of: recipient))
        let dropped = windows.cutoff(ofUnhandled: recipient, under: rule)
        return Extent(allThrough: max(unprotected, dropped), someThrough: max(aged.upperBound, cutoffs.expendable))
    }
}
