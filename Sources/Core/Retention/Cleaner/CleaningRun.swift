import TandemBroker
import TandemCoding
import TandemConsumers
import TandemRaft
import TandemStateMachine
package import TandemStorage

/// One bounded step of the `Cleaner`, on the disk thread. It only reads, and returns the carries to propose.
///
/// `run` has four parts: measure, enforce the cluster policy, continue the pass, and remove deleted messages.
/// `CleaningRun+Target.swift` decides how far a pass goes, and `CleaningRun+Policy.swift` how far the policy removes.
/// A `Sweep` makes carries.
package struct CleaningRun: Sendable {
    /// What the run has found and made. `Cleaner.finish` adopts the parts that are still valid.
    package struct Result: Sendable {
        /// The applied index of the state that the run used.
        let basis: UInt64
        /// The `Position` after these carries.
        var policyCursor: UInt64
        var target: UInt64
        /// Nil unless the run has swept for a `DeletionCleanup`.
        var deletionCursor: UInt64?
        var carries: [Carry] = []
        /// The unhandled jobs that the carries remove, in id order.
        var casualties: [Casualty] = []
        var removedMessages: Int = 0
        /// Whether the policy's cursor has yet to reach its cutoff.
        var isPolicyUnfinished: Bool = false
        /// Whether the sweep stopped at a survivor that it may not copy.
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
        /// The log index through which the current pass compacts. There is no pass unless it is after `cutThrough`.
        var target: UInt64 = 0
        /// A further target for this run only, from `ReserveRecovery` or `DeletionCleanup`; 0 for none.
        var temporaryTarget: UInt64 = 0
        /// What the step `removeDeleted` works on.
        var deletions: DeletionCleanup.Round?
    }

    /// What the run may write.
    struct Allowance {
        /// False if survivors may not be copied now, because a pair lacks its backup or a trim is delayed.
        let mayCarry: Bool
        /// How many bytes it may copy.
        let writeBudget: Int
        /// How much the log can still grow; nil unless the reserve of a full disk is low.
        var spareBytes: Int?
        /// Whether the disk refuses messages.
        var isDiskFull = false

        var isReserveLow: Bool { spareBytes != nil }
    }

    /// The parts of the work that are due.
    let steps: Set<CleanerTask.Step>
    /// Decides which items survive, from the run's copy of the applied state.
    let judge: RetentionJudge
    let tuning: RetentionTuning
    var position = Position()
    let allowance: Allowance
    /// What the steps `survey` and `scan` work on.
    var ledger: UsageLedger?
    var scan: LimitScan?
    /// Whether the run only measures, because an erasure must wait for a scan.
    var awaitsCutoffs = false

    var state: ReplicatedState { judge.state }
    var policyCursor: UInt64 { position.policyCursor }
    var broker: Broker { state.broker }
    var contents: LogContents { LogContents(broker) }

    package func run(in log: SegmentedLog) throws -> Result {
        var result = Result(basis: broker.appliedIndex, policyCursor: policyCursor, target: position.target, scan: scan)
        var judge = judge
        judge.cutoffs = judge.cutoffs.valid(under: RetentionSettings(broker))
        // The policy removes the ids up to `policyThrough`. That is its cursor, unless a consumer that holds the log
        // (`--keep log`) has rewound to before it.
        judge.policyThrough = withinHold(policyCursor)

        // 1. Measure, and choose a target if there is enough garbage.
        try surveyAndScan(with: judge, in: log, &result)
        guard !awaitsCutoffs else { return result }
        if let maxBytes = broker.retention?.maxBytes { judge.isOverBudget = log.uncutBytes(of: broker) > maxBytes }
        if try needsSample(of: log) { try sample(with: judge, in: log, &result) }

        // 2. Remove the oldest messages if they fall outside the policy's limits.
        var sweepTarget = position.temporaryTarget
        if steps.contains(.enforcePolicy) {
            // Unlike `judge`, this one removes the messages between the policy's cursor and its new cutoff.
            var policyJudge = judge
            policyJudge.policyThrough = try policyLimit(in: log, judge.cutoffs, &result)
            if policyJudge.policyThrough > policyCursor { try enforcePolicy(with: policyJudge, in: log, &result) }
            let isBlockedByFullDisk = result.isBlocked && allowance.mayCarry
            if isBlockedByFullDisk {
                // Let a sweep in log order enforce the policy instead, because that frees segments as it goes.
                judge = policyJudge
                sweepTarget = broker.appliedIndex
            }
        }

        // 3. Continue the pass. A sweep does not see the carries of another, so only one of them may produce any.
        sweepTarget = max(sweepTarget, result.target)
        let isPassUnfinished = sweepTarget > contents.cutThrough
        if isPassUnfinished, result.carries.isEmpty { try compact(through: sweepTarget, judge, in: log, &result) }

        // 4. Remove deleted messages, unless a pass does that.
        if let round = position.deletions, !isPassUnfinished, result.carries.isEmpty {
            try removeDeleted(in: round, judge, in: log, &result)
        }
        return result
    }

    // MARK: Measuring

    /// Surveys `ledger` and continues `scan`, if the run has them.
    private func surveyAndScan(with judge: RetentionJudge, in log: SegmentedLog, _ result: inout Result) throws {
        result.survey = ledger.map { Survey(of: $0, at: judge.reportTime, isTimeTrusted: judge.now != nil) }
        result.isScanComplete = try result.scan?.advance(in: log, judge: judge, bytesMax: tuning.readBytes) ?? false
    }

    /// The policy also needs an estimate, to plan how the log gets back within `maxBytes`.
    private func needsSample(of log: SegmentedLog) throws -> Bool {
        try steps.contains(.sample) || (steps.contains(.enforcePolicy) && mayRemoveForSize(in: log))
    }

    /// Estimates the garbage, and raises the target if a pass is worthwhile.
    private func sample(with judge: RetentionJudge, in log: SegmentedLog, _ result: inout Result) throws {
        let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.sampleCount)
        result.estimate = estimate
        let target = passTarget(estimate, slack: log.largestSegmentBytes) ?? fullDiskTarget(estimate, in: log)
        if let target { result.target = max(result.target, target) }
    }

    // MARK: Sweeping

    /// Sweeps in id order, from the policy's cursor towards `judge.policyThrough`.
    private func enforcePolicy(with judge: RetentionJudge, in log: SegmentedLog, _ result: inout Result) throws {
        var sweep = Sweep(log, judge: judge, tuning: tuning, writeBudget: allowance.writeBudget)
        // Copies in id order free no segment, so they are not allowed on a full disk.
        sweep.mayCarry = allowance.mayCarry && !allowance.isReserveLow
        result.policyCursor = max(policyCursor, try sweep.enforcePolicy(after: policyCursor))
        try sweep.absorbSmallBlocks()
        result.isPolicyUnfinished = result.policyCursor < judge.policyThrough
        result.add(sweep)
    }

    /// Sweeps in id order, from the round's cursor towards its target.
    private func removeDeleted(
        in round: DeletionCleanup.Round,
        _ judge: RetentionJudge,
        in log: SegmentedLog,
        _ result: inout Result
    ) throws {
        var sweep = Sweep(log, judge: judge, tuning: tuning, writeBudget: allowance.writeBudget)
        sweep.mayCarry = allowance.mayCarry
        result.deletionCursor = try sweep.removeDeleted(after: round.cursor, through: round.target)
        result.add(sweep)
    }

    /// Sweeps in log order, from `cutThrough` towards the target.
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

    /// Whether the survivors up to the entry `end` fit in this many bytes. It samples them only if that is in doubt.
    private func survivors(through end: UInt64, in log: SegmentedLog, _ judge: RetentionJudge, fitIn bytes: Int) throws
        -> Bool
    {
        guard log.bytes(after: contents.cutThrough, through: end) > bytes else { return true }
        let estimate = try GarbageEstimate(log, judge: judge, sampleCount: tuning.sampleCount, through: end)
        return estimate.liveBytes <= bytes
    }

    /// Whether a trim is about to free a segment.
    func awaitsTrim(_ log: SegmentedLog) -> Bool {
        log.possibleBeginning(through: LogIndex(contents.cutThrough)) != nil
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
