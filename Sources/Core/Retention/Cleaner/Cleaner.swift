import TandemBroker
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
///    and the dispatcher, which leases jobs, learns of each carry at once.
/// 5. Every node applies the carries, which advances `cutThrough`. Runs repeat until it reaches the target.
/// 6. Every node trims its own log through `cutThrough` (`LogTrimmer`). Only this step frees disk space.
///
/// Runs also take `Measurements` and enforce the cluster's policy, with or without a pass. Between passes, they
/// continue a `DeletionCleanup`. The cleaner stores nothing: a new primary continues from the carries in the log.
///
/// This file has the state and the events. `start` is in `Cleaner+Start.swift`, and `finish` in `Cleaner+Finish.swift`.
final class Cleaner: RetentionComponent {
    /// How the current pass keeps up with the clients.
    struct Pass {
        /// The bytes that the pass must still carry to keep pace with the clients.
        var debt = 0
        /// Whether the log has outgrown its bound, so that clients must be slowed down.
        var isBehind = false
    }

    /// The state that lasts for one term as leader.
    struct TermState {
        /// The index since which this node leads; nil if it does not.
        let since: LogIndex?
        let measurements: Measurements
        /// A pass lasts until `cutThrough` reaches this index and `ReserveRecovery` needs no more space.
        var target: UInt64 = 0
        /// Nil between passes.
        var pass: Pass?
        /// The bytes that clients had appended when the cleaner last chose a task after a tick or growth.
        var reviewedGrowth = 0
        /// Why the last run could not continue.
        var obstacle: CleaningStatus.Obstacle?
        /// Whether the last run has appended survivors, which the message index must follow.
        var hasCopied = false
        var erasure = ErasureSchedule()
        var recovery = ReserveRecovery()
        let policyCursor: PolicyCursor
        let deletions: DeletionCleanup
        /// The floor that was last announced to witnesses.
        var announcedFloor: UInt64 = 0

        init(since: LogIndex?, usage: UsageTracker) {
            self.since = since
            measurements = Measurements(usage)
            policyCursor = PolicyCursor(usage)
            deletions = DeletionCleanup(usage.context)
        }
    }

    let context: RetentionContext
    let fence: RemovalFence
    let quotas: Quotas
    let usage: UsageTracker
    var term: TermState

    // The remaining state lasts as long as the process. A run, for example, can outlast the term that started it.

    /// Whether a run is in flight.
    var isRunning = false
    /// The events since the cleaner last chose a task.
    var wakeups: Set<CleanerTask.Wakeup> = []
    /// The time of the last tick that found no obstacle.
    private var unblockedAt = Instant.zero
    /// The counters of the status.
    var totals = CleaningStatus()

    /// How long the status hides that a trim is delayed.
    private static let usualTrimDelay = Duration.seconds(60)

    init(fence: RemovalFence, usage: UsageTracker, quotas: Quotas) {
        context = fence.context
        self.fence = fence
        self.quotas = quotas
        self.usage = usage
        term = TermState(since: nil, usage: usage)
    }

    var hasWitness: Bool { node.membership.members.contains { $0.kind == .witness } }
    /// The pass in progress; nil if there is none, or if it began in an earlier term.
    var pass: Pass? { term.since == node.leadingSince ? term.pass : nil }

    /// Whether a pass or a `DeletionCleanup` is in progress.
    var isCleaning: Bool { term.since == node.leadingSince && (term.pass != nil || term.deletions.round != nil) }
    var isAwake: Bool { !wakeups.isEmpty }
    var isAtRest: Bool { !isRunning && !isFreeingSpace }
    var isBehind: Bool { pass?.isBehind ?? false }
    /// Whether a pass is about to free disk space.
    var isFreeingSpace: Bool { pass != nil && term.obstacle == nil }
    var lacksSpace: Bool { pass != nil && term.obstacle == .diskFull }
    /// Whether records may use the space reserved for carries, because no pass could make use of it.
    var lendsReserve: Bool { !isEnabled || term.recovery.lendsReserve }

    var status: CleaningStatus {
        var status = totals
        status.usage = term.measurements.surveys.latest?.usage
        status.overbookedRecipients = term.measurements.surveys.latest?.exceeded.overbooked ?? []
        status.liveBytes = term.measurements.liveBytes
        status.isCleaning = isCleaning
        // Hide a short trim delay. It is normal while a member catches up after a restart, and needs no operator.
        let isUsualDelay = term.obstacle == .trimDelayed && now.since(unblockedAt) < Self.usualTrimDelay
        status.obstacle = isUsualDelay ? nil : term.obstacle
        status.refusedWrites = quotas.refusedWrites
        status.fullRecipients = quotas.refusals.keys.sorted()
        return status
    }

    /// Describes a broken invariant of the cleaner; nil if all hold.
    var brokenInvariant: String? {
        if max(term.target, term.policyCursor.position) > broker.appliedIndex {
            return "the cleaner is ahead of the applied state"
        }
        if term.announcedFloor > broker.floor { return "a witness may trim beyond the floor" }
        if isRunning, fence.lastRemoval > broker.appliedIndex { return "a removal was proposed during a run" }
        return nil
    }

    /// Forgets the state of an earlier term.
    func checkLeadership() {
        guard term.since != node.leadingSince else { return }
        term = TermState(since: node.leadingSince, usage: usage)
    }

    // MARK: Events

    func wake(for wakeup: CleanerTask.Wakeup) { if isEnabled { wakeups.insert(wakeup) } }

    /// Called with each tick.
    func tick() {
        checkLeadership()
        if term.obstacle == nil { unblockedAt = now }
        term.policyCursor.isDue = true
        wake(for: .tick)
    }

    /// Counts entries that were just appended for a client.
    func recordProposed(_ payloads: [[UInt8]]) {
        checkLeadership()
        var bytes = 0
        for position in payloads.indices { bytes += payloads[position].count + Entry.overhead }
        term.measurements.growth.appended += bytes
        // Carrying two bytes for each byte of clients keeps the log within twice its live size.
        term.pass?.debt += 2 * bytes
        let unreviewedGrowth = term.measurements.growth.appended - term.reviewedGrowth
        if unreviewedGrowth > disk.segmentBytes / 4 { wake(for: .growth) }
    }

    /// Looks for garbage again soon, because the new rules or policy may keep less.
    func recordRuleChange() {
        checkLeadership()
        term.measurements.recordRuleChange()
        quotas.beyondShare = []
    }
}
