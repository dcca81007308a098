import Synchronization
import TandemRaft

/// The clocks of one machine. They start at arbitrary times and drift, and the wall clock can jump.
final class MachineClock: Sendable {
    private struct State {
        /// The monotonic clock at `since`.
        var shown: UInt64
        var since: UInt64 = 0
        var partsPerMillion: Int64 = 0
        var wallOffsetMilliseconds: Int64 = 0
        /// The current monotonic time, cached because the storage code has no access to the world.
        var now: UInt64
    }

    private let state: Mutex<State>

    init(start: UInt64) { state = Mutex(State(shown: start, now: start)) }

    /// The machine's monotonic clock at the given world time.
    func read(at time: Instant) -> Instant {
        state.withLock { state in
            state.now = Self.local(time.nanoseconds, state)
            return Instant(nanoseconds: state.now)
        }
    }

    /// The clock as it was last read.
    var lastRead: Instant { Instant(nanoseconds: state.withLock { $0.now }) }

    /// The earliest world time, not before `now`, at which this clock reaches `local`.
    func worldTime(of local: Instant, notBefore now: Instant) -> Instant {
        state.withLock { state in
            guard local.nanoseconds > state.shown else { return now }
            let rate = UInt64(1_000_000 + state.partsPerMillion)
            let wait = (local.nanoseconds - state.shown).multipliedFullWidth(by: 1_000_000)
            let (whole, rest) = rate.dividingFullWidth(wait)
            return max(now, Instant(nanoseconds: state.since + whole + (rest > 0 ? 1 : 0)))
        }
    }

    func setRate(partsPerMillion: Int, at time: Instant) {
        state.withLock { state in
            state.shown = Self.local(time.nanoseconds, state)
            state.since = time.nanoseconds
            state.partsPerMillion = Int64(partsPerMillion)
        }
    }

    func jumpWall(milliseconds: Int) { state.withLock { $0.wallOffsetMilliseconds += Int64(milliseconds) } }

    /// The machine's wall clock, in microseconds since 1970.
    func wallMicroseconds(at time: Instant) -> Int64 {
        max(0, Self.trueMicroseconds(at: time) + wallErrorMilliseconds * 1000)
    }

    /// How far the wall clock is ahead of the true time.
    var wallErrorMilliseconds: Int64 { state.withLock { $0.wallOffsetMilliseconds } }

    /// What a correct wall clock shows, in microseconds since 1970.
    static func trueMicroseconds(at time: Instant) -> Int64 {
        epochMilliseconds * 1000 + Int64(time.nanoseconds / 1000)
    }

    /// An arbitrary date.
    private static let epochMilliseconds: Int64 = 1_800_000_000_000

    private static func local(_ time: UInt64, _ state: State) -> UInt64 {
        let passed = (time - state.since).multipliedFullWidth(by: UInt64(1_000_000 + state.partsPerMillion))
        return state.shown + (1_000_000 as UInt64).dividingFullWidth(passed).quotient
    }
}
