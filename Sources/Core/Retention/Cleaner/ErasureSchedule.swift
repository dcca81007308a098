import Messaging
import TandemRaft

/// Decides when the primary begins an erasure: a pass over the whole log, so that no disk holds removed content for
/// longer than `eraseWithin`. The pass follows from the directive, which sets `CompactionState.eraseThrough`.
struct ErasureSchedule {
    private var lastBegan: Instant?

    /// - Parameter hasRemovedContent: whether the log holds content to erase; nil while that is unknown.
    func isDue(_ broker: Broker, hasRemovedContent: Bool?, now: Instant) -> Bool {
        let compaction = broker.compaction
        guard let time = compaction.options.eraseWithin, let hasRemovedContent, !LogContents(broker).isErasing else {
            return false
        }
        // An erasure rewrites all live data, so the next one waits for a third of `eraseWithin`.
        if let lastBegan, now.since(lastBegan) < .milliseconds(time / 3) { return false }
        // Removed content stays in its entry until a trim. Before the first carry, that is any entry up to the floor.
        let lastToErase = max(compaction.lastEntryToErase, compaction.lastCarry == nil ? broker.floor : 0)
        return hasRemovedContent || lastToErase > compaction.eraseThrough
    }

    /// Returns the directive to propose.
    mutating func begin(under options: RetentionOptions, _ host: any RetentionHost) -> Directive {
        let time = options.eraseWithin ?? 0
        lastBegan = host.now
        let deadline = Timestamp(millisecondsSinceEpoch: host.time.millisecondsSinceEpoch + time / 2)
        return .beginErasure(deadline: min(deadline, .latest))
    }
}
