import HTTPTypes
public import Messaging

/// A participant's conversation with a partner, or in a room.
public struct ConversationSummary: Hashable, Sendable, Decodable {
    /// The partner or the room.
    public let name: String
    /// The latest message that matches the filter.
    public let latest: Message
    /// The id in the participant's latest read marker, or 0 if there is none.
    public let seen: UInt64
    /// The number of matching messages from others after `seen`, up to 99.
    public let unread: Int
    /// Whether there may be more unread messages than `unread`.
    public let unreadIsLowerBound: Bool

    /// Creates a conversation, for tests and previews.
    public init(name: String, latest: Message, seen: UInt64 = 0, unread: Int = 0, unreadIsLowerBound: Bool = false) {
        self.name = name
        self.latest = latest
        self.seen = seen
        self.unread = unread
        self.unreadIsLowerBound = unreadIsLowerBound
    }
}

/// A page of conversations with the cursor for the next page.
public struct ConversationPage: Hashable, Sendable {
    /// The conversation with the latest message comes first.
    public let conversations: [ConversationSummary]
    /// The page reflects exactly the messages up to this id. Subscribe after it to get all later ones.
    public let position: UInt64
    /// The cursor to pass as `before` for the next page, or nil if this is the last one.
    public let next: UInt64?

    /// Creates a page, for tests and previews.
    public init(conversations: [ConversationSummary], position: UInt64, next: UInt64? = nil) {
        self.conversations = conversations
        self.position = position
        self.next = next
    }
}

extension TandemClient {
    /// Returns a page of a participant's conversations, each with its latest message and its unread count.
    ///
    /// ```swift
    /// let filter = ReadFilter(participant: "user:alice", recipients: ["room:general"], match: ["kind": ["text"]])
    /// let page = try await client.conversations(matching: filter, partnerPrefix: "user:", markerPrefix: "seen:alice:")
    /// for conversation in page.conversations { print(conversation.name, conversation.unread) }
    /// ```
    ///
    /// - Parameters:
    ///   - filter: One participant, its rooms as `recipients`, and the attributes of the messages that count.
    ///   - partnerPrefix: Only the names that start with it are partners of direct conversations.
    ///   - markerPrefix: A conversation's read markers go to this prefix, followed by its name without `partnerPrefix`.
    ///   - before: The `next` of the previous page.
    ///   - limit: The maximum page size, up to 100. The default is 30.
    public func conversations(
        matching filter: ReadFilter,
        partnerPrefix: String? = nil,
        markerPrefix: String? = nil,
        before: UInt64? = nil,
        limit: Int? = nil
    ) async throws(TandemError) -> ConversationPage {
        try filter.validate()
        var call = Call(.get, "/conversations", isWrite: false)
        call.query(filter)
        call.query("partnerPrefix", partnerPrefix)
        call.query("markerPrefix", markerPrefix)
        call.query("before", before)
        call.query("limit", limit)
        let list: ConversationList = try await result(of: call)
        guard let next = cursor(named: "before", in: list.next) else { throw TandemError(unexpectedResponseTo: call) }
        return ConversationPage(
            conversations: list.conversations,
            position: list.position,
            next: list.more ? next : nil
        )
    }
}

/// The response to `GET /conversations`.
private struct ConversationList: Decodable {
    var conversations: [ConversationSummary]
    var position: UInt64
    var next: String
    var more: Bool
}
