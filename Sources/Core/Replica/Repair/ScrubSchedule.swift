import TandemRaft
import TandemStorage

/// Spaces out the scrubber's reads so that a full scan takes a given time, unless that would exceed a given rate.
struct ScrubSchedule: Sendable {
    /// The duration of a full scan; nil disables scanning.
    let interval: Duration?
    /// The most bytes to read in one interval, in addition to as many as are appended meanwhile.
    private let bytesMax: Int
    private var roundStart: Instant
    private(set) var due: Instant?

    init(interval: Duration?, bytesMax: Int = .max, now: Instant) {
        self.interval = interval
        self.bytesMax = bytesMax
        roundStart = now
        due = interval.map { _ in now }
    }

    /// Schedules the next read after a scrub step.
    ///
    /// - Parameters:
    ///   - logBytes: the size of the log.
    ///   - appended: the bytes appended since the previous step. Without this allowance, a scan could never reach the
    ///     end of a log that grows faster than the limit.
    mutating func read(_ step: ScrubCursor.Step, of logBytes: Int, appended: Int, now: Instant) {
        guard let interval else { return }
        if step.isRoundComplete {
            // A scan ends early if the segments are mostly empty, so wait for the rest of the interval.
            due = max(now, roundStart + interval)
            roundStart = max(now, roundStart + interval)
        } else {
            let shareOfLog = Double(step.bytes) / Double(max(logBytes, 1))
            let shareOfLimit = Double(step.bytes - appended) / Double(bytesMax)
            let share = max(shareOfLog, shareOfLimit)
            due = now + .nanoseconds(Int64(Double(interval.wholeNanoseconds) * min(share, 1)))
        }
    }
}
