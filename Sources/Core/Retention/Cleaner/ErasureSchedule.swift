import TandemBroker
import TandemRaft

/// Decides when the primary begins an erasure: a pass over the whole log, so that no disk holds removed content for
/// longer than `eraseWithin`. The pass follows from the directive, which sets `CompactionState.eraseThrough`.
///
/// With `eraseWithin: 24h`, erasures begin at least 8 hours apart, and each must finish within 12 hours.
struct ErasureSchedule {
    /// When this primary began its latest erasure; nil if it has begun none in this term.
    private var lastBegan: Instant?

    /// - Parameter hasRemovedContent: whether the log holds content to erase; nil while that is unknown.
    func isDue(_ broker: Broker, hasRemovedContent: Bool?, now: Instant) -> Bool {
        let compaction = broker.compaction
        guard let eraseWithin = compaction.options.eraseWithin, let hasRemovedContent else { return false }
        guard !LogContents(broker).isErasing else { return false }
        // An erasure rewrites all live data, so the next one waits for a third of `eraseWithin`.
        if let lastBegan, now.since(lastBegan) < .milliseconds(eraseWithin / 3) { return false }
        // The ledger does not show what a carry has already removed, but that stays in its entry until a trim. Before
        // the first carry, the `forget` directives of earlier releases may have left content up to the floor.
        let lastToErase = max(compaction.lastEntryToErase, compaction.lastCarry == nil ? broker.floor : 0)
        // The latest erasure has covered the entries up to `eraseThrough`.
        return hasRemovedContent || lastToErase > compaction.eraseThrough
    }

    /// Returns the directive to propose.
    mutating func begin(under options: RetentionOptions, _ host: any RetentionHost) -> Directive {
        assert(options.eraseWithin != nil, "an erasure needs eraseWithin")
        // A node that has not trimmed by this deadline reports `erasure-overdue`.
        let allowed = Self.allowedMilliseconds(under: options)
        lastBegan = host.now
        let deadline = Timestamp(millisecondsSinceEpoch: host.time.millisecondsSinceEpoch + allowed)
        return .beginErasure(deadline: min(deadline, .latest))
    }

    /// Whether an erasure is in progress, and has used a third of its time.
    static func isUrgent(_ broker: Broker, at time: Timestamp) -> Bool {
        guard LogContents(broker).isErasing else { return false }
        let twoThirds = allowedMilliseconds(under: broker.compaction.options) / 3 * 2
        return time.millisecondsSinceEpoch + twoThirds >= broker.compaction.erasureDeadline.millisecondsSinceEpoch
    }

    /// Half of `eraseWithin`, because finding the content and the pause between erasures may have taken the other half.
    private static func allowedMilliseconds(under options: RetentionOptions) -> UInt64 {
        (options.eraseWithin ?? 0) / 2
    }
}
