package import TandemBroker
import TandemCoding
package import TandemCron

/// When a recurring message is due.
package enum Timetable: Hashable, Sendable {
    case cron(CronExpression, zone: String)
    case every(Duration)

    package static let intervals: ClosedRange<Duration> = .seconds(1)...Draft.deliveryDelayMax

    /// The zone whose rules `next` needs; nil if it needs none.
    package var zoneName: String? {
        guard case .cron(_, let zone) = self, zone != ZoneRules.utcName else { return nil }
        return zone
    }

    /// The average for an interval, and the most on one day for a cron expression.
    package var timesPerDay: Double {
        switch self {
        case .every(let interval): .seconds(86_400) / max(interval, Self.intervals.lowerBound)
        case .cron(let expression, _): Double(expression.timesPerDay)
        }
    }

    /// The first occurrence after `time`, or `Timestamp.latest` if there is none.
    ///
    /// - Parameter anchor: intervals are counted from this time, so that delays don't accumulate.
    package func next(after time: Timestamp, anchor: Timestamp, in zone: ZoneRules) -> Timestamp {
        switch self {
        case .every(let interval):
            guard time >= anchor else { return anchor }
            let elapsed = time.duration(since: anchor).wholeMilliseconds
            return anchor.adding(interval * (elapsed / interval.wholeMilliseconds + 1))
        case .cron(let expression, _):
            guard let second = expression.next(after: Int(time.millisecondsSinceEpoch / 1000), in: zone) else {
                return .latest
            }
            return min(Timestamp(millisecondsSinceEpoch: UInt64(second) * 1000), .latest)
        }
    }

    /// The last occurrence up to `time`. It bisects, because an outage can miss millions.
    ///
    /// - Parameter first: an occurrence that is not after `time`.
    func latest(from first: Timestamp, through time: Timestamp, in zone: ZoneRules) -> Timestamp {
        var found = first
        // No occurrence is after `end` and up to `time`.
        var end = time
        while found < end, next(after: found, anchor: first, in: zone) <= time {
            let half = end.duration(since: found).wholeMilliseconds / 2
            let middle = found.adding(.milliseconds(half))
            let candidate = next(after: middle, anchor: first, in: zone)
            if candidate <= time { found = candidate } else { end = middle }
        }
        return found
    }
}

/// A message that the primary stores again and again, by a timetable.
package struct Recurring: RevocableResource, Hashable {
    /// What a client sets.
    package struct Definition: Hashable, Sendable {
        package var timetable: Timetable
        /// Every initializer ensures that this is a message.
        package let payload: [UInt8]
        /// Nil on a cluster without authentication. Pausing and resuming do not change it.
        package var creator: Creator?

        package init(_ draft: Draft, timetable: Timetable, creator: Creator? = nil) {
            self.timetable = timetable
            self.creator = creator
            payload = Command.unstampedPayload(of: draft)
        }

        init(payload: [UInt8], timetable: Timetable, creator: Creator?) throws(ByteCodingError) {
            _ = try Command(payload: payload)
            self.timetable = timetable
            self.payload = payload
            self.creator = creator
        }

        package var draft: Draft { Command.draft(ofOwn: payload) }
        package var messageBytes: Int { payload.count }

        /// The unstamped payload of one occurrence, whose `expires` counts from `start`.
        package func payload(of occurrence: Occurrence, expiringFrom start: Timestamp) -> [UInt8] {
            var marked = payload
            Command.startExpiry(of: &marked, at: start)
            Command.mark(&marked, as: occurrence)
            return marked
        }

        /// The draft with only its sender and recipient, which is enough to check scopes.
        package var envelope: Draft {
            let names = try? Command.parties(of: payload)
            return Draft(sender: names?.sender ?? "", recipient: names?.recipient ?? "", content: "")
        }
    }

    /// The raw values are stored on disk.
    package enum State: UInt8, CaseIterable, Sendable {
        case active = 0
        case paused = 1
        /// The creator's token was revoked.
        case revoked = 2
        // In these states, the primary keeps trying to store a due occurrence.
        case diskFull = 3
        case recipientFull = 4
        case zoneMissing = 5

        package var isRunning: Bool { self != .paused && self != .revoked }
        package var isBlocked: Bool { isRunning && self != .active }
    }

    package struct Progress: Hashable, Sendable {
        package var state: State
        /// The planned time of the next occurrence. It is later than `last`.
        package var next: Timestamp
        /// The planned time of the latest stored occurrence.
        package var last: Timestamp?
    }

    package let name: ExactText
    package let definition: Definition
    package var progress: Progress

    package var creator: Creator? { definition.creator }
    package var wasRevoked: Bool { progress.state == .revoked }

    /// The next planned times; none if it has stopped.
    ///
    /// - Parameters:
    ///   - now: an overdue occurrence is followed by the first one after this time.
    ///   - preview: lists the timetable after this time instead, even if it has stopped.
    package func upcoming(_ count: Int, now: Timestamp, after preview: Timestamp? = nil, in zone: ZoneRules?)
        -> [Timestamp]
    {
        guard preview != nil || progress.state.isRunning else { return [] }
        var times = preview == nil ? [progress.next] : []
        guard let zone else { return times }
        var time = preview ?? max(now, progress.next)
        while times.count < count {
            time = definition.timetable.next(after: time, anchor: progress.next, in: zone)
            times.append(time)
        }
        return times.filter { $0 < .latest }
    }
}

/// A client's change to a recurring message.
package struct RecurringRequest: Sendable {
    package enum Action: Sendable {
        /// Creates or replaces it, and returns `.recurring`. `zone` has the rules of the timetable's zone.
        case set(Recurring.Definition, isPaused: Bool = false, zone: ZoneRules = .utc)
        case remove
    }

    package let name: ExactText
    package let action: Action
    /// Whether the token has a prefix. It then has a subject's share, even if the operator has issued it.
    package var isConfined: Bool = false
    /// Throws if the client may not change what has this name now. It must be quick, and may run more than once.
    let authorize: @Sendable (Recurring?) throws -> Void

    package init(
        _ name: ExactText,
        _ action: Action,
        authorize: @escaping @Sendable (Recurring?) throws -> Void = { _ in }
    ) {
        self.name = name
        self.action = action
        self.authorize = authorize
    }

    /// The size of the message to store, if there is one.
    package var messageBytes: Int? {
        if case .set(let definition, _, _) = action { definition.messageBytes } else { nil }
    }

    package func validate() throws(ConsumerError) {
        try ConsumerLimits.requireName(name, "name")
        guard case .set(let definition, _, _) = action else { return }
        if case .every(let interval) = definition.timetable, !Timetable.intervals.contains(interval) {
            throw .invalid(field: "every", rule: "must be from 1s to \(Timetable.intervals.upperBound.shortForm)")
        }
        if case .at = definition.draft.expires {
            throw .invalid(field: "expires", rule: "must be a duration such as \"1h\" in a recurring message")
        }
    }
}
