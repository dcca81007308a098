import Messaging
import Raft

/// Decides when the primary begins an erasure: a pass over the whole log, so that no disk holds removed content for
/// longer than `eraseWithin`. The pass follows from the directive, which sets `CompactionState.eraseThrough`.
struct ErasureSchedule {
    private var isDue = false
    private var lastBegan: Instant?

    mutating func update(hasRemovedContent: Bool, _ broker: Broker) {
        let compaction = broker.compaction
        guard compaction.options.eraseWithin != nil else { return }
        // Removed content stays in its entry until a trim. Before the first carry, that is any entry up to the floor.
        let residue = max(compaction.residue, compaction.lastCarry == nil ? broker.floor : 0)
        let needsErasure = hasRemovedContent || residue > compaction.eraseThrough
        isDue = needsErasure && !LogContents(broker).isErasing
    }

    /// An erasure rewrites all live data, so the next one waits for a third of `eraseWithin`.
    func mayBegin(under options: RetentionOptions, now: Instant) -> Bool {
        guard isDue, let lastBegan else { return isDue }
        return now.since(lastBegan) >= .milliseconds((options.eraseWithin ?? 0) / 3)
    }

    /// Returns the directive to propose; nil if an operator has turned erasure off meanwhile.
    mutating func begin(under options: RetentionOptions, _ clock: ClockMonitor) -> Directive? {
        isDue = false
        guard let time = options.eraseWithin else { return nil }
        lastBegan = clock.now
        let deadline = Timestamp(millisecondsSinceEpoch: clock.time.millisecondsSinceEpoch + time / 2)
        return .beginErasure(deadline: min(deadline, .latest))
    }
}
