import TandemRaft
import TandemStorage

/// Schedules repairs: immediately at first, then with growing delays while they fail, because no peer has the lost
/// entries or the disk is full.
struct RepairBackoff: Sendable {
    private static let pauseMin = Duration.milliseconds(500)
    private static let pauseMax = Duration.seconds(10)

    /// The corruption that the last attempt has left.
    private var unrepaired: [Corruption] = []
    private var pause = Self.pauseMin
    /// When to try again; nil if the last attempt has left nothing.
    private(set) var due: Instant?

    /// Whether to repair this corruption now.
    func isDue(_ corruption: [Corruption], now: Instant) -> Bool {
        guard let due, corruption == unrepaired else { return true }
        return now >= due
    }

    /// Records a repair attempt, and the corruption that it has left.
    mutating func attempted(left: [Corruption], now: Instant) {
        pause = left == unrepaired ? min(pause * 2, Self.pauseMax) : Self.pauseMin
        unrepaired = left
        due = left.isEmpty ? nil : now + pause
    }
}
