/// Limits the requests that start within any one second. It reads no clock.
struct PushRate {
    /// When the recent requests started, oldest first.
    private var starts: [ContinuousClock.Instant] = []

    /// How many more requests may start.
    func allowance(of limit: Int, at now: ContinuousClock.Instant) -> Int {
        limit - starts.count + expiredCount(at: now)
    }

    mutating func start(at now: ContinuousClock.Instant) {
        starts.removeFirst(expiredCount(at: now))
        starts.append(now)
    }

    private func expiredCount(at now: ContinuousClock.Instant) -> Int {
        starts.firstIndex { now < $0 + .seconds(1) } ?? starts.count
    }
}
