import Messaging
import TandemCoding
import TandemConsumers
import TandemRaft
import TandemStorage

/// The sizes and intervals of compaction. The simulator uses smaller ones.
package struct CleaningTuning: Sendable {
    package var isEnabled: Bool = true
    /// The target size of a block. Without the message index, reading one carried message reads its whole block.
    package var blockBytes: Int = 128 << 10
    /// The number of bytes that one run may read. The sweep and each kind of scan get this budget.
    package var readBytes: Int = 16 << 20
    /// The range of bytes that one run may copy. The budget grows if clients write faster than the cleaner.
    package var writeBytes: ClosedRange<Int> = (128 << 10)...(4 << 20)
    package var sampleCount: Int = 256
    package var sampleInterval: Duration = .seconds(10)
    /// The number of recipients above which the `UsageLedger` pools those that need no tally of their own.
    package var talliesMax: Int = 200_000
    /// How long the key of a removed message is remembered.
    package var keyWindow: Duration = .seconds(600)
    /// The same for the ID of a webhook's delivery.
    package var hookKeyWindow: Duration = .seconds(3 * 86400)
    /// Makes one in three garbage estimates compact the whole log, even without garbage. Only the simulator sets it.
    package var carriesNeedlessly: Bool = false

    package init() {}

    /// The pause after reading this many bytes that limits repeated scans to about 1% of a core. It is at most a sixth
    /// of `eraseWithin`, because an erasure may wait for the next scan.
    func pause(afterScanOf bytes: Int, under options: RetentionOptions) -> Duration {
        min(.seconds(1) * bytes / (2 << 20), options.eraseWithin.map { .milliseconds($0) / 6 } ?? .seconds(86400))
    }
}

/// One bounded step of the `Cleaner`, on the disk thread. It only reads, and returns the carries to propose.
package struct CleaningRun: Sendable {
    package struct Result: Sendable {
        /// The applied index of the state that the run used.
        let basis: UInt64
        var policyCursor: UInt64
        var target: UInt64
        var carries: [Carry] = []
        var casualties: [Casualty] = []
        var removedMessages: Int = 0
        var isPolicyUnfinished: Bool = false
        var isBlocked: Bool = false
        /// Whether the survivors of the oldest segment don't fit on the disk.
        var lacksSpace: Bool = false
        var estimate: GarbageEstimate?
        var survey: Survey?
        /// The progress of the scan after this run.
        var scan: LimitScan?
        var isScanComplete = false
    }

    /// The cleaner's progress and targets.
    struct Position {
        /// The last id for which the retention policy has been enforced.
        var policyCursor: UInt64 = 0
        /// The log index through which the current pass compacts.
        var target: UInt64 = 0
        /// Like `target`, but only for this run. See `ReserveRecovery`.
        var recoveryTarget: UInt64 = 0
    }

    /// What the run may write.
    struct Allowance {
        /// False if `Cleaner` has an obstacle to copying survivors.
        let mayCarry: Bool
        let writeBudget: Int
        /// How much the log can still grow; nil unless the reserve of a full disk is low.
        var spareBytes: Int?
        var isDiskFull = false
    }

    let steps: Set<CleanerTask.Step>
    let judge: RetentionJudge
    let tuning: CleaningTuning
    var position = Position()
    let allowance: Allowance
    /// What the steps `survey` and `scan` work on.
    var ledger: UsageLedger?
    var scan: LimitScan?

    /// The minimum fractions of garbage at which a part of the log is compacted. `cheapShare` always applies,
    /// `usualShare` once the log exceeds 1.5 times its live size, `urgentShare` when disk space is short, and
    /// `lastShare` when the disk is full. Freeing one byte then writes at most 1/7, 2, 7 and 63 bytes.
    private static let cheapShare: Double = 7.0 / 8
    private static let usualShare: Double = 1.0 / 3
    private static let urgentShare: Double = 1.0 / 8
    private static let lastShare: Double = 1.0 / 64

    /// Space for the entries that a removal appends. Without it, each removal could cause the next.
    static let removalBytes = 256

    private var state: ReplicatedState { judge.state }
    private var policyCursor: UInt64 { position.policyCursor }
    private var broker: Broker { state.broker }
    private var contents: LogContents { LogContents(broker) }

    func run(in log: SegmentedLog) throws -> Result {
        var result = Result(basis: broker.appliedIndex, policyCursor: policyCursor, target: position.target, scan: scan)
        let enforcesPolicy = steps.contains(.enforcePolicy)
        var judge = judge
        judge.cutoffs = judge.cutoffs.valid(under: RetentionSettings(broker))
        // A consumer that retains the whole log may have rewound to before the policy's cursor.
        judge.policyThrough = min(policyCursor, heldAfter)

        // 1. Measure, and choose a target if there is enough garbage.
        result.survey = ledger.map { Survey(of: $0, at: judge.reportTime, isTimeTrusted: judge.now != nil) }
        result.isScanComplete =
            try result.scan?.advance(in: log, judge: judge, bytesMax: tuning.readBytes) ?? false
        judge.isOverBudget = log.uncutBytes(of: broker) > (broker.retention?.maxBytes ?? .max)
        if try steps.contains(.sample) || (enforcesPolicy && mayRemoveForSize(in: log)) {
            let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.sampleCount)
            result.estimate = estimate
            let target = passTarget(estimate, slack: log.largestSegmentBytes) ?? fullDiskTarget(estimate, in: log)
            result.target = max(result.target, target ?? 0)
        }

        // 2. Remove the oldest messages if they fall outside the policy's limits.
        var sweepTarget = position.recoveryTarget
        if enforcesPolicy {
            var policyJudge = judge
            policyJudge.policyThrough = try policyLimit(in: log, judge.cutoffs, &result)
            if policyJudge.policyThrough > policyCursor { try enforcePolicy(with: policyJudge, in: log, &result) }
            // Blocked although it may carry, so the disk is full. Let a sweep in log order enforce the policy instead,
            // because that frees segments as it goes.
            if result.isBlocked, allowance.mayCarry {
                judge = policyJudge
                sweepTarget = broker.appliedIndex
            }
        }

        // 3. Continue the pass. A sweep does not see the carries of another, so only one of them may produce any.
        sweepTarget = max(sweepTarget, result.target)
        if result.carries.isEmpty, sweepTarget > contents.cutThrough {
            try compact(through: sweepTarget, judge, in: log, &result)
        }
        return result
    }

    private func enforcePolicy(with judge: RetentionJudge, in log: SegmentedLog, _ result: inout Result) throws {
        var sweep = Sweep(log, judge: judge, tuning: tuning, writeBudget: allowance.writeBudget)
        // Copies in id order free no segment, so they are not allowed on a full disk.
        sweep.mayCarry = allowance.mayCarry && allowance.spareBytes == nil
        result.policyCursor = max(policyCursor, try sweep.enforcePolicy(after: policyCursor))
        try sweep.absorbSmallBlocks()
        result.isPolicyUnfinished = result.policyCursor < judge.policyThrough
        result.add(sweep)
    }

    private func compact(through target: UInt64, _ judge: RetentionJudge, in log: SegmentedLog, _ result: inout Result)
        throws
    {
        var last = target
        var sweep = Sweep(log, judge: judge, tuning: tuning, writeBudget: allowance.writeBudget)
        sweep.mayCarry = allowance.mayCarry
        if let spareBytes = allowance.spareBytes {
            // Free one segment at a time. Carrying only some of its survivors would take the space that acks need.
            let end = log.endOfSegment(after: contents.cutThrough, through: broker.appliedIndex)
            let fits = try survivors(through: end, in: log, judge, fitIn: spareBytes)
            last = min(last, end)
            sweep.mayCarry = allowance.mayCarry && fits
            result.lacksSpace = !fits && !awaitsTrim(log)
        }
        try sweep.compact(through: last)
        result.add(sweep)
    }

    private func survivors(through end: UInt64, in log: SegmentedLog, _ judge: RetentionJudge, fitIn bytes: Int) throws
        -> Bool
    {
        guard log.bytes(after: contents.cutThrough, through: end) > bytes else { return true }
        let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.sampleCount, through: end)
        return estimate.liveBytes <= bytes
    }

    /// The log index through which to compact; nil if compaction is not worthwhile.
    private func passTarget(_ estimate: GarbageEstimate, slack: Int) -> UInt64? {
        // The index is hashed, because passes of equal length would otherwise trigger each other for ever.
        let isChosen = ((broker.appliedIndex &* 0x9E37_79B9_7F4A_7C15) >> 32).isMultiple(of: 3)
        // A log beyond `maxBytes` is also estimated during a pass, which must not extend it for ever.
        if tuning.carriesNeedlessly, steps.contains(.sample), isChosen { return broker.appliedIndex }
        let isWasteful = estimate.garbageBytes > estimate.liveBytes / 2 + slack
        if allowance.isDiskFull, estimate.garbageBytes > slack {
            return estimate.longestPrefix(withGarbageShare: Self.urgentShare, atLeast: slack)
                ?? estimate.longestPrefix(withGarbageShare: Self.lastShare)
        }
        if judge.isShortOfSpace, estimate.hasRemovableContent || estimate.garbageBytes > slack {
            return estimate.longestPrefix(withGarbageShare: Self.urgentShare)
        }
        // Messages that are past their retention must also disappear from a log that is too small to free a segment.
        let isVisible = estimate.hasRemovableContent && estimate.storedBytes < slack
        if isWasteful || isVisible { return estimate.longestPrefix(withGarbageShare: Self.usualShare) }
        return estimate.longestPrefix(
            withGarbageShare: Self.cheapShare,
            atLeast: estimate.hasRemovableContent ? 0 : slack
        )
    }

    /// Frees any space at any cost while the disk is full. Otherwise a small queue beside much live data would drain,
    /// but never accept a job again. Each such pass removes messages or finishes a segment, so the passes end.
    private func fullDiskTarget(_ estimate: GarbageEstimate, in log: SegmentedLog) -> UInt64? {
        guard allowance.isDiskFull, steps.contains(.sample), !awaitsTrim(log) else { return nil }
        // The entries that are cut take space until the rest of their segment is cut too.
        let end = log.endOfSegment(after: contents.cutThrough, through: broker.appliedIndex)
        let isPartlyCut = log.bytes(after: 0, through: contents.cutThrough) > log.largestSegmentBytes / 64
        if isPartlyCut, end < broker.appliedIndex { return end }
        return estimate.hasRemovableContent ? estimate.longestPrefix(withGarbageShare: 0) : nil
    }

    private func awaitsTrim(_ log: SegmentedLog) -> Bool {
        log.possibleBeginning(through: LogIndex(contents.cutThrough)) != nil
    }

    // MARK: The policy

    private var heldAfter: UInt64 { broker.keepHoldsLog ? state.consumers.retentionHold?.after ?? .max : .max }

    /// Returns the last id that falls outside the policy's limits. Raises the target if `maxBytes` needs a pass.
    private func policyLimit(in log: SegmentedLog, _ cutoffs: Cutoffs, _ result: inout Result) throws -> UInt64 {
        guard let policy = broker.retention else { return 0 }
        let cutoff = PolicyCutoff(broker: broker, log: log, scanned: state.exemptsFromPolicy ? cutoffs.unruled : nil)
        // A consumer that holds the log suspends these limits, but not `maxBytes`.
        var last = min(try cutoff.last(under: policy, now: judge.now), heldAfter)
        if let most = policy.maxBytes, let estimate = result.estimate {
            let plan = try plan(toFit: sizeBudget(maxBytes: Int(clamping: most), estimate), estimate, in: log)
            last = max(last, plan.removeThrough)
            result.target = max(result.target, plan.compactThrough)
        }
        guard last > contents.floor else { return last }
        return try log.endOfBatch(atOrBefore: LogIndex(last), after: LogIndex(contents.floor)).rawValue
    }

    /// Whether the log exceeds `maxBytes` by more than a part of its oldest batch.
    private func mayRemoveForSize(in log: SegmentedLog) throws -> Bool {
        guard let maxBytes = broker.retention?.maxBytes else { return false }
        let excess = log.uncutBytes(of: broker) - Int(clamping: maxBytes)
        return try excess > 0 && endOfPrefix(freeing: excess, in: log) > contents.cutThrough
    }

    /// The last entry to remove so that the log shrinks by `excess` bytes. A batch that crosses the limit stays.
    private func endOfPrefix(freeing excess: Int, in log: SegmentedLog) throws -> UInt64 {
        let bytes = excess + Self.removalBytes
        let last = log.index(beyond: bytes - 1, after: contents.cutThrough, through: broker.appliedIndex)
        guard last > contents.floor else { return last }
        return try log.endOfBatch(atOrBefore: LogIndex(last), after: LogIndex(contents.floor)).rawValue
    }

    /// The size that the log may have. It exceeds `maxBytes` if data that the policy can't remove nearly fills that,
    /// because the cleaner would otherwise rewrite the log endlessly or evict all other messages.
    private func sizeBudget(maxBytes: Int, _ estimate: GarbageEstimate) -> Int {
        // Unhandled messages may fill half of `maxBytes`, or any amount if a full recipient refuses its senders.
        let protectedMax = broker.compaction.options.refusesWhenFull == true ? Int.max : maxBytes / 2
        let unremovable = estimate.exemptBytes + min(estimate.protectedBytes, protectedMax)
        return max(maxBytes, unremovable * 3 / 2 + maxBytes / 4)
    }

    /// How to shrink the log to a budget: the last id that the policy removes, and the target of a pass. 0 means none.
    private func plan(toFit budget: Int, _ estimate: GarbageEstimate, in log: SegmentedLog) throws
        -> (removeThrough: UInt64, compactThrough: UInt64)
    {
        let excess = estimate.storedBytes - budget
        guard excess > 0 else { return (0, 0) }
        let blocksAfterCursor = contents.directory.blocks(reaching: policyCursor + 1)
        let hasLittleGarbage = estimate.garbageBytes * 3 < estimate.storedBytes

        // The oldest messages are still in their own entries, so removing and compacting one prefix frees the excess.
        if blocksAfterCursor.isEmpty, hasLittleGarbage {
            let wouldCopyNearlyAll = (estimate.exemptBytes + estimate.protectedBytes) * 8 > estimate.storedBytes * 7
            let last = try endOfPrefix(freeing: excess, in: log)
            return wouldCopyNearlyAll ? (0, 0) : (last, last)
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
        return (last, estimate.shortestPrefix(withGarbageShare: Self.urgentShare, freeing: excess) ?? 0)
    }
}

extension CleaningRun.Result {
    /// The carries, with the totals that they add to these consumers.
    func carries(countedIn consumers: ConsumerState, at time: Timestamp) -> [Carry] {
        guard !casualties.isEmpty else { return carries }
        return carries.map { carry in
            let first = partitionPoint(casualties.count) { casualties[$0].id >= carry.ids.lowerBound }
            let lost = casualties[first...].prefix { $0.id <= carry.ids.upperBound }
            var counted = carry
            counted.totals = consumers.totals(of: Array(lost), at: time)
            return counted
        }
    }

    fileprivate mutating func add(_ sweep: Sweep) {
        carries = sweep.carries
        casualties = sweep.casualties.sorted { $0.id < $1.id }
        removedMessages = sweep.removedMessages
        isBlocked = sweep.isBlocked
    }
}
