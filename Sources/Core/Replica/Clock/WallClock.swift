package import TandemRaft

/// Compares this machine's wall clock with those of the other members, to determine whether it is correct and what the
/// majority's time is.
package struct WallClock: Sendable {
    /// Whether this node's wall clock agrees with its peers'.
    package enum ClockStatus: Hashable, Sendable {
        /// No other clock contradicts this one.
        case agreed
        /// The clock was just set, and the offsets of the other members are being remeasured.
        case justSet
        /// The majority's clocks are ahead of this one by this many milliseconds, or behind if negative.
        case off(by: Int64)
        /// There are only two clocks, which differ by this many milliseconds, so neither has a majority.
        case disputed(by: Int64)
    }

    package private(set) var status = ClockStatus.agreed
    /// What to add to the wall clock, in milliseconds, to get the majority's time.
    package private(set) var correction: Int64 = 0

    /// What to add to the wall clock, in milliseconds, to get `trustedTime`; nil if too few clocks are known.
    private var trustedCorrection: Int64?
    /// The maximum offset of a correct clock, in microseconds.
    private let offsetMax: Int64
    /// The wall clock and the monotonic clock when they were last read together.
    private var last: (wall: Int64, at: Instant)?
    /// After the clock was set: the correction that cancels the jump, in microseconds, and when the jump occurred.
    private var pendingJump: (correction: Int64, since: Instant)?

    /// How long the other clocks are measured after this one was set.
    private static let remeasureTime = Duration.seconds(2)
    /// The longer limit that applies while some offsets are missing, because a busy machine may respond late.
    private static let remeasureTimeMax = Duration.seconds(10)

    package init(offsetMax: Duration) { self.offsetMax = Int64(offsetMax.wholeNanoseconds / 1000) }

    /// Whether time-based deletion of messages is allowed.
    package var isAgreed: Bool { status == .agreed }

    /// Whether the majority's time is known.
    var isKnown: Bool { isAgreed || isOff }

    package var isOff: Bool { if case .off = status { true } else { false } }

    /// Checks the clock.
    ///
    /// - Parameters:
    ///   - wall: this machine's wall clock, in microseconds since 1970.
    ///   - now: the monotonic clock at the same time.
    ///   - offsets: the known offsets of the other members' clocks from this one, in microseconds.
    ///   - measured: those of `offsets` that this node measured itself. Only they count for `trustedTime`, so that one
    ///     wrong clock has one vote.
    ///   - others: how many other members there are.
    ///   - quorum: how many clocks, including this one, `trustedTime` requires.
    /// - Returns: whether the clock was set since the last check, which invalidates earlier offsets.
    package mutating func check(
        at wall: Int64,
        now: Instant,
        offsets: [Int64],
        measured: [Int64] = [],
        others: Int,
        quorum: Int = 1
    ) -> Bool {
        let jump = self.jump(to: wall, at: now)
        let isSet = wasSet(to: wall, at: now)
        last = (wall, now)
        if isSet {
            let former = pendingJump?.correction ?? correction * 1000
            pendingJump = (former - jump, now)
        }
        if let pendingJump,
            now.since(pendingJump.since) < (offsets.count < others ? Self.remeasureTimeMax : Self.remeasureTime)
        {
            (status, correction) = (.justSet, pendingJump.correction / 1000)
            trustedCorrection = nil
        } else {
            pendingJump = nil
            judge(offsets)
            let lowerMedian = (measured + [0]).sorted()[measured.count / 2]
            let difference = abs(lowerMedian) > offsetMax ? lowerMedian / 1000 : 0
            trustedCorrection = measured.count + 1 >= quorum ? difference : nil
        }
        return isSet
    }

    /// Whether this reading shows that the clock was set since the last check.
    func wasSet(to wall: Int64, at now: Instant) -> Bool { abs(jump(to: wall, at: now)) > offsetMax }

    /// How much further than the monotonic clock the wall clock has moved since the last check, in microseconds.
    private func jump(to wall: Int64, at now: Instant) -> Int64 {
        last.map { wall - $0.wall - Int64(now.since($0.at).wholeNanoseconds / 1000) } ?? 0
    }

    /// The majority's time, in microseconds since 1970; nil before the first check.
    package func time(at now: Instant) -> Int64? {
        last.map { $0.wall + Int64(now.since($0.at).wholeNanoseconds / 1000) + correction * 1000 }
    }

    /// The time that readers use to check expiry. If two clocks disagree, the earlier one is used, so that no message
    /// expires too soon.
    package func timeForReaders(at now: Instant) -> Int64? {
        guard case .disputed(let difference) = status else { return time(at: now) }
        return time(at: now).map { $0 + min(0, difference) * 1000 }
    }

    /// The time for irreversible decisions, in microseconds since 1970: the latest time that a majority of the measured
    /// clocks have reached. Nil just after this clock was set, and while fewer than a quorum of clocks are measured.
    package func trustedTime(at now: Instant) -> Int64? {
        guard let trustedCorrection else { return nil }
        // Never exceed `time`, which stamps messages. A schedule would otherwise get a timestamp before its due time.
        return time(at: now).map { $0 + min(0, trustedCorrection - correction) * 1000 }
    }

    /// Whether a clock that is this many microseconds ahead of this one is correct.
    package func isInTime(offset: Int64) -> Bool { abs(offset - correction * 1000) <= offsetMax }

    private mutating func judge(_ offsets: [Int64]) {
        let difference = Self.middle(of: offsets + [0]) / 1000
        if offsets.count == 1, abs(offsets[0]) > offsetMax {
            (status, correction) = (.disputed(by: offsets[0] / 1000), 0)
        } else if abs(difference) * 1000 > offsetMax {
            (status, correction) = (.off(by: difference), difference)
        } else {
            (status, correction) = (.agreed, 0)
        }
    }

    /// The median. For an even count, the middle value that is closer to this clock.
    private static func middle(of offsets: [Int64]) -> Int64 {
        let sorted = offsets.sorted()
        let (low, high) = (sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2])
        return abs(low) <= abs(high) ? low : high
    }
}
