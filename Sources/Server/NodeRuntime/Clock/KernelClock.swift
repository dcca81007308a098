import CTandemSystem

/// The kernel's synchronization status for this machine's wall clock.
package struct KernelClock: Hashable, Sendable {
    /// Whether a service such as NTP is synchronizing the clock.
    package var isSynchronized: Bool
    /// The offset that the kernel has yet to correct.
    package var offsetMilliseconds: Double
    /// The upper bound on the clock's error.
    package var maxErrorMilliseconds: Double

    /// Returns the current values, or nil if the kernel does not provide them.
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
