import Coding
import Consumers
import Messaging
import Raft
import Storage

/// The primary's cleaner: decides when a `CleaningRun` is due, and proposes its carries.
///
/// A run starts only after all earlier carries are applied. The cleaner discards a run's carries if a change during the
/// run could have made an omitted message live again.
final class Cleaner: ReplicaComponent {
    /// The cleaner's state for one term as leader.
    private struct Work {
        var since: LogIndex?
        /// The last id for which the policy was enforced under `terms`.
        var policyCursor: UInt64 = 0
        var terms = RetentionTerms()
        var recovery = ReserveRecovery()
        var target: UInt64 = 0
        /// The bytes that the current pass must still carry to keep pace with the clients.
        var debt: Int = 0
        /// The floor that was last announced to witnesses.
        var announcedFloor: UInt64 = 0
        var cutoffs = Cutoffs()
        var census: Census?
        /// When the latest census began, and how many bytes had been appended by then.
        var lastCensus: (at: Instant, appended: Int)?
        /// The applied index of the latest census, if only a new entry can change its result.
        var settledAt: UInt64?
        var lastSample: (at: Instant, appended: Int)?
        var estimate: GarbageEstimate?
        var isPolicyDue: Bool = false
        var isErasureDue: Bool = false
        var lastErasure: Instant?
        var quotas = Quotas()
        /// The indexes of the latest proposals that removed messages (by carry or by prefix), changed the policy or a
        /// rule, and changed a `keep` consumer.
        var lastRemoval: UInt64 = 0
        var lastRuleChange: UInt64 = 0
        var lastProtectionChange: UInt64 = 0
    }

    let context: ReplicaContext
    private let clock: ClockMonitor
    private let disk: DiskSpaceMonitor
    private let keys: KeyTracker
    private var work = Work()
    private var counters = CleaningStatus()
    private var refusals: [ExactText: Instant] = [:]
    private(set) var isRunning: Bool = false
    /// Whether a run may be due. It is set by the periodic retention check, and by a run that leaves work unfinished.
    private(set) var isDue: Bool = false
    /// The bytes that clients have appended in this process, up to `measuredThrough`.
    private var appended: Int = 0
    private var measuredThrough: UInt64?
    private var lastRunAppended: Int = 0
    /// How many more bytes clients may propose before a run is due.
    private var bytesUntilDue: Int = .max
    /// Whether the log has outgrown its bound during a pass, so that clients must be slowed down.
    private(set) var isBehind: Bool = false

    /// The time of the last periodic check that found no obstacle.
    private var unblockedAt: Instant = .zero

    /// A run carries this fraction of the debt. A client's write waits for the carries ahead of it, so many small runs
    /// delay it less than one run that repays a burst.
    private static let installments: Int = 32
    private static let usualTrimDelay: Duration = .seconds(60)
    private static let refusalReport: Duration = .seconds(60)

    init(clock: ClockMonitor, disk: DiskSpaceMonitor, keys: KeyTracker) {
        context = clock.context
        self.clock = clock
        self.disk = disk
        self.keys = keys
    }

    private var tuning: CleaningTuning { settings.tuning.cleaning }
    var isEnabled: Bool { tuning.isEnabled && node.membership.format.allows(.compaction) }
    var lastRemoval: UInt64 { work.since == node.leadingSince ? work.lastRemoval : 0 }
    /// Whether a pass is about to free disk space.
    var isFreeingSpace: Bool { isCleaningAsLeader && counters.obstacle == nil }
    private var isCleaningAsLeader: Bool { work.since == node.leadingSince && counters.isCleaning }

    /// Whether records may use the space reserved for carries, because no pass could make use of it.
    var lendsReserve: Bool { !isEnabled || work.recovery.lendsReserve }

    var status: CleaningStatus {
        var status: CleaningStatus = counters
        // Hide a short trim delay. It is normal while a member catches up after a restart, and needs no operator.
        if status.obstacle == .trimDelayed, now.since(unblockedAt) < Self.usualTrimDelay { status.obstacle = nil }
        status.fullRecipients = refusals.keys.sorted()
        return status
    }

    /// The time for decisions that can't be undone; nil if the clock may be wrong.
    var trustedNow: Timestamp? {
        guard clock.state.wallClock.isAgreed, clock.state.isConfirmed else { return nil }
        return clock.state.age.map { Timestamp(millisecondsSinceEpoch: $0) }
    }

    private func checkLeadership() {
        guard work.since != node.leadingSince else { return }
        work = Work(since: node.leadingSince)
        counters.usage = nil
        counters.liveBytes = nil
        counters.isCleaning = false
        counters.obstacle = nil
        isBehind = false
    }

    // MARK: Changes that outdate a run

    // Call each of these methods right after proposing the entry that makes the change.

    func recordRuleChange() {
        checkLeadership()
        work.lastRuleChange = node.lastIndex.rawValue
        work.recovery.growth += 2 * Entry.overhead
        // A census in progress continues. Otherwise frequent changes would prevent every erasure and size limit.
        work.lastCensus = nil
        work.lastSample = nil
        work.quotas.recordRuleChange()
    }

    func recordProtectionChange() {
        checkLeadership()
        work.lastProtectionChange = node.lastIndex.rawValue
    }

    func recordRemoval() {
        checkLeadership()
        work.lastRemoval = node.lastIndex.rawValue
    }

    /// Whether a decision that was based on the state at this index is still safe.
    func isCurrent(_ index: UInt64) -> Bool {
        checkLeadership()
        return index >= max(work.lastRuleChange, work.lastRemoval, work.lastProtectionChange)
    }

    // MARK: Quotas

    /// The first recipient of a client's write that has no space for its messages.
    func fullRecipient(of payloads: [[UInt8]], _ applier: LogApplier) -> ExactText? {
        guard applier.broker.compaction.rules.quotaCount > 0 || !work.quotas.beyondShare.isEmpty else { return nil }
        checkLeadership()
        guard let full = work.quotas.fullRecipient(of: payloads, in: applier.state, now: trustedNow) else { return nil }
        counters.refusedWrites += 1
        if refusals.count < 100 || refusals[full] != nil { refusals[full] = now }
        return full
    }

    /// Counts payloads that were just appended to the log.
    func recordProposed(_ payloads: [[UInt8]], _ applier: LogApplier) {
        // Under heavy load, the log would grow by several segments between two periodic checks.
        var bytes = 0
        for position in payloads.indices { bytes += payloads[position].count + Entry.overhead }
        bytesUntilDue -= bytes
        work.recovery.growth += bytes
        if bytesUntilDue < 0 { isDue = isEnabled }
        guard applier.broker.compaction.rules.quotaCount > 0 else { return }
        checkLeadership()
        work.quotas.record(payloads, lastID: node.lastIndex.rawValue, rules: applier.broker.compaction.rules)
    }

    // MARK: Starting a run

    /// Called with each periodic retention check.
    func tick(isLeading: Bool) {
        checkLeadership()
        refusals = refusals.filter { now.since($0.value) < Self.refusalReport }
        if counters.obstacle == nil { unblockedAt = now }
        isDue = isLeading && isEnabled
        work.isPolicyDue = true
    }

    /// Called when the free space has changed, because a pass may be waiting for a trim.
    func resumePass() { if isCleaningAsLeader { isDue = true } }

    /// Starts a run if one is due, or begins an erasure. Returns whether it proposed an entry.
    ///
    /// - Parameter enforcesPolicy: false while removing a prefix of the log is enough for the policy.
    func start(_ state: ReplicatedState, enforcesPolicy: Bool) -> Bool {
        let applied: UInt64 = state.broker.appliedIndex
        guard !isRunning, isCurrent(applied) else { return false }
        isDue = false
        guard node.leadingSince?.rawValue ?? .max <= applied else { return false }
        if mayBeginErasure(state.broker) { return beginErasure(state.broker) }
        let terms = RetentionTerms(state.broker)
        if terms != work.terms { (work.terms, work.policyCursor) = (terms, 0) }
        let growth: Int = log.bytes(after: measuredThrough ?? applied, through: applied)
        appended += growth
        measuredThrough = applied
        work.quotas.recordApplied(through: applied)

        let contents = LogContents(state.broker)
        let hasProposed: Bool = announceFloor(of: contents)
        let stored: Int = log.bytes(after: contents.cutThrough, through: applied)
        work.target = max(work.target, max(contents.compaction.erasureIndex, 1) - 1)
        let recoveryTarget = work.recovery.nextTarget(for: state, on: disk)
        counters.isCleaning = max(work.target, recoveryTarget) > contents.cutThrough
        let segmentBytes: Int = log.largestSegmentBytes
        bytesUntilDue = segmentBytes / 4
        isBehind = isFreeingSpace && stored > 2 * (work.estimate?.liveBytes ?? stored) + segmentBytes * 3 / 2
        if work.census == nil, isCensusDue(state.broker, stored: stored, isBusy: growth > 0) {
            work.census = Census(terms)
            work.lastCensus = (now, appended)
        }
        let takesSample: Bool = !counters.isCleaning && isSampleDue(state.broker, isBusy: growth > 0)
        let checksPolicy: Bool = enforcesPolicy && work.isPolicyDue
        if !counters.isCleaning, !checksPolicy { counters.obstacle = nil }
        guard counters.isCleaning || takesSample || checksPolicy || work.census != nil else { return hasProposed }
        if takesSample { work.lastSample = (now, appended) }
        work.isPolicyDue = false

        // Carrying two bytes for each byte of clients keeps the log within twice its live size.
        work.debt = counters.isCleaning ? work.debt + 2 * max(0, appended - lastRunAppended) : 0
        lastRunAppended = appended
        let usualPace = isBehind ? .max : work.debt / Self.installments
        // On a full disk, a run must be small compared with a new segment, whose end it could leave unused.
        let paced = disk.isReserveLow ? min(disk.spareBytes / 4, segmentBytes) / 64 : usualPace
        isRunning = true
        let run = CleaningRun(
            state: state,
            tuning: settings.tuning,
            trustedNow: trustedNow,
            now: clock.time,
            cutoffs: work.cutoffs,
            keysEvictedThrough: keys.writes.evictedThrough,
            policyCursor: work.policyCursor,
            target: work.target,
            recoveryTarget: recoveryTarget,
            census: isBehind ? nil : work.census,
            enforcesPolicy: checksPolicy,
            takesSample: takesSample,
            isShortOfSpace: disk.isShortOfSpace,
            isDiskFull: disk.isRefusingWrites,
            spareBytes: disk.isReserveLow ? disk.spareBytes : nil,
            mayCarry: obstacleToCarrying(state) == nil,
            writeBudget: min(max(paced, tuning.writeBytes.lowerBound), tuning.writeBytes.upperBound)
        )
        shell.begin(.clean(run))
        return hasProposed
    }

    /// Announces a new floor if the cluster has a witness. Returns whether it proposed an entry.
    private func announceFloor(of contents: LogContents) -> Bool {
        guard contents.isCompacted, contents.floor > work.announcedFloor,
            node.membership.members.contains(where: { $0.kind == .witness }),
            propose(Directive.cut(through: contents.floor).payload, kind: .directive)
        else { return false }
        work.announcedFloor = contents.floor
        return true
    }

    /// Scans that serve only a report yield to clients, for a minute by default.
    private var busyPause: Duration { tuning.sampleInterval * 6 }

    private func isSampleDue(_ broker: Broker, isBusy: Bool) -> Bool {
        guard let last = work.lastSample else { return true }
        let hasGrown: Bool = appended - last.appended >= log.largestSegmentBytes / 4
        let keepsAll: Bool = broker.compaction.rules.isEmpty && broker.retention?.isUnlimited != false
        let pause: Duration = keepsAll && isBusy ? busyPause : tuning.sampleInterval
        return hasGrown || disk.isShortOfSpace || now.since(last.at) >= pause
    }

    private func isCensusDue(_ broker: Broker, stored: Int, isBusy: Bool) -> Bool {
        let rules: RetentionRules = broker.compaction.rules
        let bytesMax: Int? = broker.retention?.maxBytes.map { Int(clamping: $0) }
        let isShareContended: Bool = bytesMax.map { work.estimate?.protectedBytes ?? 0 > $0 / 8 * 3 } ?? false
        let hasLimits: Bool =
            rules.hasSizeLimit || isShareContended || !work.quotas.beyondShare.isEmpty
            || (!rules.isEmpty && broker.retention?.maxMessages != nil)
        guard let last = work.lastCensus else { return true }
        guard work.settledAt != broker.appliedIndex else { return false }

        var pause: Duration = max(tuning.sampleInterval, .seconds(1) * stored / tuning.censusBytesPerSecond)
        if hasLimits { pause /= 10 }
        let onlyReports: Bool = !hasLimits && broker.retention?.isUnlimited != false
        if onlyReports, isBusy { pause = max(pause, busyPause) }
        // Wait at most a third of `eraseWithin`, to leave time for the census itself and for the pass.
        if let time = broker.compaction.options.eraseWithin { pause = min(pause, .milliseconds(time) / 3) }
        let growthMax: Int = isShareContended ? (bytesMax ?? 0) / 8 : max(stored / 2, log.largestSegmentBytes)
        return now.since(last.at) >= pause || (hasLimits && appended - last.appended >= growthMax)
    }

    private func obstacleToCarrying(_ state: ReplicatedState) -> CleaningStatus.Obstacle? {
        if node.membership.members.contains(where: { $0.kind == .witness }), node.status.isDegraded {
            return .degradedPair
        }
        let untrimmed: Int = log.bytes(after: 0, through: LogContents(state.broker).cutThrough)
        let isTrimDelayed: Bool = untrimmed > 2 * log.largestSegmentBytes + 4 * state.consumerBytes
        // Don't pause an erasure for a delayed trim: nodes are forced to trim only once the erasure has finished.
        return isTrimDelayed && !LogContents(state.broker).isErasing ? .trimDelayed : nil
    }

    /// An erasure rewrites all live data, so the next one waits for a third of `eraseWithin`.
    private func mayBeginErasure(_ broker: Broker) -> Bool {
        let pause = Duration.milliseconds((broker.compaction.options.eraseWithin ?? 0) / 3)
        return work.isErasureDue && work.lastErasure.map { now.since($0) >= pause } != false
    }

    private func beginErasure(_ broker: Broker) -> Bool {
        work.isErasureDue = false
        guard let time = broker.compaction.options.eraseWithin else { return false }
        work.lastErasure = now
        let deadline = Timestamp(millisecondsSinceEpoch: clock.time.millisecondsSinceEpoch + time / 2)
        isDue = propose(Directive.beginErasure(deadline: min(deadline, .latest)).payload, kind: .directive)
        if isDue { recordRemoval() }
        return true
    }

    // MARK: Finishing a run

    /// - Parameters:
    ///   - result: nil if the log could not be read. The next check retries.
    ///   - proposed: called for each carry, right after it was appended to the log.
    func finish(_ result: CleaningRun.Result?, _ state: ReplicatedState, proposed: (Carry) -> Void) {
        isRunning = false
        checkLeadership()
        guard let result, let since = work.since, since.rawValue <= result.basis else { return }
        if let census = result.census { work.census = census }
        if let census = result.censusResult { adopt(census, state.broker) }
        guard result.basis >= work.lastRuleChange else {
            work.quotas.recordRuleChange()
            isDue = true
            return
        }
        if let estimate = result.estimate {
            work.estimate = estimate
            counters.liveBytes = estimate.liveBytes
        }
        work.target = result.target
        work.recovery.isStuck = result.lacksSpace
        let lackOfSpace: CleaningStatus.Obstacle? = result.lacksSpace ? .diskFull : nil
        counters.obstacle = result.isBlocked ? obstacleToCarrying(state) ?? lackOfSpace : nil
        let continuesPolicy = result.isPolicyUnfinished && result.carries.isEmpty && !result.isBlocked
        isDue = work.census != nil || work.isErasureDue || continuesPolicy
        work.isPolicyDue = work.isPolicyDue || result.isPolicyUnfinished
        guard isCurrent(result.basis) else { return }

        for carry in result.carries {
            guard propose(carry) else { return }
            proposed(carry)
            // The next run starts once this carry is applied, even if the rest is rejected.
            isDue = true
        }
        work.policyCursor = result.policyCursor
        counters.removedMessages += result.removedMessages
    }

    private func adopt(_ census: Census.Result, _ broker: Broker) {
        work.census = nil
        work.cutoffs = census.cutoffs
        work.quotas.adopt(census)
        counters.usage = census.usage
        let isLimited: Bool = !census.cutoffs.ruled.isEmpty || !census.cutoffs.unprotected.isEmpty
        work.settledAt = census.dependsOnTime || census.hasRemovedContent || isLimited ? nil : census.through
        guard broker.compaction.options.eraseWithin != nil else { return }
        // The content of removed messages may remain in entries that the last erasure does not cover.
        let residue: UInt64 = max(broker.compaction.residue, broker.compaction.lastCarry == nil ? broker.floor : 0)
        let hasResidue: Bool = residue >= max(broker.compaction.erasureIndex, 1)
        work.isErasureDue = !LogContents(broker).isErasing && (census.hasRemovedContent || hasResidue)
    }

    private func propose(_ carry: Carry) -> Bool {
        var payload: [UInt8] = carry.payload
        // Skip the space check for an empty carry. Like a directive, it may use the reserve of a full disk.
        guard carry.isEmpty || disk.hasSpace(forRecords: payload.count) else {
            counters.obstacle = .diskFull
            return false
        }
        Command.stamp(&payload, with: clock.stamp())
        guard propose(payload, kind: .record) else { return false }
        recordRemoval()
        counters.carriedBytes += payload.count
        appended -= payload.count
        work.debt = max(0, work.debt - payload.count)
        return true
    }

    private func propose(_ payload: [UInt8], kind: Entry.Kind) -> Bool {
        let previous: LogIndex = node.lastIndex
        var proposal = Proposal(ticket: ReplicaContext.ownTicket, payloads: [payload])
        if kind == .record { proposal.trailingRecords = 1 } else { proposal.kind = kind }
        context.step(.propose(proposal))
        return node.lastIndex > previous
    }
}
