package import TandemBroker

/// A request for one page of messages.
package struct MessageQuery: Hashable, Sendable {
    /// The order of ids.
    package enum Order: String, CaseIterable, Sendable {
        case ascending = "asc"
        /// The newest first.
        case descending = "desc"
    }

    /// What a read does with the messages beyond a rule's limit that are still stored.
    package enum Excess: Sendable {
        case included, hidden
        /// They are hidden, and count as removed.
        case reportedAsGap
        /// A page has no other messages.
        case only
    }

    package var filter: MessageFilter
    /// Only messages whose content has this text, in any case. Such a page scans only for about 10 ms.
    package var contains: ExactText?
    /// A page with `contains` ends with the message at which its `scannedBytes` reach this number. It always advances.
    package var scanBytesMax: Int?
    /// Only messages with this group and priority.
    package var lane: LaneKey?
    /// Unless it is empty, only the messages that succeed one of these ids. See `Command.predecessors`.
    package var predecessors: Set<UInt64> = []
    /// Instead of a filter: the messages from and to this name, and all that have a predecessor, which may have had it.
    package var relatedTo: ExactText?
    /// Only messages with a greater id.
    package var after: UInt64
    /// Only messages with an id up to this one, the last index visible to the read.
    package var through: UInt64
    /// If set, the page shows one applied state: the latest when a reader thread begins it. `through` is then only a
    /// minimum, and this is the maximum.
    package var latestThrough: UInt64?
    package var order: Order
    /// The maximum number of messages in the page; at least 1.
    package var limit: Int
    /// The page ends once its contents have this many bytes.
    package var bytesMax: Int
    /// Whether to include expired and deleted messages that are still in the log.
    package var withExpired = false
    package var excess = Excess.included
    /// The time against which expiry is checked; nil uses the reader's clock.
    package var time: Timestamp?

    /// Whether the page is for a subscriber that is catching up, or for a search. Such reads may not use every reader
    /// thread.
    package var isForFollower = false
    /// Whether a client's list may have to scan far for a match. Such reads have a thread of their own, so that they
    /// neither delay other reads nor wait for subscribers.
    package var isScan = false
    /// Whether to end the page at the last retained message before a gap, so that the next page reports the gap.
    package var endsBeforeGap: Bool = false
    /// Whether the range ends at a cutover or at the client's bound, so that no later page reports this one's gap.
    package var endsEarly: Bool = false
    package var origin: StreamOrigin?
    /// The prefix to which the reader is confined. Other recipients cause no gap, and don't move the page's position.
    package var readerPrefix: ExactText?
    /// Whether the reader may read every message. See `maySkipByAttributes`.
    package var readsEverything: Bool = false
    /// Whether the page may have its messages in `encoded` instead of `messages`.
    package var allowsEncoded: Bool = false

    /// The default size limit of a page, which matters only for large messages.
    package static let usualBytesMax = 8 << 20

    package init(
        _ filter: MessageFilter = MessageFilter(),
        after: UInt64,
        through: UInt64,
        order: Order = .ascending,
        limit: Int,
        bytesMax: Int = Self.usualBytesMax
    ) {
        precondition(limit > 0, "invalid page limit \(limit)")
        self.filter = filter
        self.after = after
        self.through = through
        self.order = order
        self.limit = limit
        self.bytesMax = bytesMax
    }

    /// Whether the query has a condition other than attributes that the index can look up.
    package var usesIndex: Bool { hasNames || lane?.isPlain == false || !predecessors.isEmpty || relatedTo != nil }

    /// Whether the index of attributes may take a page further than it would get by reading each message.
    ///
    /// The end of such a page depends on the attributes of messages outside the filter's names, so it could reveal
    /// whether other users have a value. A filter without names already requires a right to all names.
    package var maySkipByAttributes: Bool { readsEverything || !hasNames }

    private var hasNames: Bool { filter.restrictsRecipients || filter.sender != nil || !filter.participants.isEmpty }
}

/// One page of messages, in the order that the query requested.
package struct QueryResult: Sendable {
    package var messages: [Message]
    /// The messages of a query with `allowsEncoded`. Either this or `messages` is empty.
    package var encoded: [EncodedMessage] = []
    /// False if no message has `dead`, so that nothing needs to be withheld from a reader.
    package var mayHaveDeadLetters = true
    /// Whether there may be more messages for the query.
    package var more: Bool
    /// The last id that was checked, in the order of the query. The next page continues from there.
    package var scannedThrough: UInt64
    /// Set if retention has deleted messages in the query's range: the id of the last deleted one.
    package var forgottenThrough: UInt64?
    /// The last id after the query's start that a limit may have removed, even if the page ends before it.
    package var lastLost: UInt64?
    /// Whether the page ends before the last removed message, so that a later page would report a gap.
    package var precedesGap: Bool = false
    /// Whether the search ended before the page was full, and before the end of the query's range.
    package var isCutShort: Bool = false
    /// The bytes that were searched for a query with `contains`. Messages outside its prefix don't count.
    package var scannedBytes: Int = 0

    package init(messages: [Message], more: Bool, scannedThrough: UInt64, forgottenThrough: UInt64? = nil) {
        self.messages = messages
        self.more = more
        self.scannedThrough = scannedThrough
        self.forgottenThrough = forgottenThrough
    }

    package var count: Int { messages.count + encoded.count }

    /// The id of the page's first message; nil if it is empty.
    package var firstID: UInt64? { encoded.first?.id ?? messages.first?.id }

    /// The approximate size of the messages, in memory or as JSON.
    package var approximateBytes: Int {
        encoded.indices.reduce(messages.approximateBytes) { $0 + 128 + encoded[$1].payload.count }
    }
}

/// Why messages could not be read.
package enum ReadFailure: Error, Sendable {
    /// Too many reads are already queued, or compaction keeps interrupting this one.
    case overloaded
    /// The messages are corrupt on disk, and are being repaired from other nodes' copies.
    case repairing
    /// The message index is being built and is still far behind the log.
    case indexing
    /// The node started from a snapshot, and has not received the older messages yet.
    case catchingUp
    /// The message has expired or was deleted.
    case expired(sender: String, recipient: String)
    /// The message is still stored, but beyond a limit of its retention rule.
    indirect case beyondLimit(Message)
    /// An external store can't be reached. The text says why.
    case unavailable(String)
    /// A storage error, with its description.
    case storage(String)
}
