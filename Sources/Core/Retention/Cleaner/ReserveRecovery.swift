import Messaging
import TandemStateMachine

/// Decides when the cleaner reclaims the reserve of a full disk.
///
/// When messages no longer fit, consumer records such as acks may still use a *reserve*, so that workers can go on.
/// Those records become garbage, but they are at the end of the log and too few for a sample to find.
/// So once the reserve is low, a pass compacts the log regardless of the estimate, and pauses when space is back.
///
/// It also decides `lendsReserve`: whether records may use the space for carries too, because no pass can help.
struct ReserveRecovery {
    /// The index through which the latest pass compacts; 0 before the first.
    private var target: UInt64 = 0
    /// The bytes that clients had appended when that pass began.
    private var appendedBefore = 0
    /// Whether the latest run had too little space to free the oldest segment.
    var isStuck = false
    /// Whether records may use the space for carries. That is the case if something else has taken part of it, and no
    /// pass can reclaim it. Only acks can then free the disk.
    private(set) var lendsReserve = false

    /// Sets a new target if a pass is due, and updates `lendsReserve`. `Cleaner.start` calls it before choosing a task.
    ///
    /// - Parameter appended: the bytes that clients have appended in this term.
    /// - Returns: 0 unless the reserve is low, and otherwise the latest target. If that is not beyond `cutThrough`, its
    ///   pass has finished, and there is nothing to compact.
    mutating func nextTarget(for state: ReplicatedState, appended: Int, on disk: any RetentionDisk) -> UInt64 {
        lendsReserve = false
        guard disk.isReserveLow else { return 0 }
        let cutThrough = LogContents(state.broker).cutThrough
        // Another pass waits until clients have appended an eighth of the reserve, so an idle cluster writes nothing.
        let hasGrown = target == 0 || appended - appendedBefore > disk.recordHeadroom / 8
        let mayHaveGarbage = state.hasRecords || !state.broker.compaction.rules.isEmpty
        if !isUnfinished(at: cutThrough), hasGrown, mayHaveGarbage {
            target = state.broker.appliedIndex
            appendedBefore = appended
        }
        lendsReserve = !disk.hasCarryReserve && (!isUnfinished(at: cutThrough) || isStuck)
        return target
    }

    /// Whether the latest pass has yet to reach its target.
    private func isUnfinished(at cutThrough: UInt64) -> Bool { target > cutThrough }
}
