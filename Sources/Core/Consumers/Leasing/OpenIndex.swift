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
    /// The waiting messages whose delay is over, by consumer. Each value is the message's place while it is ready.
    private var retries: [ExactText: SortedMap<Place, Place>] = [:]
    private(set) var dead: [ExactText: IDSet] = [:]

    private enum List: Comparable {
        case ready(priority: UInt8)
        /// Set aside, because the group is blocked.
        case blocked(group: ExactText)
    }

    private struct Place: Comparable {
        let list: List
        let due: UInt64
        let id: UInt64

        static func < (left: Self, right: Self) -> Bool {
            (left.list, left.due, left.id) < (right.list, right.due, right.id)
        }
    }

    private func place(of message: OpenMessage, isBlocked: Bool = false, isOrdered: Bool = false) -> Place {
        let list: List = isBlocked ? .blocked(group: message.lane.group) : .ready(priority: message.lane.priority)
        return Place(list: list, due: isOrdered ? 0 : message.until.millisecondsSinceEpoch, id: message.id)
    }

    /// The ready messages of one priority, in the order in which they became due. One that keeps failing therefore
    /// can't starve the others.
    func ready(_ priority: UInt8, of name: ExactText) -> some Sequence<UInt64> {
        let start = Place(list: .ready(priority: priority), due: 0, id: 0)
        let following = (retries[name] ?? SortedMap()).elements(after: start)
        return following.lazy.prefix { $0.key.list == start.list }.map { $0.key.id }
    }

    mutating func insert(_ messages: [OpenMessage], of name: ExactText, now: Timestamp) {
        for message in messages {
            let ready = place(of: message)
            switch message.state {
            case .waiting where message.until <= now: retries[name, default: SortedMap()].set(ready, ready)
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
            if message.state != .leased {
                if let time = message.expires { expiries.remove(Deadline(time, message.id, name)) }
                dead[name]?.remove(message.id)
                let blocked = [false, true].map { place(of: message, isBlocked: true, isOrdered: $0) }
                for place in blocked + [place(of: message)] { retries[name]?.remove(place) }
            }
            if !retries.isEmpty { unblockOne(in: message.lane.group, of: name) }
        }
        if retries[name]?.isEmpty == true { retries[name] = nil }
        if dead[name]?.isEmpty == true { dead[name] = nil }
    }

    mutating func block(_ messages: [OpenMessage], of name: ExactText, isOrdered: Bool) {
        for each in messages { move(place(of: each), to: place(of: each, isBlocked: true, isOrdered: isOrdered), name) }
    }

    mutating func unblockAll(of name: ExactText) {
        for (place, ready) in retries[name] ?? SortedMap() where place != ready { move(place, to: nil, name) }
    }

    mutating func unblockOne(in group: ExactText, of name: ExactText) {
        let start = Place(list: .blocked(group: group), due: 0, id: 0)
        let next = retries[name]?.elements(after: start).first { _ in true }
        if let place = next?.key, place.list == start.list { move(place, to: nil, name) }
    }

    /// Moves a retry to a blocked place, or else makes it ready.
    private mutating func move(_ place: Place, to blocked: Place?, _ name: ExactText) {
        if let ready = retries[name]?.remove(place) { retries[name]?.set(blocked ?? ready, ready) }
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
