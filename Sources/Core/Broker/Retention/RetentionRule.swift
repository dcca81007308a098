import TandemCoding

/// How long the messages of one recipient, or of all recipients with a prefix, are kept. It replaces the cluster's
/// policy for them, and its limits apply to each recipient separately.
package struct RetentionRule: Hashable, Sendable {
    /// What happens when a recipient reaches `maxMessages` or `maxBytes`. If no action is set, the oldest messages are
    /// removed, except those that a `keep` consumer has not handled. The raw values are stored on disk.
    package enum WhenFull: UInt8, CaseIterable, Sendable {
        /// Senders get an error, and the limit removes nothing.
        case refuse = 1
        /// The oldest messages are removed even if they are unhandled.
        case drop = 2
    }

    package var name: ExactText
    package var recipient: ExactText
    /// Whether `recipient` is a prefix. An empty prefix matches every recipient.
    package var isPrefix: Bool
    package var limits = RetentionPolicy()
    /// Whether a message is removed once all of its `keep` consumers have handled it. This does not remove a message
    /// that has no `keep` consumer.
    package var untilHandled: Bool = false
    package var whenFull: WhenFull?
    /// A paused rule removes and refuses nothing.
    package var isPaused: Bool = false

    package init(name: ExactText, recipient: ExactText, isPrefix: Bool) {
        self.name = name
        self.recipient = recipient
        self.isPrefix = isPrefix
    }

    /// Whether the rule limits the number or size of a recipient's messages.
    package var limitsSize: Bool { !isPaused && limits.limitsSize }
    package var hasLimits: Bool { !isPaused && !limits.isUnlimited }
    package var isQuota: Bool { limitsSize && whenFull == .refuse }
    /// Whether the rule is a quota on open jobs.
    package var isQueueQuota: Bool { isQuota && untilHandled }
    /// Whether each message replaces the one before it, as read markers do.
    package var keepsOnlyLatest: Bool { limits.maxMessages == 1 && whenFull != .refuse }
    package var removesHandled: Bool { untilHandled && !isPaused }
    package var activeMaxAge: UInt64? { isPaused ? nil : limits.maxAge }
    /// Whether the rule would remove or refuse anything.
    package var hasEffect: Bool { removesHandled || hasLimits }

    package var filter: MessageFilter {
        var filter = MessageFilter(recipient: isPrefix ? nil : recipient.text)
        if isPrefix, !recipient.text.isEmpty { filter.recipientPrefix = recipient }
        return filter
    }
}

/// ```
/// name, recipient   2 bytes length, UTF-8
/// flags             1 byte: 1 = prefix, 2 = untilHandled, 4 = paused
/// whenFull          1 byte; 0 for none
/// limits            as in a policy
/// ```
extension RetentionRule {
    func encode(into bytes: inout [UInt8]) {
        bytes.append(name.text, lengthBytes: 2)
        bytes.append(recipient.text, lengthBytes: 2)
        bytes.append((isPrefix ? 1 : 0) | (untilHandled ? 2 : 0) | (isPaused ? 4 : 0))
        bytes.append(whenFull?.rawValue ?? 0)
        bytes.append(limits)
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        name = ExactText(try reader.text(lengthBytes: 2))
        recipient = ExactText(try reader.text(lengthBytes: 2))
        let flags = try reader.number(bytes: 1)
        let action = try reader.number(bytes: 1)
        isPrefix = flags & 1 != 0
        untilHandled = flags & 2 != 0
        isPaused = flags & 4 != 0
        whenFull = WhenFull(rawValue: UInt8(action))
        guard flags < 8, action == 0 || whenFull != nil else {
            throw ByteCodingError("a retention rule requires a newer release")
        }
        limits = try reader.policy()
    }
}
