package import TandemBroker

/// Which recipients use the disk, according to the primary's latest survey.
package struct StorageUsage: Hashable, Sendable {
    /// Counts the messages that retention still keeps. A message's size includes its names and attributes.
    package struct Amount: Hashable, Sendable {
        package var messages: Int = 0
        package var bytes: Int = 0
        /// The messages that a `keep` consumer has not handled.
        package var unhandledMessages: Int = 0
        package var unhandledBytes: Int = 0
        /// The messages that would be removed as handled, but for a consumer without `keep`.
        package var heldMessages: Int = 0
        package var heldBytes: Int = 0
        /// The messages that no `keep` consumer gets.
        package var unclaimedBytes: Int = 0
        /// The messages that are not due yet. The other figures exclude them.
        package var scheduledMessages: Int = 0
        package var scheduledBytes: Int = 0

        package var bytesWithScheduled: Int { bytes + scheduledBytes }

        package init() {}
    }

    package struct Recipient: Hashable, Sendable {
        package var name: ExactText
        package var amount: Amount

        package init(name: ExactText, amount: Amount) {
            self.name = name
            self.amount = amount
        }
    }

    package static let recipientsMax: Int = 1000

    package var measuredAt: Timestamp
    package var total = Amount()
    /// The largest recipients, largest first.
    package var recipients: [Recipient] = []
    /// The queues whose size limit has no space for another job of their average size.
    package var fullQueues: Set<ExactText> = []

    package init(measuredAt: Timestamp) { self.measuredAt = measuredAt }
}
