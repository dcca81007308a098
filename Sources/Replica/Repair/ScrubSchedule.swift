import Raft
import Storage

/// Spaces out the scrubber's reads so that a full scan takes a given time.
struct ScrubSchedule: Sendable {
    /// The time for one reading of the whole log; nil: it is never read.
    let interval: Duration?
    private var roundStart: Instant
    private(set) var due: Instant?

    /// - Parameter interval: the time for one reading of the whole log; nil: it is never read.
    init(interval: Duration?, now: Instant) {
        self.interval = interval
        roundStart = now
        due = interval.map { _ in now }
    }

    /// Notes that a piece was read, of a log of this many bytes.
    mutating func read(_ step: ScrubCursor.Step, of logBytes: Int, now: Instant) {
        guard let interval else { return }
        if step.isRoundComplete {
            // A log that fills little of its files is done sooner.
            due = max(now, roundStart + interval)
            roundStart = max(now, roundStart + interval)
        } else {
            let share = Double(step.bytes) / Double(max(logBytes, 1))
            due = now + .nanoseconds(Int64(Double(interval.wholeNanoseconds) * min(share, 1)))
        }
    }
}
