import TandemCoding

/// A message as a client sends it, before the cluster assigns its id and timestamp.
@dynamicMemberLookup
package struct Draft: Hashable, Sendable {
    package var sender: String
    package var recipient: String
    package var content: String
    package var expires: Expiry?
    package var extras = MessageExtras()

    package init(sender: String, recipient: String, content: String, expires: Expiry? = nil) {
        self.sender = sender
        self.recipient = recipient
        self.content = content
        self.expires = expires
    }

    /// A draft with all the fields that the message's sender set.
    package init(copying message: Message) {
        self.init(sender: message.sender, recipient: message.recipient, content: message.content)
        expires = message.expires.map(Expiry.at)
        extras = message.extras
        extras.fields.scheduled = nil
        extras.fields.dead = nil
        extras.fields.earlierOrigins = []
    }

    /// The fields that most drafts lack, such as `attributes`.
    package subscript<Value>(dynamicMember field: WritableKeyPath<MessageExtras.Fields, Value>) -> Value {
        get { extras.fields[keyPath: field] }
        set { extras.fields[keyPath: field] = newValue }
    }

    package var hasGroupOrPriority: Bool { extras.fields.group != nil || extras.fields.priority != nil }

    /// The size of the content and the attributes.
    package var contentBytes: Int { content.utf8.count + extras.attributeBytes }

    package static func == (left: Draft, right: Draft) -> Bool {
        ExactText(left.sender) == ExactText(right.sender) && ExactText(left.recipient) == ExactText(right.recipient)
            && ExactText(left.content) == ExactText(right.content) && left.expires == right.expires
            && left.extras == right.extras
    }

    package func hash(into hasher: inout Hasher) {
        for part in [sender, recipient, content] { hasher.combine(ExactText(part)) }
    }

    /// The maximum size of `sender` and of `recipient`, in UTF-8 bytes.
    package static let partyBytesMax = 256
    package static let deliveryDelayMax = Duration.seconds(365 * 86400)

    /// The first rule that this draft breaks; nil if it breaks none.
    ///
    /// - Parameter contentBytesMax: the maximum size of `content`, in UTF-8 bytes.
    package func violation(contentBytesMax: Int) -> Violation? {
        withBytes { $0.violation(contentBytesMax: contentBytesMax) }
    }

    /// Why `name` can't be a sender or recipient; nil if it can.
    package static func partyViolation(_ name: String) -> String? { name.withBytes(DraftBytes.partyViolation) }

    package func withBytes<Result>(_ body: (DraftBytes) -> Result) -> Result {
        sender.withBytes { sender in
            recipient.withBytes { recipient in
                content.withBytes {
                    body(
                        DraftBytes(sender: sender, recipient: recipient, content: $0, expires: expires, extras: extras)
                    )
                }
            }
        }
    }

    package struct Violation: Hashable, Sendable {
        package var field: String
        /// The rule as the end of a sentence that begins with the field's name: "is empty".
        package var rule: String

        package init(field: String, rule: String) {
            self.field = field
            self.rule = rule
        }
    }
}
