package import Messaging

/// The time at which an open message or a schedule is next due.
struct Deadline: Comparable {
    let time: UInt64
    let id: UInt64
    let consumer: ExactText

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
    /// Waiting messages whose delay is over.
    private var ready: [ExactText: ReadySet] = [:]
    /// The ready messages that were set aside because their group is blocked, by consumer and group, in the order in
    /// which they return.
    private var blocked: [ExactText: [ExactText: SortedMap<ReadyKey, ReadyKey>]] = [:]
    private(set) var dead: [ExactText: IDSet] = [:]

    private typealias ReadySet = SortedMap<ReadyKey, Void>

    private struct ReadyKey: Comparable {
        var priority: UInt8 = 0
        var due: UInt64 = 0
        var id: UInt64 = 0

        static func < (left: Self, right: Self) -> Bool {
            (left.priority, left.due, left.id) < (right.priority, right.due, right.id)
        }
    }

    private static func readyKey(_ message: OpenMessage) -> ReadyKey {
        ReadyKey(priority: message.lane.priority, due: message.until.millisecondsSinceEpoch, id: message.id)
    }

    /// A message's place among the blocked ones of its group.
    private static func blockedKey(_ message: OpenMessage, isOrdered: Bool) -> ReadyKey {
        ReadyKey(due: isOrdered ? 0 : message.until.millisecondsSinceEpoch, id: message.id)
    }

    /// The ready messages of one priority, in the order in which they became due. One that keeps failing therefore
    /// can't starve the others.
    func ready(_ priority: UInt8, of name: ExactText) -> some Sequence<UInt64> {
        let keys = (ready[name] ?? ReadySet()).elements(after: ReadyKey(priority: priority))
        return keys.lazy.prefix(while: { $0.key.priority == priority }).map { $0.key.id }
    }

    mutating func insert(_ messages: [OpenMessage], of name: ExactText, now: Timestamp) {
        for message in messages {
            switch message.state {
            case .waiting where message.until <= now: ready[name, default: ReadySet()].set(Self.readyKey(message), ())
            case .waiting, .leased: deadlines.set(Deadline(message.until, message.id, name), ())
            case .dead: dead[name, default: IDSet()].insert(message.id)
            }
            // Don't track the expiry of a leased message, because its worker may still acknowledge it.
            guard message.state != .leased, let time = message.expires else { continue }
            expiries.set(Deadline(time, message.id, name), ())
        }
    }

    /// Each removed message makes the first blocked one of its group ready again.
    mutating func remove(_ messages: [OpenMessage], of name: ExactText) {
        for message in messages {
            deadlines.remove(Deadline(message.until, message.id, name))
            if !blocked.isEmpty {
                blocked[name]?[message.lane.group]?.remove(Self.blockedKey(message, isOrdered: true))
                blocked[name]?[message.lane.group]?.remove(Self.blockedKey(message, isOrdered: false))
                unblockOne(in: message.lane.group, of: name)
            }
            guard message.state != .leased else { continue }
            if let time = message.expires { expiries.remove(Deadline(time, message.id, name)) }
            dead[name]?.remove(message.id)
            ready[name]?.remove(Self.readyKey(message))
        }
        if ready[name]?.isEmpty == true { ready[name] = nil }
        if dead[name]?.isEmpty == true { dead[name] = nil }
    }

    mutating func block(_ messages: [OpenMessage], of name: ExactText, isOrdered: Bool) {
        for message in messages {
            let place = Self.blockedKey(message, isOrdered: isOrdered)
            ready[name]?.remove(Self.readyKey(message))
            blocked[name, default: [:]][message.lane.group, default: SortedMap()].set(place, Self.readyKey(message))
        }
    }

    mutating func unblockAll(of name: ExactText) {
        for (_, key) in (blocked.removeValue(forKey: name) ?? [:]).values.joined() {
            ready[name, default: ReadySet()].set(key, ())
        }
    }

    mutating func unblockOne(in group: ExactText, of name: ExactText) {
        if let (place, key) = blocked[name]?[group]?.first {
            blocked[name]?[group]?.remove(place)
            ready[name, default: ReadySet()].set(key, ())
        }
        if blocked[name]?[group]?.isEmpty == true { blocked[name]?[group] = nil }
        if blocked[name]?.isEmpty == true { blocked[name] = nil }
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
