package import Messaging

/// The time at which an open message or a schedule is next due.
struct Deadline: Comparable {
    var time: UInt64
    var id: UInt64
    var consumer: ExactText

    init(_ time: Timestamp, _ id: UInt64, _ consumer: ExactText = "") {
        self.time = time.millisecondsSinceEpoch
        self.id = id
        self.consumer = consumer
    }

    static func < (left: Self, right: Self) -> Bool {
        if left.time != right.time { return left.time < right.time }
        return left.id != right.id ? left.id < right.id : left.consumer < right.consumer
    }
}

/// The primary's index of open messages by what happens to them next. It is derived from the state.
struct OpenIndex {
    /// The ends of leases and of retry delays.
    var deadlines = SortedMap<Deadline, Void>()
    /// The expiry times of waiting and dead messages. Unlike `deadlines`, they are compared with the trusted time.
    var expiries = SortedMap<Deadline, Void>()
    /// Waiting messages whose delay is over, as `readyKey`s.
    private var ready: [ExactText: IDSet] = [:]
    /// The ready messages that were set aside because their group is blocked, by consumer and group.
    private var blocked: [ExactText: [ExactText: SortedMap<UInt64, UInt8>]] = [:]
    private(set) var dead: [ExactText: IDSet] = [:]

    /// Ids have fewer bits than this, so that a priority fits above them.
    private static let idBits: UInt64 = 60

    private static func readyKey(_ id: UInt64, _ priority: UInt8) -> UInt64 { UInt64(priority) << idBits | id }

    /// The ready messages of one priority, in id order.
    func ready(_ priority: UInt8, of name: ExactText) -> some Sequence<UInt64> {
        let first: UInt64 = Self.readyKey(0, priority)
        return (ready[name] ?? IDSet()).ids(after: first).lazy.map { $0 - first }.prefix { $0 >> Self.idBits == 0 }
    }

    mutating func insert(_ messages: [OpenMessage], of name: ExactText, now: Timestamp) {
        var (readyIDs, deadIDs) = takeSets(of: name)
        for message in messages {
            switch message.state {
            case .waiting where message.until <= now: readyIDs.insert(Self.readyKey(message.id, message.lane.priority))
            case .waiting, .leased: deadlines.set(Deadline(message.until, message.id, name), ())
            case .dead: deadIDs.insert(message.id)
            }
            // Don't track the expiry of a leased message, because its worker may still acknowledge it.
            guard message.state != .leased, let time = message.expires else { continue }
            expiries.set(Deadline(time, message.id, name), ())
        }
        store(readyIDs, deadIDs, of: name)
    }

    /// Each removed message makes the first blocked one of its group ready again.
    mutating func remove(_ messages: [OpenMessage], of name: ExactText) {
        var (readyIDs, deadIDs) = takeSets(of: name)
        for message in messages {
            deadlines.remove(Deadline(message.until, message.id, name))
            if !blocked.isEmpty, let next = unblockOne(after: message, of: name) { readyIDs.insert(next) }
            guard message.state != .leased else { continue }
            if let time = message.expires { expiries.remove(Deadline(time, message.id, name)) }
            deadIDs.remove(message.id)
            readyIDs.remove(Self.readyKey(message.id, message.lane.priority))
        }
        store(readyIDs, deadIDs, of: name)
    }

    mutating func block(_ messages: [OpenMessage], of name: ExactText) {
        for message in messages {
            let lane: LaneKey = message.lane
            ready[name]?.remove(Self.readyKey(message.id, lane.priority))
            blocked[name, default: [:]][lane.group, default: SortedMap()].set(message.id, lane.priority)
        }
    }

    mutating func unblockAll(of name: ExactText) {
        for (id, priority) in (blocked.removeValue(forKey: name) ?? [:]).values.joined() {
            ready[name, default: IDSet()].insert(Self.readyKey(id, priority))
        }
    }

    private mutating func unblockOne(after message: OpenMessage, of name: ExactText) -> UInt64? {
        guard var group = blocked[name]?.removeValue(forKey: message.lane.group) else { return nil }
        group.remove(message.id)
        let next = group.first
        if let next { group.remove(next.key) }
        if !group.isEmpty { blocked[name]?[message.lane.group] = group }
        if blocked[name]?.isEmpty == true { blocked[name] = nil }
        return next.map { Self.readyKey($0.key, $0.value) }
    }

    private mutating func takeSets(of name: ExactText) -> (IDSet, IDSet) {
        (ready.removeValue(forKey: name) ?? IDSet(), dead.removeValue(forKey: name) ?? IDSet())
    }

    private mutating func store(_ readyIDs: IDSet, _ deadIDs: IDSet, of name: ExactText) {
        if !readyIDs.isEmpty { ready[name] = readyIDs }
        if !deadIDs.isEmpty { dead[name] = deadIDs }
    }
}

extension SortedMap where Key == Deadline {
    /// How long until the first deadline; nil if there is none, or if the time is unknown.
    func timeUntilFirst(from now: Timestamp?) -> Duration? {
        guard let now, let next = first?.key.time else { return nil }
        return .milliseconds(next - Swift.min(next, now.millisecondsSinceEpoch))
    }

    mutating func popFirst(through now: Timestamp?) -> Deadline? {
        guard timeUntilFirst(from: now) == .zero, let deadline = first?.key else { return nil }
        remove(deadline)
        return deadline
    }
}

extension Timestamp {
    func adding(_ duration: Duration) -> Timestamp {
        min(Timestamp(millisecondsSinceEpoch: millisecondsSinceEpoch + duration.wholeMilliseconds), .latest)
    }

    /// Zero if `earlier` is later.
    package func duration(since earlier: Timestamp) -> Duration {
        .milliseconds(millisecondsSinceEpoch - min(self, earlier).millisecondsSinceEpoch)
    }
}
