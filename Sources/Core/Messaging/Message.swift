/// A message as the cluster stores it.
public struct Message: Hashable, Codable, Identifiable, Sendable {
    /// The message's index in the replicated log. Ids increase in message order. Gaps are normal, and large after
    /// a restore or a forced promotion, which skip the ids of lost messages.
    public let id: UInt64
    /// The sender's name: 1 to 256 bytes, no control characters.
    public let sender: String
    /// The recipient's name: 1 to 256 bytes, no control characters.
    public let recipient: String
    /// Any text up to the server's limit. If the sender used a JSON value, this is its compact text.
    public let content: String
    /// When the primary accepted the message. Timestamps never decrease along the log.
    public let timestamp: Timestamp
    /// The hybrid logical clock reading from which `timestamp` is derived. It strictly increases along the log.
    public let hlc: HybridTimestamp
    /// When the message expires and is no longer delivered; nil if it never does.
    public let expires: Timestamp?
    package private(set) var extras = MessageExtras()

    package static let jsonType = "application/json"

    /// `application/json` if the content is a JSON value, and nil if it is text.
    public var contentType: String? { isJSON ? Message.jsonType : nil }
    /// The sender's metadata, such as a trace id.
    public var attributes: [String: String] { extras.fields.attributes }
    /// The key, such as a customer, within which an ordered consumer keeps the order; nil if the sender set none.
    public var group: String? { extras.fields.group }
    /// From 0 to 9; consumers deliver higher priorities first. Nil if the sender set none, which counts as 4.
    public var priority: Int? { extras.fields.priority }
    /// The id that the sender got, if the message was scheduled or has returned from `deadTo`. Otherwise nil.
    public var scheduled: UInt64? { extras.fields.scheduled }
    /// The name and the planned time, if a recurring message stored this one.
    public var recurring: Occurrence? { extras.fields.recurring }
    /// Where the message came from, if a consumer moved it to its `deadTo` recipient.
    public var dead: DeadLetter? { extras.fields.dead }

    package var isJSON: Bool { extras.fields.isJSON }
    package var lane: LaneKey { extras.lane }
    /// The size of the content and the attributes.
    package var contentBytes: Int { content.utf8.count + extras.attributeBytes }
    /// The approximate size of the message, in memory or as JSON.
    package var approximateBytes: Int { 128 + sender.utf8.count + recipient.utf8.count + contentBytes }

    /// Creates a message that never expires.
    public init(id: UInt64, sender: String, recipient: String, content: String, hlc: HybridTimestamp) {
        self.init(id: id, sender: sender, recipient: recipient, content: content, hlc: hlc, expires: nil)
    }

    /// Creates a message that may expire.
    public init(
        id: UInt64,
        sender: String,
        recipient: String,
        content: String,
        hlc: HybridTimestamp,
        expires: Timestamp?
    ) {
        self.id = id
        self.sender = sender
        self.recipient = recipient
        self.content = content
        self.timestamp = hlc.timestamp
        self.hlc = hlc
        self.expires = expires
    }

    /// The message that was stored for a draft.
    package init(_ draft: Draft, id: UInt64, hlc: HybridTimestamp) {
        self.init(
            id: id,
            sender: draft.sender,
            recipient: draft.recipient,
            content: draft.content,
            hlc: hlc,
            expires: draft.expires?.moment(since: hlc.timestamp)
        )
        guard !draft.extras.isEmpty else { return }
        extras = draft.extras
        if extras.deliver != nil { extras.fields.deliver = nil }
    }

    package func hasExpired(at time: Timestamp) -> Bool { expires.map { $0 <= time } ?? false }

    /// Describes how this message differs from `draft`, such as "another sender"; nil if they match.
    package func difference(from draft: Draft) -> String? {
        let other = Message(draft, id: id, hlc: hlc)
        if self == other { return nil }
        if ExactText(sender) != ExactText(other.sender) { return "another sender" }
        if ExactText(recipient) != ExactText(other.recipient) { return "another recipient" }
        if ExactText(content) != ExactText(other.content) { return "different content" }
        if isJSON != other.isJSON { return "another content type" }
        if lane.group != other.lane.group { return "another group" }
        if priority != other.priority { return "another priority" }
        return attributes == other.attributes ? "another expiry" : "other attributes"
    }

    /// Whether all fields are equal. Strings are compared byte by byte.
    public static func == (left: Message, right: Message) -> Bool {
        left.id == right.id && left.hlc == right.hlc && left.timestamp == right.timestamp
            && left.expires == right.expires && ExactText(left.sender) == ExactText(right.sender)
            && ExactText(left.recipient) == ExactText(right.recipient)
            && ExactText(left.content) == ExactText(right.content) && left.extras == right.extras
    }

    /// Hashes the id and the clock reading, which together are almost always unique, even across clusters.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(id)
        hasher.combine(hlc)
    }
}

extension Message {
    private enum CodingKeys: CodingKey {
        case id, sender, recipient, content, timestamp, hlc, expires, contentType, attributes, scheduled, dead
        case group, priority, recurring
    }

    /// Decodes a message whose `content` is a string.
    public init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        id = try values.decode(UInt64.self, forKey: .id)
        sender = try values.decode(String.self, forKey: .sender)
        recipient = try values.decode(String.self, forKey: .recipient)
        content = try values.decode(String.self, forKey: .content)
        timestamp = try values.decode(Timestamp.self, forKey: .timestamp)
        hlc = try values.decode(HybridTimestamp.self, forKey: .hlc)
        expires = try values.decodeIfPresent(Timestamp.self, forKey: .expires)
        extras.fields = MessageExtras.Fields(
            isJSON: try values.decodeIfPresent(String.self, forKey: .contentType) == Message.jsonType,
            attributes: try values.decodeIfPresent([String: String].self, forKey: .attributes) ?? [:],
            group: try values.decodeIfPresent(String.self, forKey: .group),
            priority: try values.decodeIfPresent(Int.self, forKey: .priority),
            scheduled: try values.decodeIfPresent(UInt64.self, forKey: .scheduled),
            dead: try values.decodeIfPresent(DeadLetter.self, forKey: .dead),
            recurring: try values.decodeIfPresent(Occurrence.self, forKey: .recurring)
        )
    }

    /// Encodes the message as the HTTP API does, without the unused fields.
    public func encode(to encoder: any Encoder) throws {
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encode(id, forKey: .id)
        try values.encode(sender, forKey: .sender)
        try values.encode(recipient, forKey: .recipient)
        try values.encode(content, forKey: .content)
        try values.encode(timestamp, forKey: .timestamp)
        try values.encode(hlc, forKey: .hlc)
        try values.encodeIfPresent(expires, forKey: .expires)
        try values.encodeIfPresent(contentType, forKey: .contentType)
        try values.encodeIfPresent(group, forKey: .group)
        try values.encodeIfPresent(priority, forKey: .priority)
        try values.encodeIfPresent(scheduled, forKey: .scheduled)
        try values.encodeIfPresent(recurring, forKey: .recurring)
        try values.encodeIfPresent(dead, forKey: .dead)
        if !attributes.isEmpty { try values.encode(attributes, forKey: .attributes) }
    }
}
