package import TandemBroker
import TandemCollections

/// The time at which an open message, a schedule or a timer is next due.
///
/// A `SortedMap` with these keys is a queue of timers, earliest first. The id and the consumer make each key unique.
struct Deadline: Comparable {
    /// The `id` of a deadline that concerns no single message or schedule.
    static let wholeConsumer: UInt64 = 0

    /// In milliseconds since the epoch.
    let time: UInt64
    /// The message or schedule that is due, or `wholeConsumer`.
    let id: UInt64
    let consumer: ExactText

    init(_ time: Timestamp, _ id: UInt64, _ consumer: ExactText = "") {
        self.time = time.millisecondsSinceEpoch
        self.id = id
        self.consumer = consumer
    }

    static func < (left: Self, right: Self) -> Bool {
        if left.time != right.time { return left.time < right.time }
        if left.id != right.id { return left.id < right.id }
        return left.consumer < right.consumer
    }
}

extension SortedMap where Key == Deadline {
    /// How long until the first deadline; nil if there is none, or if the time is unknown.
    func timeUntilFirst(from now: Timestamp?) -> Duration? {
        guard let now, let next = first?.key.time else { return nil }
        return .milliseconds(next - Swift.min(next, now.millisecondsSinceEpoch))
    }

    /// Removes and returns the first deadline, if it is due.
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
