package import Messaging
package import TandemConsumers

/// Why a message is stored. The raw values are saved in the usage file.
package enum RetentionCategory: UInt8, CaseIterable, Sendable {
    /// A `keep` consumer has not handled the message.
    case unhandled = 0
    /// All `keep` consumers that match the message have handled it, or `removeHandled` covers it and no consumer
    /// needs it.
    case handled = 1
    /// No `keep` consumer matches the message.
    case unclaimed = 2
    /// The message was deleted, has expired, or has passed `maxAge` or `removeHandled`. It only awaits compaction.
    case finished = 3
    /// The message is not due yet.
    case scheduled = 4
    /// The message would be removed as handled, but a consumer without `keep` has not handled it.
    case held = 5
    /// No queue's filter matches the message, and `removeHandled` would remove it but for a quota with `untilHandled`.
    case rejected = 6

    /// Whether the message has a low priority under a size limit: it never displaces one of another category.
    package var yieldsSpace: Bool { self == .held || self == .rejected }
}

/// Decides what consumers and retention rules mean for a message. Deletion and expiry override the result.
///
/// The decision needs no clock and no log, so it also works for a state that is only planned. `RemovalTerms.fate`
/// compares it with the time and the size limits, and the `UsageLedger` sums it.
package final class RemovalRule: Sendable {
    let rules: RetentionRules
    package let keeping: KeepingConsumers
    let hasClaims: Bool

    package init(_ consumers: ConsumerState, _ rules: RetentionRules) {
        self.rules = rules
        keeping = KeepingConsumers(consumers)
        hasClaims = consumers.hasKeepingConsumer || consumers.hasCleanup
    }

    package func terms(of id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp, expires: Timestamp?) -> RemovalTerms
    {
        var terms = RemovalTerms(sent: stamp.timestamp, rule: rules.rule(for: envelope.recipient))
        if hasClaims { addClaims(on: id, envelope, stamp: stamp, to: &terms) }
        // Another queue's prefix can cover the result of a job, whose sender may ask for it until it expires.
        if let expires, let age = terms.cleanupAge, Pool.isResult(ExactText(envelope.recipient)) {
            terms.cleanupAge = max(age, max(expires, terms.sent).duration(since: terms.sent))
        }
        return terms
    }

    private func addClaims(on id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp, to terms: inout RemovalTerms) {
        let cleanupAge = keeping.removalAge(of: id, envelope, stamp: stamp)
        // Unlike `== nil`, this does not copy the rule for each message.
        if case .none = terms.rule { terms.cleanupAge = cleanupAge }
        terms.awaiting = keeping.awaiting(id, envelope)
        guard terms.awaiting.isEmpty else {
            terms.category = .unhandled
            return
        }
        guard terms.cleanupAge != nil || keeping.receive(envelope, id: id) else {
            if cleanupAge != nil, terms.rule?.isQueueQuota == true { terms.category = .rejected }
            return
        }
        terms.category = .handled
        guard terms.releaseAge != nil else { return }
        if !keeping.othersAwaiting(id, envelope).isEmpty { terms.category = .held }
    }
}

/// The parts of a rule that decide the categories and deadlines of a recipient's messages. If they change, the ledger
/// must count those messages again.
struct RuleEffect: Equatable {
    private let maxAge: UInt64?
    private let mayHold: Bool
    private let overridesCleanup: Bool
    let mayReject: Bool

    init(on recipient: ExactText, rules: RetentionRules, _ states: [ConsumerState]) {
        let rule = rules.rule(for: recipient.text)
        maxAge = rule?.activeMaxAge
        mayHold = rule?.removesHandled == true && states.contains(where: \.hasConsumerWithoutKeep)
        overridesCleanup = rule != nil && states.contains { $0.hasCleanup(for: recipient) }
        mayReject = overridesCleanup && rule?.isQueueQuota == true
    }
}
