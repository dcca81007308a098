import Messaging
import TandemCoding
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// The primary's cleaner. Nodes can delete only a prefix of the log, so the cleaner frees a prefix by appending the
/// items that are still needed again, in *carries*. `LogContents` has a diagram of the positions named here.
///
/// A *pass* compacts the log through a target index. It consists of bounded *runs*, and only one is in flight:
///
/// 1. After a wakeup, `start` waits until earlier carries are applied, and asks `CleanerTask` what to do. It sends a
///    `CleaningRun` with a copy of the applied state to the disk thread, while the replica continues to serve clients.
/// 2. Outside a pass, the run may sample the log (`GarbageEstimate`). If a prefix has enough garbage, its end becomes
///    the target. An erasure, the policy's `maxBytes` and a full disk (`ReserveRecovery`) also set targets.
/// 3. A `Sweep` reads from `cutThrough` towards the target until its budget is spent. It packs the items that
///    `RetentionJudge` keeps into carries. Whatever a carry omits is removed.
/// 4. `finish` proposes the carries. It discards them if `RemovalFence` has seen a change since step 1 that could make
///    an omitted message live again, or if the leadership has changed. Any later change follows the carries in the log,
///    and the dispatcher learns of each carry at once.
/// 5. Every node applies the carries, which advances `cutThrough`. Runs repeat until it reaches the target.
/// 6. Every node trims its own log through `cutThrough` (`LogTrimmer`). Only this step frees disk space.
///
/// Runs also take `Measurements` and enforce the cluster's policy, with or without a pass. The cleaner
/// stores nothing: a new primary continues from the carries in the log.
final class Cleaner: RetentionComponent {
    private struct Pass {
        /// The bytes that the pass must still carry to keep pace with the clients.
        var debt = 0
        /// Whether the log has outgrown its bound, so that clients must be slowed down.
        var isBehind = false
    }

    /// The state that lasts for one term as leader.
    private struct TermState {
        /// The index since which this node leads; nil if it does not.
        let since: LogIndex?
        let measurements: Measurements
        /// A pass lasts until `cutThrough` reaches this index and `ReserveRecovery` needs no more space.
        var target: UInt64 = 0
        var pass: Pass?
        /// The value of `measurements.appended` when the cleaner last chose a task.
        var reviewedGrowth = 0
        /// Why the last run could not continue.
        var obstacle: CleaningStatus.Obstacle?
        var erasure = ErasureSchedule()
        var recovery = ReserveRecovery()
        /// The last id for which the policy was enforced under `policySettings`.
        var policyCursor: UInt64 = 0
        var policySettings = RetentionSettings()
        /// Whether the next run enforces the policy.
        var isPolicyDue = false
        /// The floor that was last announced to witnesses.
        var announcedFloor: UInt64 = 0
    }

    let context: RetentionContext
    private let fence: RemovalFence
    private let quotas: Quotas
    private let usage: UsageTracker
    private var term: TermState

    // The remaining state lasts as long as the process. A run, for example, can outlast the term that started it.

    private(set) var isRunning = false
    /// The events since the cleaner last chose a task.
    private var wakeups: Set<CleanerTask.Wakeup> = []
    /// The time of the last periodic check that found no obstacle.
    private var unblockedAt = Instant.zero
    /// The counters of the status.
    private var totals = CleaningStatus()

    /// A run carries this fraction of the debt. A client's write waits for the carries ahead of it, so many small runs
    /// delay it less than one run that catches up after a burst.
    private static let debtDivisor = 32
    private static let usualTrimDelay = Duration.seconds(60)

    init(fence: RemovalFence, usage: UsageTracker, quotas: Quotas) {
        context = fence.context
        self.fence = fence
        self.quotas = quotas
        self.usage = usage
        term = TermState(since: nil, measurements: Measurements(usage))
    }

    private var hasWitness: Bool { node.membership.members.contains { $0.kind == .witness } }
    private var pass: Pass? { term.since == node.leadingSince ? term.pass : nil }

    var isAwake: Bool { !wakeups.isEmpty }
    var isAtRest: Bool { !isRunning && !isFreeingSpace }
    var isBehind: Bool { pass?.isBehind ?? false }
    /// Whether a pass is about to free disk space.
    var isFreeingSpace: Bool { pass != nil && term.obstacle == nil }
    /// Whether records may use the space reserved for carries, because no pass could make use of it.
    var lendsReserve: Bool { !isEnabled || term.recovery.lendsReserve }

    var status: CleaningStatus {
        var status = totals
        status.usage = term.measurements.survey?.usage
        status.overbookedRecipients = term.measurements.survey?.overbooked ?? []
        status.liveBytes = term.measurements.liveBytes
        status.isCleaning = pass != nil
        // Hide a short trim delay. It is normal while a member catches up after a restart, and needs no operator.
        let isUsualDelay = term.obstacle == .trimDelayed && now.since(unblockedAt) < Self.usualTrimDelay
        status.obstacle = isUsualDelay ? nil : term.obstacle
        status.refusedWrites = quotas.refusedWrites
        status.fullRecipients = quotas.refusals.keys.sorted()
        return status
    }

    /// Describes a broken invariant of the cleaner; nil if all hold.
    var brokenInvariant: String? {
        if max(term.target, term.policyCursor) > broker.appliedIndex {
            return "the cleaner is ahead of the applied state"
        }
        if term.announcedFloor > broker.floor { return "a witness may trim beyond the floor" }
        if isRunning, fence.lastRemoval > broker.appliedIndex { return "a removal was proposed during a run" }
        return nil
    }

    /// Forgets the state of an earlier term.
    private func checkLeadership() {
        guard term.since != node.leadingSince else { return }
        term = TermState(since: node.leadingSince, measurements: Measurements(usage))
    }

    // MARK: Events

    func wake(for wakeup: CleanerTask.Wakeup) { if isEnabled { wakeups.insert(wakeup) } }

    /// Called with each tick.
    func tick() {
        checkLeadership()
        if term.obstacle == nil { unblockedAt = now }
        term.isPolicyDue = true
        wake(for: .tick)
    }

    /// Counts entries that were just appended for a client.
    func recordProposed(_ payloads: [[UInt8]]) {
        checkLeadership()
        var bytes = 0
        for position in payloads.indices { bytes += payloads[position].count + Entry.overhead }
        term.measurements.appended += bytes
        // Carrying two bytes for each byte of clients keeps the log within twice its live size.
        term.pass?.debt += 2 * bytes
        if term.measurements.appended - term.reviewedGrowth > disk.segmentBytes / 4 { wake(for: .growth) }
    }

    /// Looks for garbage again soon, because the new rules or policy may keep less.
    func recordRuleChange() {
        checkLeadership()
        term.measurements.recordRuleChange()
        quotas.beyondShare = []
    }

    // MARK: Starting a run

    /// Begins the next task. Returns whether it proposed an entry.
    func start() -> Bool {
        assert(!isRunning, "only one run may be in flight")
        guard isAwake, fence.isCurrent(broker.appliedIndex) else { return false }
        checkLeadership()
        let wakeups = wakeups
        self.wakeups = []
        let recoveryTarget = term.recovery.nextTarget(for: state, appended: term.measurements.appended, on: disk)
        updatePass(recoveryTarget: recoveryTarget)
        let situation = observe(after: wakeups)
        if !wakeups.isDisjoint(with: [.tick, .growth]) { term.reviewedGrowth = term.measurements.appended }
        if pass == nil, !broker.hasPolicyLimits { term.obstacle = nil }

        switch CleanerTask.next(in: situation) {
        case .rest: return false
        case .run(let steps):
            isRunning = true
            host.begin(makeRun(steps, recoveryTarget: recoveryTarget))
            return false
        case .beginErasure:
            guard fence.propose(term.erasure.begin(under: broker.compaction.options, host)) else { return true }
            term.measurements.recordErasure()
        case .announceFloor:
            guard fence.propose(.cut(through: broker.floor)) else { return true }
            term.announcedFloor = broker.floor
        }
        wake(for: .progress)
        return true
    }

    private func observe(after wakeups: Set<CleanerTask.Wakeup>) -> CleanerTask.Situation {
        let measurements = term.measurements
        let hasTime = host.trustedTime != nil
        var due: Set<CleanerTask.Step> = []
        if measurements.isSurveyDue() { due.insert(.survey) }
        if measurements.isScanDue() { due.insert(.scan) }
        let isBusy = measurements.appended > term.reviewedGrowth
        if measurements.isSampleDue(isBusy: isBusy, hasTime: hasTime) { due.insert(.sample) }
        if broker.hasPolicyLimits, term.isPolicyDue { due.insert(.enforcePolicy) }
        if pass != nil { due.insert(.compact) }
        let isMissed = disk.isErasureMissed(at: broker.compaction.erasureIndex)
        let hasRemovedContent = measurements.hasRemovedContent(hasTime: hasTime)
        return CleanerTask.Situation(
            wakeups: wakeups,
            due: due,
            isErasureDue: term.erasure.isDue(broker, hasRemovedContent: isMissed ? true : hasRemovedContent, now: now),
            isFloorUnannounced: hasWitness && LogContents(broker).isCompacted && broker.floor > term.announcedFloor,
            isBlocked: term.obstacle != nil,
            isBehind: isBehind
        )
    }

    private func makeRun(_ steps: Set<CleanerTask.Step>, recoveryTarget: UInt64) -> CleaningRun {
        let measurements = term.measurements
        let settings = RetentionSettings(broker)
        if settings != term.policySettings {
            term.policySettings = settings
            term.policyCursor = 0
        }
        if steps.contains(.sample) { measurements.beginSample(hasTime: host.trustedTime != nil) }
        if steps.contains(.compact) { measurements.repeatSample() }
        if steps.contains(.enforcePolicy) {
            term.isPolicyDue = false
            term.policyCursor = measurements.rewound(term.policyCursor)
        }
        var judge = RetentionJudge(
            state,
            now: host.trustedTime,
            cutoffs: measurements.cutoffs,
            tuning: tuning
        )
        judge.keysEvictedThrough = host.keysEvictedThrough
        judge.isShortOfSpace = disk.isShortOfSpace
        judge.allowsSafeQueues = node.membership.format.allows(.safeQueues)
        judge.reportTime = host.time
        return CleaningRun(
            steps: steps,
            judge: judge,
            tuning: tuning,
            position: .init(policyCursor: term.policyCursor, target: term.target, recoveryTarget: recoveryTarget),
            allowance: .init(
                mayCarry: obstacleToCarrying == nil,
                writeBudget: writeBudget,
                spareBytes: disk.isReserveLow ? disk.spareBytes : nil,
                isDiskFull: disk.isRefusingWrites
            ),
            ledger: steps.contains(.survey) ? measurements.beginSurvey() : nil,
            scan: steps.contains(.scan) ? measurements.continueScan() : nil
        )
    }

    /// Begins or continues a pass if a target lies beyond `cutThrough`, and ends it otherwise.
    private func updatePass(recoveryTarget: UInt64) {
        term.target = max(term.target, broker.compaction.eraseThrough)
        guard max(term.target, recoveryTarget) > LogContents(broker).cutThrough else {
            term.pass = nil
            return
        }
        let stored = log.uncutBytes(of: broker)
        let bound = 2 * (term.measurements.liveBytes ?? stored) + log.largestSegmentBytes * 3 / 2
        // Slowing down the clients would not help a pass that has an obstacle.
        term.pass = Pass(debt: pass?.debt ?? 0, isBehind: stored > bound && term.obstacle == nil)
    }

    /// How many bytes the next run may copy.
    private var writeBudget: Int {
        let usual = isBehind ? .max : (pass?.debt ?? 0) / Self.debtDivisor
        // On a full disk, a run must be small compared with a new segment, whose end it could leave unused.
        let bytes = disk.isReserveLow ? min(disk.spareBytes / 4, log.largestSegmentBytes) / 64 : usual
        return min(max(bytes, tuning.writeBytes.lowerBound), tuning.writeBytes.upperBound)
    }

    /// Why a run may not copy survivors. It may still remove the garbage before the first one.
    private var obstacleToCarrying: CleaningStatus.Obstacle? {
        if hasWitness, node.status.isDegraded { return .degradedPair }
        let contents = LogContents(broker)
        let untrimmed = log.bytes(after: 0, through: contents.cutThrough)
        let isTrimDelayed = untrimmed > 2 * log.largestSegmentBytes + 4 * state.trimBytes
        // Don't pause an erasure for a delayed trim, because the erasure has a deadline.
        return isTrimDelayed && !contents.isErasing ? .trimDelayed : nil
    }

    // MARK: Finishing a run

    /// Adopts the parts of a run's result that later changes have not outdated, and proposes its carries.
    ///
    /// - Parameters:
    ///   - result: nil if the log could not be read. The next check retries.
    ///   - latest: the consumers after all proposed entries; nil if that is unknown.
    ///   - proposed: called for each carry, right after it was appended to the log.
    func finish(
        _ result: CleaningRun.Result?,
        latest: ConsumerState?,
        proposed: (Carry) -> Void
    ) {
        assert(isRunning, "a result needs a run")
        isRunning = false
        checkLeadership()
        let measurements = term.measurements
        // A survey and a scan stay valid for the whole term.
        guard let result, fence.leads(since: result.basis) else { return measurements.recordFailure() }
        assert(result.target <= result.basis, "a pass covers only applied entries")
        measurements.adopt(result)
        wake(for: .result)

        // The shares, the estimate and the target stay valid until a rule or the policy changes.
        guard result.basis >= fence.lastRuleChange else { return wake(for: .progress) }
        if let survey = result.survey, survey.settings == RetentionSettings(broker) {
            quotas.beyondShare = survey.beyondShare
        }
        if let estimate = result.estimate { measurements.liveBytes = estimate.liveBytes }
        term.target = result.target
        term.recovery.isStuck = result.lacksSpace
        let lackOfSpace = result.lacksSpace ? CleaningStatus.Obstacle.diskFull : nil
        term.obstacle = result.isBlocked ? (obstacleToCarrying ?? lackOfSpace) : nil
        if result.isPolicyUnfinished, result.carries.isEmpty, !result.isBlocked { wake(for: .progress) }
        term.isPolicyDue = term.isPolicyDue || result.isPolicyUnfinished

        // The carries stay valid until anything changes which messages are needed.
        guard fence.isCurrent(result.basis) else { return }
        // An older state would count messages that a proposed entry has handled or counted. The next check retries.
        guard latest != nil || result.casualties.isEmpty else { return }
        for carry in result.carries(countedIn: latest ?? state.consumers, at: host.time) {
            guard propose(carry) else { return }
            proposed(carry)
            // The next run starts once this carry is applied, even if the rest is rejected.
            wake(for: .progress)
        }
        term.policyCursor = result.policyCursor
        totals.removedMessages += result.removedMessages
    }

    private func propose(_ carry: Carry) -> Bool {
        var payload = carry.payload
        // Skip the space check for an empty carry. Like a directive, it may use the reserve of a full disk.
        guard carry.isEmpty || disk.hasSpace(usingReserve: payload.count) else {
            term.obstacle = .diskFull
            return false
        }
        Command.stamp(&payload, with: host.stamp())
        guard fence.propose(carry: payload) else { return false }
        totals.carriedBytes += payload.count
        if let debt = pass?.debt { term.pass?.debt = max(0, debt - payload.count) }
        return true
    }
}
