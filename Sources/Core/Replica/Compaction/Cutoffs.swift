import Messaging

/// The operator's settings that decide what retention removes.
struct RetentionSettings: Equatable, Sendable {
    let rules: RetentionRules
    let policy: RetentionPolicy?
    let options: RetentionOptions

    init(_ broker: Broker = Broker()) {
        rules = broker.compaction.rules
        policy = broker.retention
        options = broker.compaction.options
    }
}

/// For each recipient, the id of the newest message that exceeds its limits. A `LimitScan` finds these ids.
struct Cutoffs: Sendable {
    /// The settings under which the scan began.
    var settings = RetentionSettings()
    /// The cutoffs that result from the limits of retention rules.
    var ruled: [ExactText: UInt64] = [:]
    /// The same for the messages that yield their space. These count for no other cutoff.
    var yielding: [ExactText: UInt64] = [:]
    /// The cutoffs for unhandled messages that exceed their recipient's share of the policy's `maxBytes`.
    var unprotected: [ExactText: UInt64] = [:]
    /// The cutoff that results from the policy's `maxMessages`, counting only messages without a rule.
    var unruled: UInt64 = 0

    /// The cutoffs that still apply. After a change, these are the ones of the recipients whose rule is the same.
    func valid(under current: RetentionSettings) -> Cutoffs {
        guard current != settings else { return self }
        func unchanged(_ cutoffs: [ExactText: UInt64]) -> [ExactText: UInt64] {
            cutoffs.filter { settings.rules.rule(for: $0.key.text) == current.rules.rule(for: $0.key.text) }
        }
        return Cutoffs(settings: current, ruled: unchanged(ruled), yielding: unchanged(yielding))
    }
}
