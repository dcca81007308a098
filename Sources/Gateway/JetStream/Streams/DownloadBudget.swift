import TandemThreads

/// Limits what a gateway downloads of other recipients' messages, so that its cost does not follow their traffic.
///
/// It is a token bucket, stored as the time at which it is full again. The size of a read is known only afterwards, so
/// a large message leaves a debt.
struct DownloadBudget {
    private static let bytesPerSecond: Int = 16 << 10
    /// The capacity, as time at that rate. It lets a reader catch up on `RecentMessages.distanceMax` small messages.
    private static let burst: Duration = .seconds(8)

    private var fullAt: MonotonicInstant = .now

    var isExhausted: Bool { fullAt > .now + Self.burst }

    mutating func spend(bytes: Int) { fullAt = max(fullAt, .now) + .seconds(bytes) / Self.bytesPerSecond }
}
