import TandemLibC

/// A reading of the clock that `ContinuousClock` uses. The compiler knows this type's layout, so its arithmetic is
/// inlined, and values that contain it are copied without runtime calls.
package struct MonotonicInstant: Comparable, Sendable {
    private let attoseconds: Int128

    package static var now: Self {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Self(attoseconds: Int128(time.tv_sec * 1_000_000_000 + time.tv_nsec) &* 1_000_000_000)
    }

    package static func < (left: Self, right: Self) -> Bool { left.attoseconds < right.attoseconds }

    package static func + (left: Self, right: Duration) -> Self {
        Self(attoseconds: left.attoseconds + right.attoseconds)
    }

    package static func - (left: Self, right: Duration) -> Self { left + (.zero - right) }

    package static func - (left: Self, right: Self) -> Duration {
        Duration(attoseconds: left.attoseconds - right.attoseconds)
    }
}
