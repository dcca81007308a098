package import TandemBroker
import TandemCoding

/// A named position in the log. Every matching message up to `after` is either handled or open.
package struct Consumer: Hashable, Sendable {
    package var name: ExactText
    /// Distinguishes this consumer from an earlier one with the same name.
    package var created: HybridTimestamp
    package var settings: ConsumerSettings
    package var after: UInt64
    /// Whether retention may have removed unhandled messages.
    package var gap = false
    package var counts = OpenCounts()
    /// The position at which the consumer began to receive its filter's messages. `removeHandled` spares earlier
    /// ones. Nil if it was not stored: before format 5, and for a consumer without `keep` that skipped messages.
    package internal(set) var start: UInt64?
    /// Whether a worker has asked for a lease. It is stored from format 5 on, unless the consumer has `keep` or `push`.
    package var hasWorkers = false
    /// What the consumer received before each of its cutovers. Since format 7.
    package var periods = Periods()

    /// Selects the consumer's messages. Unlike `settings.filter`, it is also right for those before a cutover.
    package var filter: MessageFilter {
        var filter = settings.filter
        filter.periods = periods.stored
        return filter
    }

    /// Whether other consumers have replaced this one.
    package var isDraining: Bool { periods.isDraining }

    /// The filter for new messages. A draining consumer has none, unless one of its successors has given some up.
    package var route: MessageFilter? { isDraining ? routed?.filter : settings.filter }

    /// Like `route`, but without the messages that a removed queue has given up although no filter can express that.
    package var routed: MessageSet? {
        switch periods.state {
        case .active: MessageSet(settings.filter)
        case .draining(let route): route
        }
    }

    /// The last id before the latest cutover; 0 if there was none.
    package var lastCutover: UInt64 { periods.lastID }
}

/// The number of open messages in each state.
package struct OpenCounts: Hashable, Sendable {
    package var leased = 0
    package var waiting = 0
    package var dead = 0

    package var total: Int { leased + waiting + dead }
}

/// A message that was leased at least once and is not acknowledged.
package struct OpenMessage: Hashable, Sendable {
    /// The raw values are stored on disk.
    package enum State: UInt8, CaseIterable, Sendable {
        case leased = 0
        case waiting = 1
        case dead = 2
    }

    package var id: UInt64
    package var state: State
    /// Written from format 7 on. Read `leaseExpiry` instead.
    package var storedExpiry: LeaseExpiry?
    /// The number of leases that count as attempts, since the first delivery or the last redrive.
    package var attempt: Int
    /// The stamp of the latest lease. Only that lease can acknowledge the message.
    package var stamp: HybridTimestamp
    /// When `until` was set. If this is in the future, the clocks have been set back.
    package var since: Timestamp
    /// When the lease or the wait ends, or when the message became dead.
    package var until: Timestamp
    var expires: Timestamp?
    /// Why the last attempt failed. A new reason replaces the expiry of the lease.
    package var reason: String? { didSet { storedExpiry = nil } }
    /// A packed message has lost its lane, which is known again once the message is read.
    package var lane: LaneKey = .plain
    /// When the latest attempt began. To keep plain leases small, it is stored only with a worker or a timeout.
    var storedStart: Timestamp?
    /// The name that the latest attempt's worker gave.
    package var worker: String?

    /// Set if the last attempt ended because its lease ran out.
    package var leaseExpiry: LeaseExpiry? { storedExpiry ?? LeaseExpiry(legacyReason: reason) }

    package var started: Timestamp? { storedStart ?? (stamp == .zero ? nil : stamp.timestamp) }

    /// When the consumer's `timeout` ends the latest attempt.
    func timeLimit(under timeout: Duration?) -> Timestamp {
        guard let timeout, let started else { return .latest }
        return started.adding(timeout)
    }

    /// Whether a timeout or a cancellation has ended the latest attempt.
    package var isRevoked: Bool { stamp == .zero && storedStart != nil }

    /// Makes the latest lease invalid, even for a late ack.
    mutating func revokeLease() {
        storedStart = started
        stamp = .zero
    }
}

/// Identifies one delivery of a message. Clients treat its text as opaque.
package struct Lease: Hashable, Sendable, LosslessStringConvertible {
    package var id: UInt64
    package var stamp: HybridTimestamp

    package init(id: UInt64, stamp: HybridTimestamp) {
        self.id = id
        self.stamp = stamp
    }

    package init?(_ text: String) {
        guard let dash = text.utf8.firstIndex(of: UInt8(ascii: "-")), let id = UInt64(text[..<dash]),
            let stamp = UInt64(text[text.utf8.index(after: dash)...], radix: 16), id > 0, stamp > 0
        else { return nil }
        self.init(id: id, stamp: HybridTimestamp(rawValue: stamp))
    }

    package var description: String {
        let stampDigits = max(1, 16 - stamp.rawValue.leadingZeroBitCount / 4)
        return String(capacity: 37) { text in
            text.write(decimal: id)
            text.write("-")
            text.write(stamp.rawValue, digits: stampDigits, radix: 16)
        }
    }
}

/// A leased message.
package struct LeasedMessage: Hashable, Sendable {
    package var lease: Lease
    package var attempt: Int
    package var until: Timestamp
    package var message: Message
    /// Whether a timeout or an operator ended the previous attempt, so that its handler must not adopt this lease.
    package var restarts = false

    package init(lease: Lease, attempt: Int, until: Timestamp, message: Message) {
        self.lease = lease
        self.attempt = attempt
        self.until = until
        self.message = message
    }
}

/// A draft that becomes a message when it is due.
package struct ScheduledDraft: Hashable, Sendable {
    /// The index of the log entry that scheduled it. No message has this id.
    package var number: UInt64
    package var due: Timestamp
    package var draft: Draft

    package init(number: UInt64, due: Timestamp, draft: Draft) {
        self.number = number
        self.due = due
        self.draft = draft
    }
}
