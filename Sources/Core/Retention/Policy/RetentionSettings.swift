import Messaging

/// The operator's settings that decide what retention removes. A result keeps a copy, to notice when they change.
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
