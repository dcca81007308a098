public import Messaging

/// Which recipients use the disk, according to the primary's latest measurement: `GET /retention/usage`.
///
/// It counts the messages that retention still keeps. A message's size includes its names and attributes.
public struct RetentionUsage: Hashable, Codable, Sendable {
    /// The messages of one recipient.
    public struct Recipient: Hashable, Codable, Sendable {
        /// The recipient's name.
        public var recipient: String
        /// The number of its messages.
        public var messages: Int = 0
        /// The size of its messages.
        public var bytes: Int = 0
        /// The number of its messages that a consumer with `keep` has not handled.
        public var unhandledMessages: Int = 0
        /// The size of its unhandled messages.
        public var unhandledBytes: Int = 0
        /// The name of the rule that covers the recipient, or nil if the policy does.
        public var rule: String?
        /// The number of its messages that only a consumer without `keep` still needs.
        public var heldMessages: Int = 0
        /// Up to 10 consumers that have unhandled messages of the recipient.
        public var heldBy: [String] = []
        /// The number of its messages that are not due yet. `messages` excludes them.
        public var scheduledMessages: Int = 0
        /// The size of its scheduled messages.
        public var scheduledBytes: Int = 0

        private enum CodingKeys: CodingKey {
            case recipient, messages, bytes, unhandledMessages, unhandledBytes, rule, heldMessages, heldBy
            case scheduledMessages, scheduledBytes
        }

        package init(recipient: String) { self.recipient = recipient }

        /// Encodes an absent rule as null.
        public func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(recipient, forKey: .recipient)
            try container.encode(messages, forKey: .messages)
            try container.encode(bytes, forKey: .bytes)
            try container.encode(unhandledMessages, forKey: .unhandledMessages)
            try container.encode(unhandledBytes, forKey: .unhandledBytes)
            try container.encode(rule, forKey: .rule)
            try container.encode(heldMessages, forKey: .heldMessages)
            try container.encode(heldBy, forKey: .heldBy)
            try container.encode(scheduledMessages, forKey: .scheduledMessages)
            try container.encode(scheduledBytes, forKey: .scheduledBytes)
        }
    }

    /// When the primary counted the messages. It counts again only if the result may have changed.
    public var measuredAt: Timestamp
    /// The number of messages of all recipients.
    public var messages: Int = 0
    /// The size of these messages.
    public var bytes: Int = 0
    /// The number of messages that a consumer with `keep` has not handled.
    public var unhandledMessages: Int = 0
    /// The size of the unhandled messages.
    public var unhandledBytes: Int = 0
    /// The number of messages that only a consumer without `keep` still needs.
    public var heldMessages: Int = 0
    /// The number of messages that are not due yet. `messages` excludes them.
    public var scheduledMessages: Int = 0
    /// The size of the scheduled messages.
    public var scheduledBytes: Int = 0
    /// The current size of the primary's log on disk.
    public var storedBytes: Int = 0
    /// An estimate of the part of `storedBytes` that is still needed.
    public var liveBytes: Int = 0
    /// The largest recipients, largest first.
    public var recipients: [Recipient] = []

    package init(measuredAt: Timestamp) { self.measuredAt = measuredAt }
}
