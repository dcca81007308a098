import TandemBroker
import TandemConsumers

/// The parts of a rule that decide the categories and deadlines of a recipient's messages. If they change, the ledger
/// must count those messages again.
///
/// `Reclassification` compares the effects before and after a change of a rule. A new `maxAge` makes them differ. A
/// higher `maxMessages` does not.
struct RuleEffect: Equatable {
    private let maxAge: UInt64?
    /// Whether a message can be `held`.
    private let mayHold: Bool
    /// Whether the rule replaces a queue's `removeHandled`.
    private let overridesCleanup: Bool
    /// Whether a message can be `rejected`.
    private let mayReject: Bool

    /// - Parameter states: the consumers before and after the change.
    init(on recipient: ExactText, rules: RetentionRules, _ states: [ConsumerState]) {
        guard let rule = rules.rule(for: recipient.text) else {
            maxAge = nil
            mayHold = false
            overridesCleanup = false
            mayReject = false
            return
        }
        maxAge = rule.activeMaxAge
        mayHold = rule.removesHandled && states.contains(where: \.hasConsumerWithoutKeep)
        overridesCleanup = states.contains { $0.hasCleanup(for: recipient) }
        mayReject = overridesCleanup && rule.isQueueQuota
    }
}
