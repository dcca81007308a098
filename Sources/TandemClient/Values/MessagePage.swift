public import Messaging

/// Some messages, and where the next page begins.
public struct MessagePage: Hashable, Sendable {
    /// The messages, in the order asked for.
    public let messages: [Message]
    /// The `after` of the next page; if the newest come first, its `before`.
    public let next: UInt64
    /// Whether the next page has messages already.
    public let hasMore: Bool
    /// What the read was, as the node says it: `linearizable`, or `stale; applied=1042; age=12`.
    public let consistency: String?

    /// The id just before the first message of an ascending page, or `next` if the page is empty.
    package var start: UInt64 { messages.first.map { max($0.id, 1) - 1 } ?? next }

    /// Makes a page, for tests and for stand-ins of a client.
    public init(messages: [Message], next: UInt64, hasMore: Bool, consistency: String? = nil) {
        self.messages = messages
        self.next = next
        self.hasMore = hasMore
        self.consistency = consistency
    }
}

/// The order in which messages are read.
public enum MessageOrder: String, Hashable, Sendable {
    /// By ascending id: the oldest first.
    case ascending = "asc"
    /// The newest first.
    case descending = "desc"
}

/// What a read may miss.
public enum ReadConsistency: String, Hashable, Sendable {
    /// Nothing: the read includes every message acknowledged before it began. Needs a primary.
    case linearizable
    /// The newest messages: a node answers at once with what it has, even without a primary.
    case stale
}
