import TandemBroker
import TandemCollections

/// The primary's index of open messages by what happens to them next. It is derived from the state.
///
/// A lease or a delayed retry is in `deadlines`. A due retry is in `retries`: in the *ready* list of its priority, or,
/// while its group may not lease, in the *blocked* list of that group. All lists of a consumer share one sorted map.
///
///     deadlines ── delay ends ──▶ ready(priority) ── `block` ──▶ blocked(group)
///                                        ▲                            │
///                                        └─────── `unblockOne` ───────┘
///
/// `OpenTracker` removes a message before each change, and inserts it again if it stays open. `OpenTimers` takes what
/// is due from `deadlines` and `expiries`, and `LeaseSelector` reads the ready lists.
struct OpenIndex {
    /// The ends of leases and of retry delays.
    var deadlines = SortedMap<Deadline, Void>()
    /// The expiry times of retries and dead letters. Unlike `deadlines`, they are compared with the trusted time.
    var expiries = SortedMap<Deadline, Void>()
    /// The retries whose delay is over, by consumer. The key is a retry's current place, and the value is its place in
    /// the ready list. The two differ while the retry is blocked, so that it can return to where it was.
    private var retries: [ExactText: SortedMap<Place, Place>] = [:]
    /// The dead letters that are not packed, by consumer.
    private(set) var dead: [ExactText: IDSet] = [:]

    private enum List: Comparable {
        /// A lease may take the message.
        case ready(priority: UInt8)
        /// The message is set aside, because its group may not lease.
        case blocked(group: ExactText)
    }

    /// The position of a retry in one of the lists.
    private struct Place: Comparable {
        let list: List
        /// Lower for a higher priority; 0 in a list that is not sorted by priority.
        var rank: UInt8 = 0
        /// When the retry became due, in milliseconds since the epoch; 0 in a list that is sorted by id.
        let due: UInt64
        let id: UInt64

        /// Precedes all messages of the list.
        static func start(of list: List) -> Place { Place(list: list, due: 0, id: 0) }

        static func ready(_ message: OpenMessage) -> Place {
            let list = List.ready(priority: message.lane.priority)
            return Place(list: list, due: message.until.millisecondsSinceEpoch, id: message.id)
        }

        /// The blocked retries of an ordered consumer return in id order, and others by priority and then by due time.
        static func blocked(_ message: OpenMessage, isOrdered: Bool) -> Place {
            let list = List.blocked(group: message.lane.group)
            guard !isOrdered else { return Place(list: list, due: 0, id: message.id) }
            let due = message.until.millisecondsSinceEpoch
            return Place(list: list, rank: .max - message.lane.priority, due: due, id: message.id)
        }

        static func < (left: Self, right: Self) -> Bool {
            (left.list, left.rank, left.due, left.id) < (right.list, right.rank, right.due, right.id)
        }
    }

    /// The ready messages of one priority, in the order in which they became due. One that keeps failing therefore
    /// can't starve the others.
    func ready(_ priority: UInt8, of name: ExactText) -> some Sequence<UInt64> {
        let start = Place.start(of: .ready(priority: priority))
        let following = (retries[name] ?? SortedMap()).elements(after: start)
        return following.lazy.prefix { $0.key.list == start.list }.map { $0.key.id }
    }

    /// Adds each message where its state belongs. A retry is ready if its delay has ended by `now`.
    mutating func insert(_ messages: [OpenMessage], of name: ExactText, now: Timestamp) {
        for message in messages {
            switch message.state {
            case .waiting where message.until <= now:
                let place = Place.ready(message)
                retries[name, default: SortedMap()].set(place, place)
            case .waiting, .leased:
                deadlines.set(Deadline(message.until, message.id, name), ())
            case .dead:
                dead[name, default: IDSet()].insert(message.id)
            }
            // Don't track the expiry of a leased message, because its worker may still acknowledge it.
            guard message.state != .leased, let time = message.expires else { continue }
            expiries.set(Deadline(time, message.id, name), ())
        }
    }

    /// Removes the messages from the index. Each makes the first blocked one of its group ready again.
    mutating func remove(_ messages: [OpenMessage], of name: ExactText) {
        for message in messages {
            deadlines.remove(Deadline(message.until, message.id, name))
            if message.state != .leased {
                if let time = message.expires { expiries.remove(Deadline(time, message.id, name)) }
                dead[name]?.remove(message.id)
                retries[name]?.remove(.ready(message))
                // The consumer may have been ordered or not when the message was blocked.
                retries[name]?.remove(.blocked(message, isOrdered: false))
                retries[name]?.remove(.blocked(message, isOrdered: true))
            }
            if !retries.isEmpty { unblockOne(in: message.lane.group, of: name) }
        }
        if let remaining = retries[name], remaining.isEmpty { retries[name] = nil }
        if let remaining = dead[name], remaining.isEmpty { dead[name] = nil }
    }

    // MARK: Blocked groups

    /// Sets ready messages aside, so that later leases need not skip them again.
    mutating func block(_ messages: [OpenMessage], of name: ExactText, isOrdered: Bool) {
        for message in messages {
            guard let ready = retries[name]?.remove(.ready(message)) else { continue }
            retries[name]?.set(.blocked(message, isOrdered: isOrdered), ready)
        }
    }

    /// Makes all of the consumer's blocked messages ready again, after a change of its limits.
    mutating func unblockAll(of name: ExactText) {
        guard let places = retries[name] else { return }
        for (current, ready) in places where current != ready { unblock(current, of: name) }
    }

    /// Makes the group's first blocked message ready again.
    mutating func unblockOne(in group: ExactText, of name: ExactText) {
        guard let first = firstPlace(in: .blocked(group: group), of: name) else { return }
        unblock(first, of: name)
    }

    private func firstPlace(in list: List, of name: ExactText) -> Place? {
        var following = retries[name]?.elements(after: .start(of: list))
        guard let place = following?.next()?.key, place.list == list else { return nil }
        return place
    }

    private mutating func unblock(_ place: Place, of name: ExactText) {
        guard let ready = retries[name]?.remove(place) else { return }
        retries[name]?.set(ready, ready)
    }
}
