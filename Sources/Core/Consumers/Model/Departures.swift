package import TandemBroker
import TandemCoding

/// How many messages have left a consumer without an ack. See `Consumer.isWatched`.
package struct Departures: Hashable, Sendable {
    /// An unread message is counted once the consumer passes it, or compaction removes it.
    package var expired: UInt64
    /// The part of `expired` that were dead letters.
    package var expiredDead: UInt64
    package var deleted: UInt64
    /// Removed by a limit, or because the disk was filling.
    package var dropped: UInt64
    package var discarded: UInt64
    /// Passed by a seek, a purge or a change of the filter.
    package var skipped: UInt64
    /// Replaced by a later message of the same group.
    package var collapsed: UInt64
    /// Sent to `deadTo`, or away by a move task. Since format 6.
    package var moved: UInt64
    /// The part of `moved` whose copy in `deadTo` expired or was removed before any consumer handled it.
    package var movedLost: UInt64
    package var lastDropped: Timestamp?
    package var lastDeadExpired: Timestamp?

    package init(
        expired: UInt64 = 0,
        expiredDead: UInt64 = 0,
        deleted: UInt64 = 0,
        dropped: UInt64 = 0,
        discarded: UInt64 = 0,
        skipped: UInt64 = 0,
        collapsed: UInt64 = 0,
        moved: UInt64 = 0,
        movedLost: UInt64 = 0
    ) {
        self.expired = expired
        self.expiredDead = expiredDead
        self.deleted = deleted
        self.dropped = dropped
        self.discarded = discarded
        self.skipped = skipped
        self.collapsed = collapsed
        self.moved = moved
        self.movedLost = movedLost
    }

    package var isEmpty: Bool { self == Departures() }

    /// The order is part of the format.
    fileprivate static let counts: [any WritableKeyPath<Departures, UInt64> & Sendable] = [
        \.expired, \.expiredDead, \.deleted, \.dropped, \.discarded, \.skipped, \.collapsed, \.moved, \.movedLost,
    ]
    fileprivate static let times: [any WritableKeyPath<Departures, Timestamp?> & Sendable] = [
        \.lastDropped, \.lastDeadExpired,
    ]
    /// The counts of format 6 have the bits after those of the times.
    fileprivate static let countBits = [0, 1, 2, 3, 4, 5, 6, 9, 10]
    fileprivate static let timeBits = [7, 8]

    /// These sizes must not change, because the state's limits use them, and all replicas must agree.
    var encodedSizeMax: Int { moved == 0 && movedLost == 0 ? 70 : 86 }

    mutating func add(_ other: Departures) {
        for count in Self.counts { self[keyPath: count] &+= other[keyPath: count] }
        for time in Self.times {
            self[keyPath: time] = [self[keyPath: time], other[keyPath: time]].compactMap { $0 }.max()
        }
    }

    /// The same counts, as having occurred at this time.
    func occurring(at time: Timestamp) -> Departures {
        var dated = self
        if dropped > 0 { dated.lastDropped = time }
        if expiredDead > 0 || movedLost > 0 { dated.lastDeadExpired = time }
        return dated
    }
}

// Two bytes with a bit for each count and time that is set, and then those values.
extension [UInt8] {
    mutating func append(departures: Departures) {
        let mask = count
        func set(bit: Int) { self[mask + bit / 8] |= 1 << (bit % 8) }
        self += [0, 0]
        for (bit, count) in zip(Departures.countBits, Departures.counts) where departures[keyPath: count] > 0 {
            set(bit: bit)
            append(littleEndian: departures[keyPath: count])
        }
        for (bit, time) in zip(Departures.timeBits, Departures.times) where departures[keyPath: time] != nil {
            set(bit: bit)
            append(time: departures[keyPath: time])
        }
    }
}

extension ByteReader {
    mutating func departures() throws(ByteCodingError) -> Departures {
        let mask = try number(bytes: 2)
        var departures = Departures()
        for (bit, count) in zip(Departures.countBits, Departures.counts) where mask & (1 << bit) != 0 {
            departures[keyPath: count] = try number(bytes: 8)
        }
        for (bit, property) in zip(Departures.timeBits, Departures.times) where mask & (1 << bit) != 0 {
            departures[keyPath: property] = try time()
        }
        return departures
    }
}
