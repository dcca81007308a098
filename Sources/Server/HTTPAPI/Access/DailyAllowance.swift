/// A leaky bucket of bytes, which empties in a day.
struct DailyAllowance {
    private static let secondsPerDay: Double = 86_400

    private(set) var usedBytes: Double = 0
    private var updatedAt: Int64 = 0

    /// The seconds until the bytes fit; 0 if they fit now. More than the limit fits only into an empty bucket.
    ///
    /// - Parameters:
    ///   - limit: 0 for none.
    ///   - now: monotonic seconds.
    mutating func wait(for bytes: Int, limit: Int, now: Int64) -> Int {
        guard limit > 0 else { return 0 }
        let perSecond: Double = Double(limit) / Self.secondsPerDay
        usedBytes = max(0, usedBytes - perSecond * Double(max(0, now - updatedAt)))
        updatedAt = max(updatedAt, now)
        let excess: Double = usedBytes + Double(min(bytes, limit)) - Double(limit)
        return excess <= 0 ? 0 : Int(min(excess / perSecond, Self.secondsPerDay).rounded(.up))
    }

    mutating func take(_ bytes: Int) { usedBytes += Double(bytes) }
}
