import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemRetention

/// Everything that decides who gets a message, and how long it stays.
struct Setup: Sendable {
    var consumers: ConsumerSnapshot
    var rules: RetentionRules
    var policy: RetentionPolicy
    var options: RetentionOptions
    let logBytes: UInt64
    let unhandledBytes: UInt64

    init(_ consumers: ConsumerSnapshot, _ status: ReplicaStatus) {
        self.consumers = consumers
        rules = status.compaction.rules
        policy = status.retention
        options = status.compaction.options
        logBytes = status.uncutBytes
        unhandledBytes = UInt64(clamping: status.cleaning.usage?.total.unhandledBytes ?? 0)
    }

    /// Whether the cluster may forget a removed consumer while it still stores the consumer's handled jobs.
    func mayForget(_ consumer: Consumer) -> Bool {
        consumer.settings.removeHandled == nil || options.eraseWithin != nil
    }
}

/// A set-up before and after some changes.
struct SetupDifference: Sendable {
    let before: Setup
    let after: Setup
    /// In the order of their names.
    let queues: [QueueChange]
}

struct QueueChange: Sendable {
    let name: ExactText
    var old: Consumer?
    var new: Consumer?
    /// Whether it loses its position and its open messages.
    var isReset: Bool = false
    /// Whether its new filter applies only to later messages.
    var isCutover: Bool = false
    /// Whether the request that creates it has an `after`, which overrides the position of a removed queue.
    var hasChosenStart: Bool = false

    func ending(in snapshot: ConsumerSnapshot) -> QueueChange {
        var change = self
        change.new = snapshot[name]
        return change
    }
}
