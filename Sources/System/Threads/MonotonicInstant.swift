import TandemLibC

/// A reading of the clock that `ContinuousClock` uses. The compiler knows this type's layout, so its arithmetic is
/// inlined, and values that contain it are copied without runtime calls.
package struct MonotonicInstant: Comparable, Sendable {
    // Not an Int128: on x86-64, Swift 6.3.1 can corrupt the stack if an async call passes one on it.
    private let low: UInt64
    private let high: Int64

    private var attoseconds: Int128 { Int128(high) << 64 | Int128(low) }

    private init(attoseconds: Int128) {
        low = UInt64(truncatingIfNeeded: attoseconds)
        high = Int64(truncatingIfNeeded: attoseconds >> 64)
    }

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
