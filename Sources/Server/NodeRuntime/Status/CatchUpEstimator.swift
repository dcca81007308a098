import TandemAPI
import TandemRaft

/// Reports the progress of a catch-up, and estimates the remaining time from the recent rate.
struct CatchUpEstimator {
    /// The stages overlap, but finish in this order.
    private enum Stage: String, CaseIterable {
        case copying
        case applying
        case indexing
    }

    private struct Sample {
        let time: Instant
        /// The last entry before the log. A snapshot moves it, and the entries that it skips took no time.
        let base: UInt64
        /// How many entries each stage has left. New writes add to them, so the estimate includes the write load.
        let remaining: [Stage: UInt64]
    }

    /// The rate is measured since `older`, which `newer` replaces after each `window`.
    private var samples: (older: Sample, newer: Sample)?

    private static let window = Duration.seconds(5)
    /// A shorter measurement gives no estimate.
    private static let measurementMin = Duration.seconds(1)

    /// Records the node's positions, and returns its progress; nil if it is up to date.
    ///
    /// - Parameter indexed: the last entry in the message index; nil if the node has no index.
    mutating func update(_ status: ReplicaStatus, indexed: UInt64?, now: Instant) -> ClusterStatus.CatchUp? {
        guard let goal = status.catchUpGoal ?? (status.isIndexing ? status.appliedIndex : nil) else {
            samples = nil
            return nil
        }
        let base = min(max(status.oldestIndex, 1) - 1, goal)
        var positions: [Stage: UInt64] = [.copying: status.lastIndex, .applying: status.appliedIndex]
        positions[.indexing] = indexed
        let remaining = positions.mapValues { goal - min(max($0, base), goal) }
        let current = Sample(time: now, base: base, remaining: remaining)
        let earlier = record(current)
        let unfinished = Stage.allCases.filter { remaining[$0, default: 0] > 0 }
        guard let stage = unfinished.first else { return nil }
        let estimates = unfinished.map { Self.secondsLeft(in: $0, from: earlier, to: current) }
        // The slowest stage decides. A later stage without a rate may only be waiting for the current one.
        let secondsLeft: UInt64? = estimates[0] == nil ? nil : estimates.compactMap { $0 }.max()
        return ClusterStatus.CatchUp(
            stage: stage.rawValue,
            doneEntries: goal - base - remaining[stage, default: 0],
            totalEntries: goal - base,
            secondsLeft: secondsLeft
        )
    }

    /// Returns the sample to compare the current one with.
    private mutating func record(_ current: Sample) -> Sample {
        guard let known = samples, known.newer.base == current.base else {
            samples = (current, current)
            return current
        }
        guard current.time.since(known.newer.time) >= Self.window else { return known.older }
        samples = (known.newer, current)
        return known.newer
    }

    /// Nil if the measurement is too short, or the stage came no closer to its end.
    private static func secondsLeft(in stage: Stage, from earlier: Sample, to current: Sample) -> UInt64? {
        let elapsed = current.time.since(earlier.time)
        let before = earlier.remaining[stage, default: 0]
        let left = current.remaining[stage, default: 0]
        guard elapsed >= measurementMin, left < before else { return nil }
        let seconds: Double = elapsed / Duration.seconds(1)
        let estimate = seconds * Double(left) / Double(before - left)
        // The limit keeps the conversion from trapping.
        return UInt64(min(estimate, Double(UInt32.max)).rounded(.up))
    }
}
