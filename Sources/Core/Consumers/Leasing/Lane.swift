import DequeModule
import Messaging

/// The memory that cached messages use.
final class CacheUsage {
    /// The sum that this is a part of.
    private let total: CacheUsage?
    var bytes: Int = 0 { didSet { total?.bytes += bytes - oldValue } }

    init(partOf total: CacheUsage? = nil) { self.total = total }
}

/// The primary's cache of a consumer's next unread messages with one group and priority.
final class Lane: Flow {
    let key: LaneKey
    /// Every unread message of the lane up to `scanned`.
    private(set) var unread: Deque<Message> = []
    private(set) var scanned: UInt64
    /// The lane has no message between this id and the frontier of its `LaneSet`.
    var lastMatch: UInt64
    /// How many messages at the start of `unread` the current `LeasePlan` has taken or skipped.
    var planned: Int = 0
    /// Whether the lane's cursor in the state may be out of date.
    var isChanged: Bool = false
    /// Whether the latest read spent its budget on messages that don't match, so that the rest may take long.
    var isSearching = false
    /// Whether a retry was leased from the lane since its last unread message.
    var followsRetry = false
    /// With `collapse`: how far to look for the group's latest message. It is set when the lane is visited, so that
    /// new messages don't prolong the search.
    var collapsesThrough: UInt64 = 0
    private let usage: CacheUsage

    init(_ key: LaneKey, after: UInt64, lastMatch: UInt64, usage: CacheUsage) {
        self.key = key
        self.lastMatch = lastMatch
        self.usage = usage
        scanned = after
        super.init(priority: Int(key.priority))
    }

    var isBehind: Bool { scanned < lastMatch }
    var isFinished: Bool { unread.isEmpty && !isBehind }
    var isCollapsing: Bool { collapsesThrough > 0 && position < collapsesThrough }
    /// The lane has no unread message up to this id.
    var position: UInt64 { unread.first.map { $0.id - 1 } ?? scanned }
    var firstUnplanned: Message? { planned < unread.count ? unread[planned] : nil }

    /// Whether the lane has more to read, and less than half of its share of the cache.
    func runsLow(of share: Int) -> Bool { isBehind && 2 * unread.count < share }

    func append(_ messages: some Sequence<Message>, through id: UInt64) {
        for message in messages {
            unread.append(message)
            usage.bytes += message.approximateBytes
        }
        scanned = id
    }

    func removeFirst(_ count: Int = 1) {
        for _ in 0..<count { usage.bytes -= unread.removeFirst().approximateBytes }
    }

    func skip(through id: UInt64) {
        while let first = unread.first, first.id <= id { removeFirst() }
        scanned = max(scanned, id)
    }

    func evict(_ removal: Removal) {
        guard let first = unread.first, first.id <= removal.ids.upperBound else { return }
        for message in unread where removal.contains(message.id) { usage.bytes -= message.approximateBytes }
        unread.removeAll { removal.contains($0.id) }
    }

    func clearCache() {
        scanned = position
        removeFirst(unread.count)
        unread = []
    }
}
