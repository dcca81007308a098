import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Decides when the cleaner removes deleted messages although they are only a small part of the log. The consumer
/// state holds the id of each until then, and has a size limit.
///
/// The cleanup begins at `DeletionLimits.compactionCount` ids, and continues until half of that number is left. It
/// works in *rounds*, each of which covers the ids up to a target once.
final class DeletionCleanup: RetentionComponent {
    struct Round {
        /// The last id that the round has swept.
        var cursor: UInt64 = 0
        let target: UInt64
        /// The number of deleted ids at which the cleanup ends.
        let goal: Int
        /// The number of messages that the cleaner had removed when the round began.
        let removedBefore: Int
    }

    let context: RetentionContext
    /// Nil unless the cleanup is in progress.
    private(set) var round: Round?
    private var pausedUntil: Instant = .zero

    init(_ context: RetentionContext) { self.context = context }

    /// The target of an ordinary pass that must do the round's work; 0 for none. A sweep in id order copies less, but
    /// can grow the log until a later pass, so it needs spare space.
    var passTarget: UInt64 {
        guard let round else { return 0 }
        let isFarBelowMaxBytes = broker.retention?.maxBytes.map { log.uncutBytes(of: broker) < $0 / 2 } ?? true
        let mayGrowLog = disk.hasPlenty && !disk.isShortOfSpace && isFarBelowMaxBytes
        return mayGrowLog ? 0 : round.target
    }

    /// Begins, continues or ends the cleanup. `Cleaner.start` calls it before choosing a task.
    ///
    /// - Parameter removed: the number of messages that the cleaner has removed so far.
    func update(removed: Int) {
        let consumers = consumers
        guard let current = round else {
            let limit = tuning.deletions.compactionCount(in: consumers)
            guard consumers.deleted.count >= limit, now >= pausedUntil else { return }
            round = Round(target: appliedIndex, goal: limit / 2, removedBefore: removed)
            return
        }
        guard consumers.deleted.count > current.goal else {
            round = nil
            return
        }
        guard max(current.cursor, LogContents(broker).cutThrough) >= current.target else { return }
        if 2 * (removed - current.removedBefore) > current.goal {
            round = Round(target: appliedIndex, goal: current.goal, removedBefore: removed)
        } else {
            // A deleted marker stays while it hides earlier ones, so another round would only copy it again.
            let pause = tuning.pause(afterScanOf: log.uncutBytes(of: broker), under: broker.compaction.options)
            pausedUntil = now + max(pause, tuning.sampleInterval)
            round = nil
        }
    }

    /// Called once all carries of a sweep in id order are proposed.
    func advance(to cursor: UInt64) { round?.cursor = cursor }
}
