import TandemRaft

/// Schedules requests for lost entries: immediately at first, then with growing delays while no peer has them.
struct RepairBackoff: Sendable {
    private static let pauseMin = Duration.milliseconds(500)
    private static let pauseMax = Duration.seconds(10)

    /// The entries that no peer could supply at the last attempt.
    private var missing: [ClosedRange<LogIndex>] = []
    private var pause = Self.pauseMin
    private(set) var due = Instant.zero

    /// Whether to request the lost entries now.
    func isDue(_ lost: [ClosedRange<LogIndex>], now: Instant) -> Bool { now >= due || lost != missing }

    /// Records a repair attempt, after which the entries in `left` are still lost.
    mutating func asked(left: [ClosedRange<LogIndex>], now: Instant) {
        pause = left == missing ? min(pause * 2, Self.pauseMax) : Self.pauseMin
        missing = left
        due = left.isEmpty ? .zero : now + pause
    }
}
