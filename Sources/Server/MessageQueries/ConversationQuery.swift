package import TandemBroker

/// A request for one page of a participant's conversations, the one with the latest message first.
package struct ConversationQuery: Sendable {
    /// One participant, its rooms as the recipients, and the attributes of the messages that count.
    package let filter: MessageFilter
    /// Only the names with this prefix are partners of direct conversations.
    package var partnerPrefix: ExactText = ""
    /// The start of the recipients of the participant's read markers; nil if it has none.
    package var markerPrefix: ExactText?
    /// Only the conversations whose latest message has a smaller id.
    package var before: UInt64 = .max
    /// The last index visible to the read.
    package var through: UInt64 = 0
    /// Whether `through` is only a minimum. See `MessageQuery.latestThrough`.
    package var showsLatestState: Bool = false
    package let limit: Int

    package var participant: ExactText { filter.participants[0] }

    package init(_ filter: MessageFilter, limit: Int) {
        precondition(filter.participants.count == 1 && filter.recipientPrefix == nil, "rooms are named")
        precondition(limit > 0, "invalid page limit \(limit)")
        self.filter = filter
        self.limit = limit
    }
}

package struct ConversationResult: Sendable {
    package struct Conversation: Sendable {
        /// The partner or the room.
        package let name: ExactText
        package let latest: Message
        /// The id in the participant's latest read marker; 0 if there is none.
        package let seen: UInt64
        package var unread: Int = 0
        package var unreadIsLowerBound: Bool = false

        package static let unreadMax: Int = 99

        package init(name: ExactText, latest: Message, seen: UInt64) {
            self.name = name
            self.latest = latest
            self.seen = seen
        }
    }

    package var conversations: [Conversation] = []
    /// The `before` of the next page; nil if this is the last.
    package var nextBefore: UInt64?
    /// The last index that the page reflects.
    package let position: UInt64

    package init(position: UInt64) { self.position = position }

    /// The approximate size, in memory or as JSON.
    package var approximateBytes: Int { conversations.map(\.latest).approximateBytes }
}

/// Lists conversations. No call blocks, and completions run on any thread.
package protocol ConversationSource: Sendable {
    /// The result is nil if the participant has too many partners or messages.
    func conversations(
        _ query: ConversationQuery,
        completion: @escaping @Sendable (Result<ConversationResult?, ReadFailure>) -> Void
    )
}
