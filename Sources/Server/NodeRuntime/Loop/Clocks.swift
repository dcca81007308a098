import Glibc
package import TandemRaft

/// The system clocks. Only the shell reads them.
package enum Clocks {
    /// The monotonic clock, for timeouts. It does not advance while the machine is suspended.
    package static func monotonic() -> Instant { read(CLOCK_MONOTONIC) }

    /// Reads the monotonic clock and the wall clock (in microseconds since 1970) at the same instant. Retries if the
    /// process was preempted between the two reads.
    static func now() -> (monotonic: Instant, wall: Int64) {
        for _ in 0..<4 {
            let (before, wall) = (monotonic(), wallMicroseconds())
            if monotonic().since(before) < .milliseconds(1) { return (before, wall) }
        }
        return (monotonic(), wallMicroseconds())
    }

    /// The monotonic clock, including time spent suspended. Used for ages that are reported to users.
    static func sinceBoot() -> Instant { read(CLOCK_BOOTTIME) }

    private static func read(_ clock: clockid_t) -> Instant {
        var time = timespec()
        let failed = clock_gettime(clock, &time)
        precondition(failed == 0, "clock \(clock) can't be read: errno \(errno)")
        return Instant(nanoseconds: UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec))
    }

    /// The wall clock, in milliseconds since 1970. Only for timestamps; safety never depends on it.
    package static func wallMilliseconds() -> UInt64 { UInt64(wallMicroseconds()) / 1000 }

    /// The wall clock, in microseconds since 1970, for comparison with other machines' clocks.
    static func wallMicroseconds() -> Int64 {
        var time = timespec()
        let failed = clock_gettime(CLOCK_REALTIME, &time)
        precondition(failed == 0, "the wall clock can't be read: errno \(errno)")
        return max(0, Int64(time.tv_sec)) * 1_000_000 + Int64(time.tv_nsec) / 1000
    }
}
