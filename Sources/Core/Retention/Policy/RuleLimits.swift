package import TandemBroker
import TandemCollections
package import TandemConsumers
import TandemStateMachine

/// Hides the messages beyond the limits of rules from readers and leases, until compaction frees their space.
///
/// It is an immutable copy for any thread. `visibility` and `excludes` judge one message by its age and by the cutoffs
/// of the ledger's windows. `extent` tells a read which ids it can skip, or need not judge.
///
/// The rules and the protection of `keep` consumers are current. The cutoffs and the acks can be a few seconds old.
package final class RuleLimits: LeaseLimits, Sendable {
    /// Where the hidden messages of a filter are.
    ///
    ///     all are hidden │ each must be judged │ none is hidden ──▶ ids
    ///              `allThrough`          `someThrough`
    package struct Extent {
        /// All messages up to this id are hidden.
        package var allThrough: UInt64 = 0
        /// No later message is hidden.
        package var someThrough: UInt64 = 0
    }

    /// Returns bounds for the id of the last message that is older than this many milliseconds.
    package typealias AgeSearch = (UInt64) throws -> ClosedRange<UInt64>

    /// The index of the state from which the limits were made.
    package let appliedIndex: UInt64
    /// Changes whenever a `keep` consumer may need more messages than before. The limits must then be made again.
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

    // MARK: One message

    /// What these limits mean for a reader.
    ///
    /// - Parameter filter: the reader's, if it must be told of the messages that it misses.
    package func visibility(of message: Message, at now: Timestamp, reportingGapsTo filter: MessageFilter? = nil)
        -> Visibility
    {
        switch fate(of: message, at: now, makeClassifier: { classifier }) {
        case .kept: return .visible
        case .finished, .abandoned: return .beyondLimit(isGap: false)
        case .beyondLimit(let rule):
            guard let filter, filter.addresses(message.recipient) else { return .beyondLimit(isGap: false) }
            return .beyondLimit(isGap: classifier.rules.reportsGaps(of: rule, to: filter))
        }
    }

    /// Whether a job must be dropped instead of leased. Unlike a reader, a lease considers the latest acks.
    package func excludes(_ message: Message, at now: Timestamp?, consumers: () -> ConsumerState) -> Bool {
        fate(of: message, at: now) { MessageClassifier(consumers(), classifier.rules) } != .kept
    }

    /// - Parameter makeClassifier: is called only if a limit may reach the message, because classifying is costly.
    private func fate(of message: Message, at now: Timestamp?, makeClassifier: () -> MessageClassifier) -> Fate {
        guard let rule = classifier.rules.rule(for: message.recipient), rule.hasLimits else { return .kept }
        let recipient = ExactText(message.recipient)
        let cutoffs = cutoffs(of: recipient, under: rule)
        func result(under terms: RemovalTerms) -> Fate {
            terms.fate(of: message.id, to: recipient, at: now) { scope in
                if case .expendable = scope { cutoffs.expendable } else { cutoffs.regular }
            }
        }
        // No category has less protection from limits than `rejected`. A message that would stay even then is within
        // all limits. It is readable, even if it is handled and only waits for compaction.
        let leastProtected = RemovalTerms(sent: message.timestamp, rule: rule, category: .rejected)
        let isWithinLimits = result(under: leastProtected) == .kept
        if isWithinLimits { return .kept }
        let terms = makeClassifier().terms(
            of: message.id,
            message.envelope,
            stamp: message.hlc,
            expires: message.expires
        )
        return result(under: terms)
    }

    /// The last displaced id of each kind. Whatever displaces a regular message also displaces an expendable one.
    private func cutoffs(of recipient: ExactText, under rule: RetentionRule) -> (regular: UInt64, expendable: UInt64) {
        let regular = windows.cutoff(.regular, of: recipient, under: rule)
        return (regular, max(regular, windows.cutoff(.expendable, of: recipient, under: rule)))
    }

    // MARK: Ranges of ids

    /// Bounds the hidden messages of a filter, so that a read can skip them without checking each one.
    /// For several recipients, that is the lowest `allThrough` and the highest `someThrough`.
    package func extent(of filter: MessageFilter, lastOlder: AgeSearch) throws -> Extent {
        let extents = try filter.possibleRecipients.map { try extent(ofRecipient: $0, lastOlder: lastOlder) }
        // There are no extents if the filter does not list its recipients.
        guard let allThrough = extents.map(\.allThrough).min(), let someThrough = extents.map(\.someThrough).max()
        else { return try extent(ofUnlistedRecipients: filter, lastOlder: lastOlder) }
        return Extent(allThrough: allThrough, someThrough: someThrough)
    }

    private func extent(ofRecipient recipient: ExactText, lastOlder: AgeSearch) throws -> Extent {
        guard let rule = classifier.rules.rule(for: recipient.text) else { return Extent() }
        let lastTooOld = try rule.activeMaxAge.map(lastOlder) ?? 0...0
        let cutoffs = cutoffs(of: recipient, under: rule)
        // The limits hide a message for certain if no `keep` consumer awaits it, or if the rule drops it anyway.
        let beyondLimitsThrough = max(lastTooOld.lowerBound, cutoffs.regular)
        let unprotectedThrough = min(beyondLimitsThrough, classifier.claims.recipients.handledThrough(of: recipient))
        let droppedThrough = windows.cutoff(ofUnhandled: recipient, under: rule)
        return Extent(
            allThrough: max(unprotectedThrough, droppedThrough),
            someThrough: max(lastTooOld.upperBound, cutoffs.expendable)
        )
    }

    /// For a filter that does not list its recipients, such as a prefix. Any rule that overlaps it may apply.
    private func extent(ofUnlistedRecipients filter: MessageFilter, lastOlder: AgeSearch) throws -> Extent {
        let rules = classifier.rules.rules(overlapping: filter)
        let shortestAge = rules.compactMap(\.activeMaxAge).min()
        let lastTooOld = try shortestAge.map(lastOlder) ?? 0...0
        let lastDisplaced = rules.contains(where: \.limitsSize) ? lastCutoff : 0
        // All old messages are hidden only if one rule covers the whole filter, and no consumer protects any.
        let isCoveredByOneRule =
            rules.count == 1 && rules[0].isPrefix && (filter.commonPrefix ?? "").hasPrefix(rules[0].recipient)
        let hidesAllOld = isCoveredByOneRule && !classifier.hasClaims
        return Extent(
            allThrough: hidesAllOld ? lastTooOld.lowerBound : 0,
            someThrough: max(lastTooOld.upperBound, lastDisplaced)
        )
    }
}
