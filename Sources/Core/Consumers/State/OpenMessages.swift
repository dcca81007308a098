import TandemBroker
import TandemCollections

/// The leased and waiting messages of one group, which decide whether its next message may be leased.
struct GroupActivity: Sendable {
    var leased: Int = 0
    /// Empty for the messages without a group, so that plain jobs don't pay for it.
    var leasedIDs = IDSet()
    var waiting = IDSet()

    var isEmpty: Bool { leased == 0 && waiting.isEmpty }

    fileprivate mutating func count(_ message: OpenMessage, _ sign: Int) {
        if message.state == .waiting {
            if sign > 0 { waiting.insert(message.id) } else { waiting.remove(message.id) }
            return
        }
        leased += sign
        guard !message.lane.group.text.isEmpty else { return }
        if sign > 0 { leasedIDs.insert(message.id) } else { leasedIDs.remove(message.id) }
    }
}

/// The open messages of one consumer, with their counts and encoded size. Each is either detailed or packed.
struct OpenMessages: Sendable {
    private(set) var detailed = SortedMap<UInt64, OpenMessage>()
    private(set) var detailedBytes = 0
    private var detailedCounts = OpenCounts()
    var packed = PackedMessages()
    /// Whether `OpenLocator` lists the detailed messages.
    var isListed = false
    /// Both are derived from the detailed messages. An idle group has no entry.
    private var ungrouped = GroupActivity()
    private(set) var groups = SortedMap<ExactText, GroupActivity>()
    /// Whether `groups` is maintained. That adds to the cost of each job, so only some settings turn it on.
    private var tracksGroups = false

    var isEmpty: Bool { detailed.isEmpty && packed.isEmpty }
    var firstID: UInt64? { lesser(detailed.first?.key, packed.firstID) }

    var counts: OpenCounts {
        var counts = detailedCounts
        counts.dead += packed.dead.count
        counts.waiting += packed.redriven.count
        return counts
    }

    subscript(id: UInt64) -> OpenMessage? { detailed[id] ?? (packed.isEmpty ? nil : packed[id]) }

    /// Visits every detailed message if it turns the tracking on.
    mutating func trackGroups(_ isTracking: Bool) {
        guard isTracking != tracksGroups else { return }
        tracksGroups = isTracking
        groups = SortedMap()
        guard isTracking else { return }
        for (_, message) in detailed where message.state != .dead && !message.lane.group.text.isEmpty {
            countInGroup(message, 1)
        }
    }

    /// A named group appears idle unless groups are tracked.
    func activity(of group: ExactText) -> GroupActivity {
        group.text.isEmpty ? ungrouped : groups[group] ?? GroupActivity()
    }

    /// The first ids in ascending order, optionally only those in one state.
    func ids(_ state: OpenMessage.State? = nil, after: UInt64 = 0, limit: Int) -> [UInt64] {
        let matches = detailed.elements(after: after).lazy.filter { state == nil || $0.value.state == state }
        let ids = matches.prefix(limit).map { $0.key } + packed.ids(state, after: after, limit: limit)
        return Array(ids.sorted().prefix(limit))
    }

    func detailedIDs(through last: UInt64 = .max) -> [UInt64] { detailed.prefix { $0.key <= last }.map { $0.key } }

    /// The ids are not sorted.
    func ids(in range: ClosedRange<UInt64>) -> [UInt64] {
        let after = range.lowerBound - 1
        let ids = detailed.elements(after: after).prefix { $0.key <= range.upperBound }.map { $0.key }
        return packed.isEmpty ? ids : ids + packed.ids(nil, after: after, through: range.upperBound, limit: .max)
    }

    mutating func set(_ message: OpenMessage) {
        if let previous = detailed.set(message.id, message) {
            count(previous, -1)
        } else if !packed.isEmpty {
            packed.remove(message.id)
        }
        count(message, 1)
    }

    mutating func pack(_ id: UInt64) {
        guard let message = detailed[id] else { return }
        remove(id)
        packed.insert(message)
    }

    mutating func remove(_ id: UInt64) {
        if let previous = detailed.remove(id) { count(previous, -1) } else { packed.remove(id) }
    }

    mutating func remove(through last: UInt64) {
        while let first = detailed.first?.key, first <= last { remove(first) }
        packed.remove(through: last)
    }

    private mutating func count(_ message: OpenMessage, _ sign: Int) {
        detailedBytes += sign * message.encodedSize
        switch message.state {
        case .leased: detailedCounts.leased += sign
        case .waiting: detailedCounts.waiting += sign
        case .dead:
            detailedCounts.dead += sign
            return
        }
        guard !message.lane.group.text.isEmpty else { return ungrouped.count(message, sign) }
        if tracksGroups { countInGroup(message, sign) }
    }

    private mutating func countInGroup(_ message: OpenMessage, _ sign: Int) {
        groups.update(message.lane.group, default: GroupActivity()) { activity in
            activity.count(message, sign)
            return !activity.isEmpty
        }
    }
}
