/// A leaky bucket, which empties in a day.
struct DailyAllowance {
    private static let secondsPerDay: Double = 86_400

    private(set) var used: Double = 0
    private var updatedAt: Int64 = 0

    /// The seconds until the amount fits; 0 if it fits now. More than the limit fits only into an empty bucket.
    ///
    /// - Parameters:
    ///   - limit: 0 for none.
    ///   - burst: the capacity of the bucket, if it is less than the limit.
    ///   - now: monotonic seconds.
    mutating func wait(for amount: Int, limit: Int, burst: Int = .max, now: Int64) -> Int {
        guard limit > 0 else { return 0 }
        let perSecond = Double(limit) / Self.secondsPerDay
        used = max(0, used - perSecond * Double(max(0, now - updatedAt)))
        updatedAt = max(updatedAt, now)
        let capacity = min(limit, burst)
        let excess = used + Double(min(amount, capacity)) - Double(capacity)
        return excess <= 0 ? 0 : Int(min(excess / perSecond, Self.secondsPerDay).rounded(.up))
    }

    /// The same for a limit that applies only at times. Otherwise, this makes room, so that taking the amount leaves
    /// the bucket full but without a debt.
    mutating func wait(for amount: Int, limit: Int, now: Int64, isEnforced: () -> Bool) -> Int {
        let seconds = wait(for: amount, limit: limit, now: now)
        guard seconds > 0, !isEnforced() else { return seconds }
        used = Double(limit - amount)
        return 0
    }

    mutating func take(_ amount: Int) { used += Double(amount) }
}
