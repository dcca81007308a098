import TandemBroker
import TandemConsumers

/// Finds out whether a rule applies to a recipient of any `keep` consumer. Otherwise `untilHandled` removes nothing.
final class RuleCoverage {
    private let rules: RetentionRules
    private let snapshot: ConsumerSnapshot
    /// Only rules with a prefix need this scan.
    private lazy var keeping = scanConsumers()

    init(of rules: RetentionRules, in snapshot: ConsumerSnapshot) {
        self.rules = rules
        self.snapshot = snapshot
    }

    func covers(_ rule: RetentionRule) -> Bool {
        guard rule.isPrefix else {
            // The list also has the consumers that received the recipient only before a cutover.
            return snapshot.consumers(receiving: rule.recipient, limit: .max).contains {
                $0.settings.keep && $0.settings.filter.includes(recipient: rule.recipient.text)
            }
        }
        return keeping.rules.contains(rule.name)
            || keeping.prefixes.contains { rule.recipient.hasPrefix($0) || $0.hasPrefix(rule.recipient) }
    }

    /// The rules of the recipients that `keep` consumers name, and their prefixes. The empty one matches all.
    private func scanConsumers() -> (rules: Set<ExactText>, prefixes: Set<ExactText>) {
        var names: Set<ExactText> = []
        var prefixes: Set<ExactText> = []
        for name in snapshot.monitored() {
            guard let settings = snapshot[name]?.settings, settings.keep else { continue }
            let recipients = settings.filter.recipientNames
            if recipients.isEmpty { prefixes.insert(settings.filter.recipientPrefix ?? "") }
            names.formUnion(recipients.compactMap { rules.rule(for: $0.text)?.name })
        }
        return (names, prefixes)
    }
}
