/// What the `Cleaner` does next. The choice is a pure function of the recent events and the work that is due.
/// `Cleaner.start` fills in a `Situation`, calls `next`, and performs the task.
enum CleanerTask: Equatable {
    case rest
    case beginErasure
    /// Tells a witness the new floor, because it can't read the carries.
    case announceFloor
    case run(Set<Step>)

    /// A part of a `CleaningRun`.
    enum Step {
        /// Makes a `Survey` of the ledger.
        case survey
        /// Continues a `LimitScan`.
        case scan
        /// Makes a `GarbageEstimate`.
        case sample
        /// Removes the oldest messages that exceed the cluster's policy.
        case enforcePolicy
        /// Continues the pass.
        case compact
        /// Continues the round of a `DeletionCleanup`. It is due only between passes.
        case removeDeleted
    }

    /// An event after which the cleaner chooses its next task.
    enum Wakeup: CaseIterable {
        /// The periodic check, once a second.
        case tick
        /// Clients have written a quarter of a segment. Under heavy load, that is long before the next tick.
        case growth
        /// A run has advanced, or must be repeated under new rules.
        case progress
        /// A run has ended, with or without progress.
        case result
        /// The log was trimmed, or the free space has changed.
        case space
        /// A periodic update of the ledger has finished.
        case ledger
    }

    /// What the cleaner observes while no run is in flight and all of its proposals are applied.
    struct Situation {
        var wakeups: Set<Wakeup>
        /// The steps that have work to do.
        var due: Set<Step> = []
        var isErasureDue = false
        var isFloorUnannounced = false
        /// Whether the last run could not continue, for example because the disk is full.
        var isBlocked = false
        /// Whether clients write faster than the pass frees the log, so that they are slowed down.
        var isBehind = false
    }

    /// A run without progress causes no further one, except to continue a scan. An idle cleaner therefore stops.
    static func next(in situation: Situation) -> CleanerTask {
        if situation.isErasureDue { return .beginErasure }
        if situation.isFloorUnannounced { return .announceFloor }
        let isCompacting = situation.due.contains(.compact)
        var steps = situation.due
        // A pass would outdate the sample.
        if isCompacting { steps.remove(.sample) }
        // Clients wait for a pass that is behind.
        if situation.isBehind { steps.remove(.scan) }
        // Work that is due begins only after an event that could let it get further than last time.
        let mayAdvance = situation.wakeups.contains { wakeup in
            switch wakeup {
            case .tick, .growth, .progress: true
            case .result: steps.contains(.scan)
            case .space: isCompacting
            // A run that only measures is never blocked, so it would hide that the last one was.
            case .ledger: !isCompacting && !situation.isBlocked
            }
        }
        return mayAdvance && !steps.isEmpty ? .run(steps) : .rest
    }
}
