import TandemRaft

/// Notices when a series of scattered reads goes to the disk, so that the rest can be prefetched.
struct PrefetchTrigger {
    /// If a read takes longer, it probably came from the disk.
    private static let cachedReadTime: Duration = .microseconds(80)

    private var deadline: Instant? = Clocks.monotonic() + cachedReadTime

    /// Called before each read. Returns true at most once: after the first slow read.
    mutating func isDue() -> Bool {
        guard let due = deadline else { return false }
        let now = Clocks.monotonic()
        deadline = now < due ? now + Self.cachedReadTime : nil
        return deadline == nil
    }

    /// Called after other work, whose time says nothing about the disk.
    mutating func restartClock() {
        if deadline != nil { deadline = Clocks.monotonic() + Self.cachedReadTime }
    }
}
