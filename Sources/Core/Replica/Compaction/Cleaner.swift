import Coding
import Consumers
import Messaging
import Raft
import Storage

/// The primary's cleaner. Nodes can delete only a prefix of the log, so the cleaner frees a prefix by appending the
/// items that are still needed again, in *carries*. `LogContents` has a diagram of the positions named here.
///
/// A *pass* compacts the log through a target index. It consists of bounded *runs*, and only one is in flight:
///
/// 1. `start` waits until a run is due and all earlier carries are applied. It then sends a `CleaningRun` with a copy
///    of the applied state to the disk thread, while the replica continues to serve clients.
/// 2. Outside a pass, the run may sample the log (`GarbageEstimate`). If a prefix has enough garbage, its end becomes
///    the target. An erasure, the policy's `maxBytes` and a full disk (`ReserveRecovery`) also set targets.
/// 3. A `Sweep` reads from `cutThrough` towards the target until its budget is spent. It packs the items that
///    `RetentionJudge` keeps into carries. Whatever a carry omits is removed.
/// 4. `finish` proposes the carries. It discards them if `RemovalFence` has seen a change since step 1 that could make
///    an omitted message live again, or if the leadership has changed. Any later change follows the carries in the log,
///    and the dispatcher learns of each carry at once.
/// 5. Every node applies the carries, which advances `cutThrough`. Runs repeat until it reaches the target.
/// 6. Every node trims its own log through `cutThrough` (`RetentionController`). Only this step frees disk space.
///
/// Runs also take `Measurements` and enforce the cluster's policy, with or without a pass. The cleaner
/// stores nothing: a new primary continues from the carries in the log.
final class Cleaner: ReplicaComponent {
    private enum Phase {
        case idle
        /// The last run has chosen a target. The next `start` begins a pass, unless that run has already reached it.
        case planned(target: UInt64)
        case compacting(Pass)
    }

    private struct Pass {
        /// The pass ends once `cutThrough` reaches this index and `ReserveRecovery` needs no more space.
        var target: UInt64
        /// The bytes that the pass must still carry to keep pace with the clients.
        var debt = 0
        /// Whether the log has outgrown its bound, so that clients must be slowed down.
        var isBehind = false
    }

    /// The state that lasts for one term as leader.
    private struct TermState {
        let since: LogIndex?
        let measurements: Measurements
        var phase = Phase.idle
        var obstacle: CleaningStatus.Obstacle?
        var erasure = ErasureSchedule()
        var recovery = ReserveRecovery()
        /// The last id for which the policy was enforced under `policyTerms`.
        var policyCursor: UInt64 = 0
        var policyTerms = RetentionTerms()
        var isPolicyDue = false
        /// The floor that was last announced to witnesses.
        var announcedFloor: UInt64 = 0
    }

    let context: ReplicaContext
    private let clock: ClockMonitor
    private let disk: DiskSpaceMonitor
    private let keys: KeyTracker
    private let fence: RemovalFence
    private let quotas: Quotas
    private let usage: UsageTracker
    private var term: TermState

    // The remaining state lasts as long as the process. A run, for example, can outlast the term that started it.

    private(set) var isRunning = false
    /// Set by the periodic check, by enough writes of clients, and by a run that leaves work unfinished.
    private(set) var isDue = false
    /// How many more bytes clients may propose before a run is due.
    private var bytesUntilDue = Int.max
    /// The last entry whose size was passed to `recordGrowth`.
    private var measuredThrough: UInt64?
    /// The bytes that clients have appended since the last run began.
    private var growthSinceRun = 0
    /// The time of the last periodic check that found no obstacle.
    private var unblockedAt = Instant.zero
    private var totals = CleaningStatus()

    /// A run carries this fraction of the debt. A client's write waits for the carries ahead of it, so many small runs
    /// delay it less than one run that repays a burst.
    private static let installments = 32
    private static let usualTrimDelay = Duration.seconds(60)

    init(
        clock: ClockMonitor,
        disk: DiskSpaceMonitor,
        keys: KeyTracker,
        fence: RemovalFence,
        usage: UsageTracker,
        quotas: Quotas
    ) {
        context = clock.context
        self.clock = clock
        self.disk = disk
        self.keys = keys
        self.fence = fence
        self.quotas = quotas
        self.usage = usage
        term = TermState(since: nil, measurements: Measurements(usage))
    }

    private var tuning: CleaningTuning { settings.tuning.cleaning }
    private var hasWitness: Bool { node.membership.members.contains { $0.kind == .witness } }
    private var pass: Pass? { if case .compacting(let pass) = term.phase { pass } else { nil } }
    private var isCompactingAsLeader: Bool { term.since == node.leadingSince && pass != nil }

    private var target: UInt64 {
        switch term.phase {
        case .idle: 0
        case .planned(let target): target
        case .compacting(let pass): pass.target
        }
    }

    var isEnabled: Bool { tuning.isEnabled && node.membership.format.allows(.compaction) }
    var isBehind: Bool { pass?.isBehind == true }
    /// Whether a pass is about to free disk space.
    var isFreeingSpace: Bool { isCompactingAsLeader && term.obstacle == nil }
    /// Whether records may use the space reserved for carries, because no pass could make use of it.
    var lendsReserve: Bool { !isEnabled || term.recovery.lendsReserve }

    var status: CleaningStatus {
        var status = totals
        status.usage = term.measurements.survey?.usage
        status.overbookedRecipients = term.measurements.survey?.overbooked ?? []
        status.liveBytes = term.measurements.estimate?.liveBytes
        status.isCleaning = pass != nil
        // Hide a short trim delay. It is normal while a member catches up after a restart, and needs no operator.
        let isUsualDelay = term.obstacle == .trimDelayed && now.since(unblockedAt) < Self.usualTrimDelay
        status.obstacle = isUsualDelay ? nil : term.obstacle
        status.refusedWrites = quotas.refusedWrites
        status.fullRecipients = quotas.refusals.keys.sorted()
        return status
    }

    /// Describes a broken invariant of the cleaner; nil if all hold.
    func brokenInvariant(in broker: Broker) -> String? {
        if max(target, term.policyCursor) > broker.appliedIndex { return "the cleaner is ahead of the applied state" }
        if term.announcedFloor > broker.floor { return "a witness may trim beyond the floor" }
        if isRunning, fence.lastRemoval > broker.appliedIndex { return "a removal was proposed during a run" }
        return nil
    }

    private func checkLeadership() {
        guard term.since != node.leadingSince else { return }
        term = TermState(since: node.leadingSince, measurements: Measurements(usage))
    }

    private func updatePass(_ update: (inout Pass) -> Void) {
        guard var pass else { return }
        update(&pass)
        term.phase = .compacting(pass)
    }

    // MARK: What makes a run due

    /// Called with each periodic retention check.
    func tick(isLeading: Bool) {
        checkLeadership()
        if term.obstacle == nil { unblockedAt = now }
        isDue = isLeading && isEnabled
        term.isPolicyDue = true
    }

    /// Called after a trim and when the free space has changed, because a pass may be waiting for a trim.
    func resumePass() { if isCompactingAsLeader { isDue = true } }

    /// Called when the ledger has changed, because a survey may be due. A run that only measures would clear an
    /// obstacle, so a blocked cleaner waits for the periodic check.
    func recordUsageChange() { if pass == nil, term.obstacle == nil, node.role == .leader { isDue = isEnabled } }

    /// Counts a client's payloads. Under heavy load, the log would grow by several segments between periodic checks.
    func recordProposed(_ payloads: [[UInt8]]) {
        var bytes = 0
        for position in payloads.indices { bytes += payloads[position].count + Entry.overhead }
        bytesUntilDue -= bytes
        term.recovery.growth += bytes
        if bytesUntilDue < 0 { isDue = isEnabled }
    }

    /// Looks for garbage again soon, because the new rules or policy may keep less.
    func recordRuleChange() {
        checkLeadership()
        term.recovery.growth += 2 * Entry.overhead
        term.measurements.recordRuleChange()
        quotas.beyondShare = []
    }

    // MARK: Starting a run

    /// Starts a run if one is due, or begins an erasure. Returns whether it proposed an entry.
    ///
    /// - Parameter enforcesPolicy: false if the policy has no limits, or if `PrefixRetention` enforces them.
    func start(_ state: ReplicatedState, enforcesPolicy: Bool) -> Bool {
        assert(!isRunning, "only one run may be in flight")
        let broker = state.broker
        guard isDue, fence.isCurrent(broker.appliedIndex) else { return false }
        checkLeadership()
        isDue = false
        if term.erasure.mayBegin(under: broker.compaction.options, now: now) {
            guard let directive = term.erasure.begin(under: broker.compaction.options, clock) else { return false }
            isDue = fence.propose(directive)
            if isDue { term.measurements.recordErasure() }
            return true
        }
        let hasProposed = announceFloor(of: LogContents(broker))
        if let run = nextRun(state, enforcesPolicy: enforcesPolicy) {
            isRunning = true
            shell.begin(.clean(run))
        }
        return hasProposed
    }

    /// Tells a witness the new floor, because it can't read the carries. Returns whether it proposed an entry.
    private func announceFloor(of contents: LogContents) -> Bool {
        let isNew = contents.isCompacted && contents.floor > term.announcedFloor
        guard isNew, hasWitness, fence.propose(.cut(through: contents.floor)) else { return false }
        term.announcedFloor = contents.floor
        return true
    }

    /// Decides which tasks the next run has; nil if it has none.
    private func nextRun(_ state: ReplicatedState, enforcesPolicy: Bool) -> CleaningRun? {
        let broker = state.broker
        let growth = log.bytes(after: measuredThrough ?? broker.appliedIndex, through: broker.appliedIndex)
        recordGrowth(growth)
        measuredThrough = broker.appliedIndex
        bytesUntilDue = log.largestSegmentBytes / 4
        if case let terms = RetentionTerms(broker), terms != term.policyTerms {
            (term.policyTerms, term.policyCursor) = (terms, 0)
        }

        let recoveryTarget = term.recovery.nextTarget(for: state, on: disk)
        updatePhase(broker, recoveryTarget: recoveryTarget)
        let measurements = term.measurements
        let ledger = measurements.beginSurveyIfDue(broker)
        measurements.beginScanIfDue(broker, on: disk)
        let hasTime = clock.retentionTime != nil
        let takesSample =
            pass == nil && measurements.beginSampleIfDue(broker, isBusy: growth > 0, hasTime: hasTime, on: disk)
        // A pass changes the log.
        if pass != nil { measurements.repeatSample() }
        let checksPolicy = enforcesPolicy && term.isPolicyDue
        if checksPolicy, let id = measurements.takeReleased(through: term.policyCursor, broker) {
            term.policyCursor = id - 1
        }
        let mayRemove = pass != nil || checksPolicy
        if !mayRemove { term.obstacle = nil }
        let measures = takesSample || ledger != nil || measurements.scan != nil
        guard mayRemove || measures || (hasTime && measurements.erasureAwaitsClock) else { return nil }

        term.isPolicyDue = false
        // Carrying two bytes for each byte of clients keeps the log within twice its live size.
        updatePass { $0.debt += 2 * max(0, growthSinceRun) }
        growthSinceRun = 0
        return CleaningRun(
            state: state,
            tuning: settings.tuning,
            trustedNow: clock.retentionTime,
            now: clock.time,
            cutoffs: measurements.cutoffs,
            keysEvictedThrough: keys.writes.evictedThrough,
            policyCursor: term.policyCursor,
            target: target,
            recoveryTarget: recoveryTarget,
            ledger: ledger,
            scan: isBehind ? nil : measurements.scan,
            enforcesPolicy: checksPolicy,
            takesSample: takesSample,
            writesFifthFormat: node.membership.format.allows(.safeQueues),
            isShortOfSpace: disk.isShortOfSpace,
            isDiskFull: disk.isRefusingWrites,
            spareBytes: disk.isReserveLow ? disk.spareBytes : nil,
            mayCarry: obstacleToCarrying(state) == nil,
            writeBudget: writeBudget
        )
    }

    private func recordGrowth(_ bytes: Int) {
        growthSinceRun += bytes
        term.measurements.recordGrowth(bytes)
    }

    /// Begins or continues a pass if a target lies beyond `cutThrough`, and ends it otherwise.
    private func updatePhase(_ broker: Broker, recoveryTarget: UInt64) {
        let target = max(target, broker.compaction.eraseThrough)
        guard max(target, recoveryTarget) > LogContents(broker).cutThrough else {
            term.phase = .idle
            return
        }
        let stored = log.uncutBytes(of: broker)
        let bound = 2 * (term.measurements.estimate?.liveBytes ?? stored) + log.largestSegmentBytes * 3 / 2
        // Slowing down the clients would not help a pass that has an obstacle.
        let isBehind = stored > bound && term.obstacle == nil
        term.phase = .compacting(Pass(target: target, debt: pass?.debt ?? 0, isBehind: isBehind))
    }

    /// How many bytes the next run may copy.
    private var writeBudget: Int {
        let usual = isBehind ? .max : (pass?.debt ?? 0) / Self.installments
        // On a full disk, a run must be small compared with a new segment, whose end it could leave unused.
        let bytes = disk.isReserveLow ? min(disk.spareBytes / 4, log.largestSegmentBytes) / 64 : usual
        return min(max(bytes, tuning.writeBytes.lowerBound), tuning.writeBytes.upperBound)
    }

    /// Why a run may not copy survivors. It may still remove the garbage before the first one.
    private func obstacleToCarrying(_ state: ReplicatedState) -> CleaningStatus.Obstacle? {
        if hasWitness, node.status.isDegraded { return .degradedPair }
        let contents = LogContents(state.broker)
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
    ///   - latest: the consumers after all proposed entries.
    ///   - proposed: called for each carry, right after it was appended to the log.
    func finish(
        _ result: CleaningRun.Result?,
        _ state: ReplicatedState,
        latest: ConsumerState,
        proposed: (Carry) -> Void
    ) {
        assert(isRunning, "a result needs a run")
        isRunning = false
        checkLeadership()
        let measurements = term.measurements
        // A survey and a scan stay valid for the whole term.
        guard let result, fence.leads(since: result.basis) else { return measurements.recordFailure() }
        measurements.adopt(result)
        if let survey = result.survey, survey.terms == RetentionTerms(state.broker) {
            quotas.beyondShare = survey.beyondShare
        }
        let hasTime = clock.retentionTime != nil
        if let hasRemovedContent = measurements.hasRemovedContent(in: state.broker, hasTime: hasTime) {
            term.erasure.update(hasRemovedContent: hasRemovedContent, state.broker)
        }

        // The estimate and the target stay valid until a rule or the policy changes.
        guard result.basis >= fence.lastRuleChange else {
            quotas.beyondShare = []
            isDue = true
            return
        }
        if let estimate = result.estimate { measurements.estimate = estimate }
        if pass == nil, result.target > 0 { term.phase = .planned(target: result.target) }
        updatePass { $0.target = result.target }
        term.recovery.isStuck = result.lacksSpace
        let lackOfSpace = result.lacksSpace ? CleaningStatus.Obstacle.diskFull : nil
        term.obstacle = result.isBlocked ? (obstacleToCarrying(state) ?? lackOfSpace) : nil
        let continuesPolicy = result.isPolicyUnfinished && result.carries.isEmpty && !result.isBlocked
        // An erasure that must wait is left to the periodic check. Runs would otherwise follow each other until then.
        let beginsErasure = term.erasure.mayBegin(under: state.broker.compaction.options, now: now)
        // A survey may call for a scan.
        let continuesMeasuring = measurements.scan != nil || (result.survey != nil && !result.isBlocked)
        isDue = continuesMeasuring || beginsErasure || continuesPolicy
        term.isPolicyDue = term.isPolicyDue || result.isPolicyUnfinished

        // The carries stay valid until anything changes which messages are needed.
        guard fence.isCurrent(result.basis) else { return }
        for carry in result.carries(countedIn: latest, at: clock.time) {
            guard propose(carry) else { return }
            proposed(carry)
            // The next run starts once this carry is applied, even if the rest is rejected.
            isDue = true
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
        Command.stamp(&payload, with: clock.stamp())
        guard fence.propose(carry: payload) else { return false }
        totals.carriedBytes += payload.count
        // The next `start` measures this entry too, but only the bytes of clients count as growth.
        recordGrowth(-payload.count)
        updatePass { $0.debt = max(0, $0.debt - payload.count) }
        return true
    }
}
