import TandemRaft

/// Decides when the next tick is due: periodically, and earlier while a log with a size limit grows fast.
struct RetentionSchedule {
    private var nextTickAt: Instant = .zero
    /// The log size that triggers the next tick early; nil without a size limit.
    private var nextTickBytes: Int?
    /// The size limit at the last tick.
    private var lastBytesMax: UInt64?
    /// Whether this node was the leader at the last tick.
    private var wasLeading = false
    private var lastRemovalAt: Instant?

    /// A tick is due after the log grows by 1/`bytesPart` of its size limit.
    private static let bytesPart: UInt64 = 8
    /// How long after the last removal a node may still be trimming its log.
    private static let removalTime = Duration.seconds(5)

    mutating func recordRemoval(now: Instant) { lastRemovalAt = now }

    /// Whether messages were removed recently, so that nodes may still be freeing disk space.
    func isRemoving(now: Instant) -> Bool {
        guard let lastRemovalAt else { return false }
        return now.since(lastRemovalAt) < Self.removalTime
    }

    /// Whether a tick is due. If so, schedules the next one.
    ///
    /// - Parameters:
    ///   - isLeading: whether this node is the leader and may propose removals.
    ///   - bytesMax: the cluster's size limit, if it has one.
    ///   - storedBytes: returns the current size of the log.
    mutating func isDue(
        now: Instant,
        pause: Duration,
        isLeading: Bool,
        bytesMax: UInt64?,
        storedBytes: () -> Int
    ) -> Bool {
        // Tick immediately, because a log may be far beyond a new limit and growing fast.
        let hasNewLimitOrRole = bytesMax != lastBytesMax || isLeading != wasLeading
        let hasGrown = nextTickBytes.map { storedBytes() >= $0 } ?? false
        guard now >= nextTickAt || hasNewLimitOrRole || hasGrown else { return false }
        lastBytesMax = bytesMax
        wasLeading = isLeading
        nextTickAt = now + pause
        nextTickBytes = bytesMax == nil ? nil : triggerBytes(after: storedBytes())
        return true
    }

    /// Lowers the size that triggers the next tick, because the log has shrunk.
    mutating func recordTrimmed(storedBytes: Int) {
        guard let bytes = nextTickBytes else { return }
        nextTickBytes = min(bytes, triggerBytes(after: storedBytes))
    }

    /// The log size that triggers a tick, if the log has this size now.
    private func triggerBytes(after bytes: Int) -> Int { bytes + Int(clamping: (lastBytesMax ?? 0) / Self.bytesPart) }
}
