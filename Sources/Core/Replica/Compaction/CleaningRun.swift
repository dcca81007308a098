import Consumers
import Messaging
import Raft
import Storage

/// The sizes and intervals of compaction. The simulator uses smaller ones.
package struct CleaningTuning: Sendable {
    package var isEnabled: Bool = true
    /// The target size of a block. Reading one carried message requires reading its whole block.
    package var blockBytes: Int = 128 << 10
    /// The number of bytes that one run may read. The sweep and the census each get this budget.
    package var readBytes: Int = 16 << 20
    /// The range of bytes that one run may copy. The budget grows if clients write faster than the cleaner.
    package var writeBytes: ClosedRange<Int> = (128 << 10)...(4 << 20)
    package var sampleCount: Int = 256
    package var sampleInterval: Duration = .seconds(10)
    /// The interval between censuses is one second per this many stored bytes, so they use about 1% of a core.
    package var censusBytesPerSecond: Int = 2 << 20
    /// How long the key of a removed message is remembered.
    package var keyWindow: Duration = .seconds(600)
    /// Makes one in three garbage estimates compact the whole log, even without garbage. Only the simulator sets it.
    package var carriesNeedlessly: Bool = false

    package init() {}
}

/// One bounded step of the primary's cleaner. It only reads, and returns the carries to propose.
package struct CleaningRun: Sendable {
    package struct Result: Sendable {
        /// The applied index of the state that the run used.
        let basis: UInt64
        var policyCursor: UInt64
        var target: UInt64
        var carries: [Carry] = []
        var removedMessages: Int = 0
        var isPolicyUnfinished: Bool = false
        var isBlocked: Bool = false
        /// Whether the survivors of the oldest segment don't fit on the disk.
        var lacksSpace: Bool = false
        var estimate: GarbageEstimate?
        /// The progress of the census after this run. `censusResult` is set if this run completed it.
        var census: Census?
        var censusResult: Census.Result?
    }

    let state: ReplicatedState
    let tuning: ReplicaSettings.Tuning
    /// The time used for irreversible decisions; nil if the clock is not trusted. Reports use `now` instead.
    let trustedNow: Timestamp?
    let now: Timestamp
    let cutoffs: Cutoffs
    let keysEvictedThrough: UInt64
    /// The last id for which the retention policy has been enforced.
    let policyCursor: UInt64
    /// The log index through which the current pass compacts. The pass ends once the log is cut through that index.
    let target: UInt64
    /// Like `target`, but only for this run. See `ReserveRecovery`.
    let recoveryTarget: UInt64
    let census: Census?
    let enforcesPolicy: Bool
    let takesSample: Bool
    let isShortOfSpace: Bool
    let isDiskFull: Bool
    /// How much the log can still grow; nil unless the reserve of a full disk is low.
    let spareBytes: Int?
    let mayCarry: Bool
    let writeBudget: Int

    /// The minimum fractions of garbage at which a part of the log is compacted. `cheapShare` always applies,
    /// `usualShare` once the log exceeds 1.5 times its live size, `urgentShare` when disk space is short, and
    /// `lastShare` if nothing else frees a full disk. Freeing one byte then writes at most 1/7, 2, 7 and 63 bytes.
    private static let cheapShare: Double = 7.0 / 8
    private static let usualShare: Double = 1.0 / 3
    private static let urgentShare: Double = 1.0 / 8
    private static let lastShare: Double = 1.0 / 64

    private var broker: Broker { state.broker }

    func run(in log: SegmentedLog) throws -> Result {
        let contents = LogContents(broker)
        var result = Result(basis: broker.appliedIndex, policyCursor: policyCursor, target: target)
        let cutoffs = self.cutoffs.valid(under: RetentionTerms(broker))
        var judge = RetentionJudge(state, now: trustedNow, cutoffs: cutoffs, tuning: tuning)
        judge.keysEvictedThrough = keysEvictedThrough
        // A consumer that retains the whole log may have rewound to before the policy's cursor.
        judge.policyThrough = min(policyCursor, heldAfter)
        result.census = census
        result.censusResult = try result.census?.advance(
            in: log,
            judge: judge,
            bytesMax: tuning.cleaning.readBytes,
            at: now
        )

        let stored: Int = log.bytes(after: contents.cutThrough, through: broker.appliedIndex)
        judge.isOverBudget = stored > broker.retention?.maxBytes ?? .max
        if takesSample || (enforcesPolicy && judge.isOverBudget) {
            let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.cleaning.sampleCount)
            result.estimate = estimate
            result.target = max(target, passTarget(estimate, slack: log.largestSegmentBytes) ?? 0)
        }
        var last = max(result.target, recoveryTarget)
        if enforcesPolicy {
            var policyJudge: RetentionJudge = judge
            policyJudge.policyThrough = try policyLimit(contents, log, cutoffs, &result)
            last = max(last, result.target)
            if policyJudge.policyThrough > policyCursor {
                var sweep = Sweep(log, judge: policyJudge, tuning: tuning.cleaning, writeBudget: writeBudget)
                sweep.mayCarry = mayCarry && spareBytes == nil
                result.policyCursor = max(policyCursor, try sweep.enforcePolicy(after: policyCursor))
                result.isPolicyUnfinished = result.policyCursor < policyJudge.policyThrough
                result.take(sweep)
                // Copies in id order free no segment, so on a full disk a pass in log order enforces the policy.
                if sweep.isBlocked, mayCarry { (judge, last) = (policyJudge, broker.appliedIndex) }
            }
        }
        if let id = result.censusResult?.firstOverdue { result.policyCursor = min(result.policyCursor, id - 1) }
        guard result.carries.isEmpty, last > contents.cutThrough else { return result }
        var sweep = Sweep(log, judge: judge, tuning: tuning.cleaning, writeBudget: writeBudget)
        sweep.mayCarry = mayCarry
        if let spareBytes {
            // Free one segment at a time. Carrying only some of its survivors would take the space that acks need.
            let end = log.endOfSegment(after: contents.cutThrough, through: broker.appliedIndex)
            let fits = try survivors(through: end, in: log, judge, fitIn: spareBytes)
            let awaitsTrim = log.possibleBeginning(through: LogIndex(contents.cutThrough)) != nil
            last = min(last, end)
            sweep.mayCarry = mayCarry && fits
            result.lacksSpace = !fits && !awaitsTrim
        }
        try sweep.free(through: last)
        result.take(sweep)
        return result
    }

    private func survivors(through end: UInt64, in log: SegmentedLog, _ judge: RetentionJudge, fitIn bytes: Int) throws
        -> Bool
    {
        guard log.bytes(after: LogContents(broker).cutThrough, through: end) > bytes else { return true }
        let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.cleaning.sampleCount, through: end)
        return estimate.liveBytes <= bytes
    }

    /// The log index through which to compact; nil if compaction is not worthwhile.
    private func passTarget(_ estimate: GarbageEstimate, slack: Int) -> UInt64? {
        // The index is hashed, because passes of equal length would otherwise trigger each other for ever.
        let isChosen: Bool = ((broker.appliedIndex &* 0x9E37_79B9_7F4A_7C15) >> 32).isMultiple(of: 3)
        // A log beyond `maxBytes` is also estimated during a pass, which must not extend it for ever.
        if tuning.cleaning.carriesNeedlessly, takesSample, isChosen { return broker.appliedIndex }
        let isWasteful: Bool = estimate.garbageBytes > estimate.liveBytes / 2 + slack
        if isDiskFull, estimate.garbageBytes > slack {
            return estimate.longestPrefix(withGarbageShare: Self.urgentShare, atLeast: slack)
                ?? estimate.longestPrefix(withGarbageShare: Self.lastShare)
        }
        if isShortOfSpace, estimate.hasRemovableContent || estimate.garbageBytes > slack {
            return estimate.longestPrefix(withGarbageShare: Self.urgentShare)
        }
        // Messages that are past their retention must also disappear from a log that is too small to free a segment.
        let isVisible: Bool = estimate.hasRemovableContent && estimate.storedBytes < slack
        if isWasteful || isVisible { return estimate.longestPrefix(withGarbageShare: Self.usualShare) }
        return estimate.longestPrefix(
            withGarbageShare: Self.cheapShare,
            atLeast: estimate.hasRemovableContent ? 0 : slack
        )
    }

    // MARK: The policy

    private var heldAfter: UInt64 { broker.keepHoldsLog ? state.consumers.retentionHold?.after ?? .max : .max }

    /// The last id that falls outside the policy's limits.
    private func policyLimit(_ contents: LogContents, _ log: SegmentedLog, _ cutoffs: Cutoffs, _ result: inout Result)
        throws -> UInt64
    {
        guard let policy = broker.retention else { return 0 }
        var last: UInt64 = 0
        if let most = policy.maxMessages {
            last = broker.compaction.rules.isEmpty ? try cutoff(keeping: most, contents, log) : cutoffs.unruled
        }
        if let age = policy.maxAge, let now = trustedNow?.millisecondsSinceEpoch, age < now {
            let oldest = Timestamp(millisecondsSinceEpoch: now - age)
            last = max(last, try contents.place(before: oldest, through: broker.appliedIndex, in: log))
        }
        last = min(last, heldAfter)
        if let most = policy.maxBytes, let estimate = result.estimate {
            last = max(last, limit(forBytes: Int(clamping: most), estimate, contents, log, &result.target))
        }
        guard last > contents.floor else { return last }
        return try log.endOfBatch(atOrBefore: LogIndex(last), after: LogIndex(contents.floor)).rawValue
    }

    /// The last id to remove so that only `most` messages remain.
    private func cutoff(keeping most: UInt64, _ contents: LogContents, _ log: SegmentedLog) throws -> UInt64 {
        var newer: UInt64 = broker.messageCount - contents.directory.messageCount
        guard newer < most else { return broker.excess(over: most) }
        guard broker.messageCount > most else { return 0 }
        for block in contents.directory.blocks.reversed() {
            newer += UInt64(block.summary.messageCount)
            guard newer > most else { continue }
            return try contents.read(block, in: log).items.filter(\.isMessage)[Int(newer - most) - 1].id
        }
        return 0
    }

    /// Brings the log back to `maxBytes`: by compaction if there is enough garbage, and otherwise by removing the
    /// oldest messages. Returns the last id to remove, and raises the target of the pass.
    private func limit(
        forBytes most: Int,
        _ estimate: GarbageEstimate,
        _ contents: LogContents,
        _ log: SegmentedLog,
        _ target: inout UInt64
    ) -> UInt64 {
        let refuses: Bool = broker.compaction.options.refusesWhenFull == true
        let exempt: Int = estimate.exemptBytes + min(estimate.protectedBytes, refuses ? .max : most / 2)
        // Data that the policy can't remove may exceed `maxBytes` by itself. Raise the budget in that case, to avoid
        // rewriting the log endlessly or evicting all other messages.
        let budget: Int = max(most, exempt * 3 / 2 + most / 4)
        let excess: Int = estimate.storedBytes - budget
        guard excess > 0 else { return 0 }
        let unchecked: ArraySlice<Block> =
            contents.directory.blocks[contents.directory.position(reaching: policyCursor + 1)...]

        if unchecked.isEmpty, estimate.garbageBytes * 3 < estimate.storedBytes {
            let last: UInt64 = log.index(beyond: excess - 1, after: contents.cutThrough, through: broker.appliedIndex)
            let makesProgress: Bool = (estimate.exemptBytes + estimate.protectedBytes) * 8 <= estimate.storedBytes * 7
            if makesProgress { target = max(target, last) }
            return makesProgress ? last : 0
        }
        target = max(target, estimate.shortestPrefix(withGarbageShare: Self.urgentShare, freeing: excess) ?? 0)
        // The oldest messages are in blocks. Removing them frees space only once a later pass rewrites those blocks.
        var remaining: Int = estimate.liveBytes - budget / 8 * 7
        var last: UInt64 = 0
        for block in unchecked where remaining > 0 {
            remaining -= Int(block.summary.byteCount)
            last = block.ids.upperBound
        }
        return last
    }
}

extension CleaningRun.Result {
    fileprivate mutating func take(_ sweep: Sweep) {
        carries = sweep.carries
        removedMessages = sweep.removedMessages
        isBlocked = sweep.isBlocked
    }
}
