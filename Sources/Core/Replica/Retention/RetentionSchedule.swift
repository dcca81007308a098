import TandemRaft

/// Decides when the next retention check is due.
struct RetentionSchedule {
    private var nextCheck: Instant = .zero
    /// The log size, in bytes, that triggers the next check early.
    private var nextCheckBytes = Int.max
    /// The size limit at the last check, and whether this node was the leader then.
    private var (lastBytesMax, wasLeading): (UInt64?, Bool) = (nil, false)
    /// When retention last deleted messages.
    private var lastRemovalAt: Instant?
    /// Whether the log is being trimmed.
    var isTrimming = false
    /// Whether messages were deleted since the last trim, so that a trim may free disk space.
    var mayTrim = true

    /// The log is rechecked after it grows by 1/`bytesPart` of its size limit.
    private static let bytesPart: UInt64 = 8

    /// How long after the last deletion a node may still be trimming its log.
    private static let removalTime = Duration.seconds(5)

    mutating func recordForgotten(now: Instant) {
        lastRemovalAt = now
        mayTrim = true
    }

    /// Whether messages were deleted recently, so that nodes may still be freeing disk space.
    func isRemoving(now: Instant) -> Bool { lastRemovalAt.map { now.since($0) < Self.removalTime } ?? false }

    /// Whether a check is due.
    ///
    /// - Parameters:
    ///   - isLeading: whether this node is the leader and may propose deletions.
    ///   - bytesMax: the cluster's size limit, if it has one.
    ///   - storedBytes: returns the current size of the log.
    mutating func isDue(
        now: Instant,
        pause: Duration,
        isLeading: Bool,
        bytesMax: UInt64?,
        storedBytes: () -> Int
    ) -> Bool {
        let bytes = bytesMax.map { _ in storedBytes() }
        // Check immediately, because a log may be far beyond a new limit and growing fast.
        let isNew = bytesMax != lastBytesMax || isLeading != wasLeading
        guard now >= nextCheck || isNew || (bytes ?? 0) >= nextCheckBytes else { return false }
        (lastBytesMax, wasLeading) = (bytesMax, isLeading)
        nextCheck = now + pause
        nextCheckBytes = bytes.map(nextCheck(after:)) ?? .max
        return true
    }

    private func nextCheck(after bytes: Int) -> Int { bytes + Int(clamping: (lastBytesMax ?? 0) / Self.bytesPart) }

    /// Records that the log was trimmed, and lowers the size that triggers the next check.
    mutating func recordTrimmed(storedBytes: Int) {
        isTrimming = false
        if lastBytesMax != nil { nextCheckBytes = min(nextCheckBytes, nextCheck(after: storedBytes)) }
    }
}
