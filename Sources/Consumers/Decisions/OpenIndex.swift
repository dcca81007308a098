import Messaging

/// When an open message or a schedule needs attention.
struct Deadline: Comparable {
    var time: UInt64
    var id: UInt64
    var consumer: ExactText

    init(_ time: Timestamp, _ id: UInt64, _ consumer: ExactText = "") {
        (self.time, self.id, self.consumer) = (time.millisecondsSinceEpoch, id, consumer)
    }

    static func < (left: Self, right: Self) -> Bool {
        if left.time != right.time { return left.time < right.time }
        return left.id != right.id ? left.id < right.id : left.consumer < right.consumer
    }
}

/// The primary's index of open messages by what happens to them next. It is derived from the state.
struct OpenIndex {
    private(set) var deadlines = SortedMap<Deadline, Void>()
    /// Waiting messages whose delay is over.
    private(set) var ready: [ExactText: IDSet] = [:]
    private(set) var dead: [ExactText: IDSet] = [:]

    mutating func insert(_ message: OpenMessage, of name: ExactText, now: Timestamp) {
        switch message.state {
        case .waiting where message.until <= now: ready[name, default: IDSet()].insert(message.id)
        case .waiting, .leased: deadlines.set(Deadline(message.until, message.id, name), ())
        case .dead: dead[name, default: IDSet()].insert(message.id)
        }
        // A worker may still acknowledge a message that expires during its lease.
        if message.state != .leased, let time = message.expires { deadlines.set(Deadline(time, message.id, name), ()) }
    }

    mutating func remove(_ message: OpenMessage, of name: ExactText) {
        deadlines.remove(Deadline(message.until, message.id, name))
        guard message.state != .leased else { return }
        if let time = message.expires { deadlines.remove(Deadline(time, message.id, name)) }
        func remove(from sets: inout [ExactText: IDSet]) {
            sets[name]?.remove(message.id)
            if sets[name]?.isEmpty == true { sets[name] = nil }
        }
        if message.state == .dead { remove(from: &dead) } else { remove(from: &ready) }
    }

    mutating func popDeadline(through now: Timestamp) -> Deadline? {
        guard let first = deadlines.first?.key, first.time <= now.millisecondsSinceEpoch else { return nil }
        deadlines.remove(first)
        return first
    }
}

extension Timestamp {
    func adding(_ duration: Duration) -> Timestamp {
        min(Timestamp(millisecondsSinceEpoch: millisecondsSinceEpoch + duration.wholeMilliseconds), .latest)
    }
}
