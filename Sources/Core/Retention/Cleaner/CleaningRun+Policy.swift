import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

// Finds the last id that the cluster's policy removes. `PolicyCutoff` does that for `maxMessages` and `maxAge`.
// `maxBytes` limits the log itself, including its garbage, so a `SizePlan` both removes messages and starts a pass.
//
// `run` calls `policyLimit`. For example, a log of 12 GB with `maxBytes` of 10 GB:
//
// - With no blocks and little garbage, the plan removes and compacts the oldest 2 GB.
// - With 5 GB of garbage, it removes no message, and compacts a prefix that holds 2 GB of that garbage.
extension CleaningRun {
    /// Space for the entries that a removal appends. Without it, each removal could cause the next.
    static let removalBytes = 256

    /// How to shrink the log to a budget. The defaults do nothing, because ids and indexes begin at 1.
    private struct SizePlan {
        /// The last id that the policy removes.
        var removeThrough: UInt64 = 0
        /// The target of a pass.
        var compactThrough: UInt64 = 0
    }

    /// Lowers an id to the last one that all `keep` consumers have handled, if they hold the whole log (`--keep log`).
    func withinHold(_ id: UInt64) -> UInt64 {
        guard broker.keepHoldsLog, let hold = state.consumers.retentionHold else { return id }
        return min(id, hold.after)
    }

    /// Returns the last id that falls outside the policy's limits. Raises the target if `maxBytes` needs a pass.
    func policyLimit(in log: SegmentedLog, _ cutoffs: Cutoffs, _ result: inout Result) throws -> UInt64 {
        guard let policy = broker.retention else { return 0 }
        // If a rule or a cleanup exempts some messages from the policy, only a limit scan can count the others.
        let cutoff = PolicyCutoff(broker: broker, log: log, scanned: state.exemptsFromPolicy ? cutoffs[.policy] : nil)
        // A consumer that holds the log suspends these limits, but not `maxBytes`.
        var last = withinHold(try cutoff.last(under: policy, now: judge.now))
        if let most = policy.maxBytes, let estimate = result.estimate {
            let plan = try plan(toFit: sizeBudget(maxBytes: Int(clamping: most), estimate), estimate, in: log)
            last = max(last, plan.removeThrough)
            result.target = max(result.target, plan.compactThrough)
        }
        return try endOfWholeBatches(through: last, in: log)
    }

    /// Whether the log exceeds `maxBytes` by more than a part of its oldest batch.
    func mayRemoveForSize(in log: SegmentedLog) throws -> Bool {
        guard let maxBytes = broker.retention?.maxBytes else { return false }
        let excess = log.uncutBytes(of: broker) - Int(clamping: maxBytes)
        return try excess > 0 && endOfPrefix(freeing: excess, in: log) > contents.cutThrough
    }

    /// The last entry to remove so that the log shrinks by `excess` bytes. A batch that crosses the limit stays.
    private func endOfPrefix(freeing excess: Int, in log: SegmentedLog) throws -> UInt64 {
        let bytes = excess + Self.removalBytes
        let last = log.index(beyond: bytes - 1, after: contents.cutThrough, through: broker.appliedIndex)
        return try endOfWholeBatches(through: last, in: log)
    }

    /// Lowers an id so that it splits no batch. Up to the floor, the log has blocks instead of batches.
    private func endOfWholeBatches(through last: UInt64, in log: SegmentedLog) throws -> UInt64 {
        guard last > contents.floor else { return last }
        return try log.endOfBatch(atOrBefore: LogIndex(last), after: LogIndex(contents.floor)).rawValue
    }

    /// The size that the log may have. It exceeds `maxBytes` if data that the policy can't remove nearly fills that,
    /// because the cleaner would otherwise rewrite the log endlessly or evict all other messages.
    private func sizeBudget(maxBytes: Int, _ estimate: GarbageEstimate) -> Int {
        // Unhandled messages may fill half of `maxBytes`, or any amount if a full recipient refuses its senders.
        let dropsWhenFull = broker.compaction.options.dropsWhenFull
        let protected = dropsWhenFull ? min(estimate.protectedBytes, maxBytes / 2) : estimate.protectedBytes
        let unremovable = estimate.exemptBytes + protected
        // Leave space for garbage among the unremovable data, and a quarter of `maxBytes` for all other messages.
        return max(maxBytes, unremovable * 3 / 2 + maxBytes / 4)
    }

    /// Chooses what to remove and what to compact, so that the log shrinks to `budget` bytes.
    private func plan(toFit budget: Int, _ estimate: GarbageEstimate, in log: SegmentedLog) throws -> SizePlan {
        let excess = estimate.storedBytes - budget
        guard excess > 0 else { return SizePlan() }
        let blocksAfterCursor = contents.directory.blocks(reaching: policyCursor + 1)
        let hasLittleGarbage = estimate.garbageBytes * 3 < estimate.storedBytes

        // The oldest messages are still in their own entries, so removing and compacting one prefix frees the excess.
        if blocksAfterCursor.isEmpty, hasLittleGarbage {
            let wouldCopyNearlyAll = (estimate.exemptBytes + estimate.protectedBytes) * 8 > estimate.storedBytes * 7
            let last = try endOfPrefix(freeing: excess, in: log)
            return wouldCopyNearlyAll ? SizePlan() : SizePlan(removeThrough: last, compactThrough: last)
        }
        // Otherwise compact the garbage, and remove the oldest blocks until the live data is 7/8 of the budget. Their
        // space becomes garbage for a later pass.
        var liveExcess = estimate.liveBytes - budget / 8 * 7
        var last: UInt64 = 0
        for block in blocksAfterCursor {
            guard liveExcess > 0 else { break }
            liveExcess -= Int(block.summary.byteCount)
            last = block.ids.upperBound
        }
        let target = estimate.shortestPrefix(withGarbageShare: Self.urgentShare, freeing: excess)
        return SizePlan(removeThrough: last, compactThrough: target ?? 0)
    }
}
