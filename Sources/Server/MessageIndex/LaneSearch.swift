package import TandemBroker
import TandemCoding
package import TandemStorage

/// The lanes, other than the plain one, that occur in a range of ids. A million messages of one group take one item.
struct LaneSummary: Sendable {
    /// The messages of one recipient in one lane.
    struct Item: Sendable {
        let recipient: ExactText
        let lane: LaneKey
        let first: UInt64
        var last: UInt64
    }

    static let itemsMax: Int = 1024

    /// In the order of their first ids.
    var items: [Item] = []
    /// The greatest id in the items.
    var last: UInt64 = 0
}

extension LaneSummary {
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for item in items {
            bytes.append(item.recipient.text, lengthBytes: 2)
            bytes.append(item.lane.group.text, lengthBytes: 2)
            bytes.append(item.lane.priority)
            bytes.append(littleEndian: item.first, bytes: 8)
            bytes.append(littleEndian: item.last, bytes: 8)
        }
        return bytes
    }

    init(bytes: [UInt8]) throws {
        self.init()
        var reader = ByteReader(bytes[...])
        while !reader.isAtEnd {
            let recipient = ExactText(try reader.text(lengthBytes: 2))
            let group = ExactText(try reader.text(lengthBytes: 2))
            let lane = LaneKey(group: group, priority: UInt8(try reader.number(bytes: 1)))
            let first = try reader.number(bytes: 8)
            let item = Item(recipient: recipient, lane: lane, first: first, last: try reader.number(bytes: 8))
            items.append(item)
            last = max(last, item.last)
        }
    }
}

/// Collects the lanes, other than the plain one, that may have messages for a filter. It advances in id order.
package struct LaneSearch {
    /// Each lane with a lower bound for the id of its first message.
    package private(set) var found: [(lane: LaneKey, first: UInt64)] = []
    /// `found` is complete up to this id.
    package private(set) var checked: UInt64
    private let filter: MessageFilter
    private let limit: Int
    private var known: Set<LaneKey> = []
    private(set) var itemsRead: Int = 0
    /// The value of `itemsRead` at which to look for the next matching message again.
    private var pause = Int.max

    private static let itemsReadMax: Int = 100_000

    package init(_ filter: MessageFilter, after: UInt64, limit: Int) {
        self.filter = filter
        self.limit = limit
        checked = after
    }

    /// Whether the search should end. A summary is added as a whole, so `found` can exceed the limit.
    package var isFull: Bool { found.count >= limit || itemsRead >= Self.itemsReadMax }

    var isPaused: Bool { isFull || itemsRead >= pause }

    /// Continues the search in the index. It reads summaries only near matching messages, so the lanes of other
    /// recipients and senders cost nothing elsewhere.
    ///
    /// - Parameter messages: a query with a name that finds all messages of the filter. It sets the end of the search.
    package mutating func run(in store: MessageIndexStore, near messages: IndexQuery) throws(StorageError) {
        defer { pause = .max }
        var query = messages
        query.limit = 1
        while checked < query.through, !isFull {
            query.after = checked
            let next = try store.search(query)
            skip(to: next.ids.first.map { $0 - 1 } ?? next.stoppedAt ?? query.through)
            pause = itemsRead + LaneSummary.itemsMax
            try store.findLanes(&self, through: query.through)
        }
    }

    /// Records that no further message up to `id` matters.
    package mutating func skip(to id: UInt64) { checked = max(checked, id) }

    package mutating func add(_ envelope: Envelope, id: UInt64) {
        if !envelope.lane.isPlain, filter.matches(envelope) { add(envelope.lane, first: id) }
        skip(to: id)
    }

    /// Adds the next summary, as far as it is within `end`. Returns whether the one after it is needed.
    mutating func add(_ summary: LaneSummary, through end: UInt64) -> Bool {
        guard summary.last > checked else { return true }
        for item in summary.items where item.last > checked && item.first <= end {
            if filter.includes(recipient: item.recipient.text) { add(item.lane, first: max(item.first, checked + 1)) }
        }
        itemsRead += summary.items.count
        skip(to: min(summary.last, end))
        return checked < end && !isPaused
    }

    private mutating func add(_ lane: LaneKey, first: UInt64) {
        if known.insert(lane).inserted { found.append((lane, first)) }
    }
}
