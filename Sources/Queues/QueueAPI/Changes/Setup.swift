package import TandemBroker
package import TandemConsumers
import TandemNodeRuntime
import TandemRetention

/// Everything that decides who gets a message, and how long it stays.
package struct Setup: Sendable {
    package var consumers: ConsumerSnapshot
    package var rules: RetentionRules
    package var policy: RetentionPolicy
    package var options: RetentionOptions
    package let logBytes: UInt64
    package let unhandledBytes: UInt64

    init(_ consumers: ConsumerSnapshot, _ status: ReplicaStatus) {
        self.consumers = consumers
        rules = status.compaction.rules
        policy = status.retention
        options = status.compaction.options
        logBytes = status.uncutBytes
        unhandledBytes = UInt64(clamping: status.cleaning.usage?.total.unhandledBytes ?? 0)
    }

    /// Whether the cluster may forget a removed consumer while it still stores the consumer's handled jobs.
    package func mayForget(_ consumer: Consumer) -> Bool {
        consumer.settings.removeHandled == nil || options.eraseWithin != nil
    }
}

/// A set-up before and after some changes.
package struct SetupDifference: Sendable {
    package let before: Setup
    package let after: Setup
    /// In the order of their names.
    package let queues: [QueueChange]

    package init(before: Setup, after: Setup, queues: [QueueChange]) {
        self.before = before
        self.after = after
        self.queues = queues
    }
}

package struct QueueChange: Sendable {
    package let name: ExactText
    package let old: Consumer?
    package let new: Consumer?
    /// Whether it loses its position and its open messages.
    package let isReset: Bool
    /// Whether its new filter applies only to later messages.
    package let isCutover: Bool
    /// Whether the request that creates it has an `after`, which overrides the position of a removed queue.
    package let hasChosenStart: Bool

    package init(
        name: ExactText,
        old: Consumer?,
        new: Consumer?,
        isReset: Bool,
        isCutover: Bool = false,
        hasChosenStart: Bool = false
    ) {
        self.name = name
        self.old = old
        self.new = new
        self.isReset = isReset
        self.isCutover = isCutover
        self.hasChosenStart = hasChosenStart
    }
}
