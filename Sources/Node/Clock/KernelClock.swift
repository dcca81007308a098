import CClock

/// What the kernel knows about this machine's wall clock.
package struct KernelClock: Hashable, Sendable {
    /// Whether something, such as NTP, keeps the clock right.
    package var isSynchronized: Bool
    /// What the kernel still has to correct.
    package var offsetMilliseconds: Double
    /// The most by which the clock may be wrong.
    package var maxErrorMilliseconds: Double

    package init(isSynchronized: Bool, offsetMilliseconds: Double, maxErrorMilliseconds: Double) {
        self.isSynchronized = isSynchronized
        self.offsetMilliseconds = offsetMilliseconds
        self.maxErrorMilliseconds = maxErrorMilliseconds
    }

    /// The present values; nil if the kernel gives none.
    static func read() -> KernelClock? {
        var clock = cclock()
        guard cclock_read(&clock) else { return nil }
        return KernelClock(
            isSynchronized: clock.is_synchronized,
            offsetMilliseconds: Double(clock.offset_ns) / 1e6,
            maxErrorMilliseconds: Double(clock.max_error_ns) / 1e6
        )
    }
}
