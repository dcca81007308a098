package import Messaging
import Raft

/// What a replica knows of time: the logical clock that stamps messages, and whether the wall clock is right.
package struct ReplicaClock {
    private var logical = HybridClock()
    package internal(set) var wallClock: WallClock
    /// How far the other members' wall clocks are ahead of this node's.
    package internal(set) var offsets = ClockOffsets()
    private let offsetMax: Duration
    /// The time by which messages grow too old, in milliseconds since 1970; nil before the first look.
    private(set) var age: UInt64?
    private var aging: Aging?
    /// Whether messages may be removed for their age. A clock may have been wrong since the start.
    private(set) var isConfirmed = false
    private var firstCheck: Instant?

    private struct Aging {
        /// How far `age` may have come.
        var most: UInt64
        var at: Instant
        /// The time of the newest message when the node started.
        var newest: UInt64
    }

    /// Time that was lost by a jump of the clocks is made up within sixteen times as long.
    private static let catchUpPart: UInt64 = 16
    /// The year 2020. An earlier time is that of a machine whose clock was never set.
    private static let plausible: UInt64 = 1_577_836_800_000
    /// How long after a start a clock that nobody confirms may still be set right.
    private static let patience = Duration.seconds(600)

    init(offsetMax: Duration) {
        wallClock = WallClock(offsetMax: offsetMax)
        self.offsetMax = offsetMax
    }

    /// How far the readings for messages are ahead of the clocks, if that is more than a clock may be.
    func ahead(at now: Instant, wall: Int64) -> Duration? {
        let latest = latest.timestamp.millisecondsSinceEpoch
        let time = milliseconds(at: now, wall: wall)
        // Two clocks that are both right may be this far apart.
        guard latest > time, Duration.milliseconds(latest - time) > offsetMax * 2 else { return nil }
        return .milliseconds(latest - time)
    }

    /// The greatest clock reading that was made or heard.
    package var latest: HybridTimestamp { logical.latest }

    /// A reading for a new message.
    ///
    /// - Parameter wall: what the wall clock shows, in microseconds since 1970.
    mutating func stamp(at now: Instant, wall: Int64) -> HybridTimestamp {
        logical.tick(wallMilliseconds: milliseconds(at: now, wall: wall))
    }

    /// Takes in a reading from this node's own log.
    mutating func merge(_ seen: HybridTimestamp) { logical.merge(seen) }

    /// Takes in a peer's reading. A reading that is further ahead than a clock may be is ignored.
    mutating func observe(_ seen: HybridTimestamp, at now: Instant, wall: Int64) {
        let most = milliseconds(at: now, wall: wall) + offsetMax.wholeNanoseconds / 1_000_000
        if seen.timestamp.millisecondsSinceEpoch <= most { logical.merge(seen) }
    }

    /// Notes whether other clocks say that it is as late as this one shows. If there are none, it counts after a while.
    mutating func confirm(_ isRight: Bool, at now: Instant) {
        let since = firstCheck ?? now
        firstCheck = since
        guard !isConfirmed, isRight || now.since(since) >= Self.patience else { return }
        isConfirmed = true
        // What was thought of the time before is void.
        aging = nil
    }

    /// Lets `age` follow the clocks, but never jump ahead with them: whoever sets a clock wrong must not lose messages.
    /// What it is behind, it makes up little by little.
    mutating func advanceRetentionTime(at now: Instant, wall: Int64) {
        let time = milliseconds(at: now, wall: wall)
        guard let aging, aging.most >= Self.plausible else {
            self.aging = Aging(most: time, at: now, newest: latest.timestamp.millisecondsSinceEpoch)
            return age = time
        }
        let passed = UInt64(now.since(aging.at) / .milliseconds(1))
        var most = aging.most + passed
        if time > most {
            // Some machines start with a clock that is behind. They are at least as far as their newest message.
            most = min(time, max(most + passed / Self.catchUpPart, aging.newest))
        } else {
            // Some start with one that is ahead: it must not serve as an excuse for the next mistake.
            most = max(time, most - passed / Self.catchUpPart)
        }
        self.aging = Aging(most: most, at: aging.at + .milliseconds(Int64(passed)), newest: aging.newest)
        age = min(time, most)
    }

    /// The time by most members' clocks, in milliseconds since 1970. What the wall clock shows at this moment does not
    /// decide, because somebody may just have set it.
    func milliseconds(at now: Instant, wall: Int64) -> UInt64 {
        UInt64(max(0, wallClock.time(at: now) ?? wall)) / 1000
    }
}
