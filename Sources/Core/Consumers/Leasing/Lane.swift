import DequeModule
import Messaging

/// The primary's cache of a consumer's next unread messages with one group and priority.
final class Lane: Flow {
    let key: LaneKey
    /// Every unread message of the lane up to `scanned`.
    private(set) var unread: Deque<Message> = []
    private(set) var scanned: UInt64
    /// The lane has no message between this id and the frontier of its `LaneSet`.
    var lastMatch: UInt64 = 0
    /// How many messages at the start of `unread` the current `LeasePlan` has taken or skipped.
    var planned: Int = 0
    /// Whether the latest read spent its budget on messages that don't match, so that the rest may take long.
    var isSearching = false
    /// Whether a retry was leased from the lane since its last unread message.
    var followsRetry = false
    /// With `collapse`: how far to look for the group's latest message. It is set when the lane is visited, so that
    /// new messages don't prolong the search.
    var collapsesThrough: UInt64 = 0
    private unowned let cache: MessageCache

    init(_ key: LaneKey, after: UInt64, cache: MessageCache) {
        self.key = key
        self.cache = cache
        scanned = after
        super.init(priority: Int(key.priority))
    }

    var isBehind: Bool { scanned < lastMatch }
    var isFinished: Bool { unread.isEmpty && !isBehind }
    var isCollapsing: Bool { collapsesThrough > 0 && position < collapsesThrough }
    /// The lane has no unread message up to this id.
    var position: UInt64 { unread.first.map { $0.id - 1 } ?? scanned }
    var firstUnplanned: Message? { planned < unread.count ? unread[planned] : nil }

    func append(_ messages: some Collection<Message>, through id: UInt64) {
        unread += messages
        cache.bytes += messages.reduce(0) { $0 + $1.approximateBytes }
        scanned = id
        if !unread.isEmpty { cache.lanes[ObjectIdentifier(self)] = self }
    }

    func removeFirst(_ count: Int = 1) {
        for _ in 0..<count { cache.bytes -= unread.removeFirst().approximateBytes }
        if unread.isEmpty { cache.lanes[ObjectIdentifier(self)] = nil }
    }

    func skip(through id: UInt64) {
        while let first = unread.first, first.id <= id { removeFirst() }
        scanned = max(scanned, id)
    }

    func evict(_ removal: Removal) {
        guard position < removal.ids.upperBound else { return }
        let survivors = unread.filter { !removal.contains($0.id) }
        removeFirst(unread.count)
        append(survivors, through: scanned)
    }

    func clearCache() {
        scanned = position
        removeFirst(unread.count)
        unread = []
    }
}
