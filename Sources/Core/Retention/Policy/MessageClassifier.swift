package import TandemBroker
package import TandemConsumers
import TandemStateMachine

/// Decides what consumers and retention rules mean for a message. Deletion and expiry override the result.
///
/// The decision needs no clock and no log, so it also works for a state that is only planned. `RemovalTerms.fate`
/// compares it with the time and the size limits, and the `UsageLedger` sums it.
package final class MessageClassifier: Sendable {
    let rules: RetentionRules
    package let claims: MessageClaims
    /// Whether any consumer has `keep` or a cleanup. Otherwise all messages are `unclaimed`.
    let hasClaims: Bool

    package init(_ consumers: ConsumerState, _ rules: RetentionRules) {
        self.rules = rules
        claims = MessageClaims(consumers)
        hasClaims = consumers.hasKeepingConsumer || consumers.hasCleanup
    }

    /// The terms of one message. Its `envelope` has what filters match, and `stamp` says when it was sent.
    package func terms(of id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp, expires: Timestamp?) -> RemovalTerms
    {
        var terms = RemovalTerms(sent: stamp.timestamp, rule: rules.rule(for: envelope.recipient))
        if hasClaims { addClaims(on: id, envelope, stamp: stamp, to: &terms) }
        // A dead letter's category does not show this, so that a change of a queue needs no recount of its `deadTo`.
        if envelope.isDeadLetter, terms.followsPolicy, terms.category != .unhandled {
            terms.awaitsOperator = claims.awaitsOperator(id, envelope)
        }
        // The sender of a job may ask for its result until that expires. So if another queue's prefix covers the
        // result, that queue's cleanup must not remove it earlier.
        if let expires, let age = terms.cleanupAge, ExactText(envelope.recipient).isJobResult {
            terms.cleanupAge = max(age, max(expires, terms.sent).duration(since: terms.sent))
        }
        return terms
    }

    /// Sets the category and the cleanup, which depend on the consumers that match the message. The first match wins:
    ///
    ///     a `keep` consumer has yet to handle it                       unhandled
    ///     no `keep` consumer matches it, and no cleanup applies        unclaimed, or rejected
    ///     it would be removed, but a consumer without `keep` waits     held
    ///     otherwise                                                    handled
    private func addClaims(on id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp, to terms: inout RemovalTerms) {
        let cleanupAge = claims.removalAge(of: id, envelope, stamp: stamp)
        // A rule replaces the cleanup. Unlike `== nil`, this does not copy the rule for each message.
        if case .none = terms.rule { terms.cleanupAge = cleanupAge }
        terms.awaiting = claims.awaiting(id, envelope)
        guard terms.awaiting.isEmpty else {
            terms.category = .unhandled
            return
        }
        let isClaimed = terms.cleanupAge != nil || claims.keepConsumerReceives(id, envelope)
        guard isClaimed else {
            // The recipient has a queue, but no queue's filter matches. Such a message must not fill the queue's quota.
            guard let rule = terms.rule, rule.isQueueQuota else { return }
            if cleanupAge != nil || claims.isRejected(id, envelope, stamp: stamp) { terms.category = .rejected }
            return
        }
        terms.category = .handled
        // If being handled would remove the message, a consumer without `keep` can still hold it.
        guard terms.releaseAge != nil else { return }
        if !claims.othersAwaiting(id, envelope).isEmpty { terms.category = .held }
    }
}

extension ExactText {
    /// Stands for the cluster's policy where the name of a rule is expected. No rule has this name.
    static let policyName: ExactText = ""

    private static let reversedResultsMark = Array(".results.".utf8.reversed())

    /// Whether this recipient has the form `QUEUE.results.ID`, which the client packages use for a single message.
    var isJobResult: Bool {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return text.utf8.reversed().drop { digits.contains($0) }.starts(with: Self.reversedResultsMark)
    }
}

extension ReplicatedState {
    /// Whether a rule or a cleanup may replace the policy for some messages.
    var exemptsFromPolicy: Bool { !broker.compaction.rules.isEmpty || consumers.hasCleanup }
}
