import Raft

/// Schedules requests for lost entries: immediately at first, then with growing delays while no peer has them.
struct RepairBackoff: Sendable {
    private static let pauseMin = Duration.milliseconds(500)
    private static let pauseMax = Duration.seconds(10)

    /// The entries that nobody had a copy of at the last question.
    private var missing: [ClosedRange<LogIndex>] = []
    private var pause = Self.pauseMin
    private(set) var due = Instant.zero

    /// Whether to ask for the lost entries now.
    func isDue(_ lost: [ClosedRange<LogIndex>], now: Instant) -> Bool { now >= due || lost != missing }

    /// Notes that the others were asked, and that these entries are still lost.
    mutating func asked(left: [ClosedRange<LogIndex>], now: Instant) {
        pause = left == missing ? min(pause * 2, Self.pauseMax) : Self.pauseMin
        missing = left
        due = left.isEmpty ? .zero : now + pause
    }
}
