import TandemBroker
import TandemRaft
import TandemStateMachine
import TandemStorage

// Begins the cleaner's next task: observes what is due, lets `CleanerTask` choose, and prepares the run.
//
// `RetentionController` calls `start` in a turn after a *wakeup*, which is an event such as a tick. `term` is what the
// cleaner remembers while this node leads. An *obstacle* is the reason why the last run could not continue.
extension Cleaner {
    /// A run carries this fraction of the debt. A client's write waits for the carries ahead of it, so many small runs
    /// delay it less than one run that catches up after a burst.
    private static let debtDivisor = 32

    /// Begins the next task. Returns whether it proposed an entry.
    func start() -> Bool {
        assert(!isRunning, "only one run may be in flight")
        guard isAwake, fence.isCurrent(broker.appliedIndex) else { return false }
        checkLeadership()
        // Wait before the run copies the state, because a change during the wait would discard its carries.
        if mayWaitForIndex, host.delaysCompaction() { return false }
        term.hasCopied = false
        let wakeups = wakeups
        self.wakeups = []
        let appended = term.measurements.growth.appended
        // Nonzero if a full disk needs a pass to get its reserve back.
        let recoveryTarget = term.recovery.nextTarget(for: state, appended: appended, on: disk)
        term.deletions.update(removed: totals.removedMessages)
        let temporaryTarget = max(recoveryTarget, term.deletions.passTarget)
        updatePass(temporaryTarget: temporaryTarget)
        let situation = observe(after: wakeups)
        // The next wakeup for growth counts the appended bytes from here.
        let hasReviewedGrowth = !wakeups.isDisjoint(with: [.tick, .growth])
        if hasReviewedGrowth { term.reviewedGrowth = appended }
        let hasNothingToRemove = !isCleaning && !broker.hasPolicyLimits
        if hasNothingToRemove { term.obstacle = nil }

        switch CleanerTask.next(in: situation) {
        case .rest: return false
        case .run(let steps):
            isRunning = true
            host.begin(makeRun(steps, temporaryTarget: temporaryTarget))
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

    /// Whether the next run may keep the pace of the message index, which readers need.
    private var mayWaitForIndex: Bool { term.hasCopied && !wakeups.contains(.tick) && mayDelayPass }

    /// Space and deadlines come before any reason to wait.
    private var mayDelayPass: Bool {
        let exceedsMaxBytes = broker.retention?.maxBytes.map { log.uncutBytes(of: broker) > $0 } ?? false
        let isErasureUrgent = ErasureSchedule.isUrgent(broker, at: host.time)
        // Senders are throttled for as long as a pass is behind.
        return !(isBehind || disk.isShortOfSpace || exceedsMaxBytes || isErasureUrgent)
    }

    /// Collects what `CleanerTask` needs for its choice.
    private func observe(after wakeups: Set<CleanerTask.Wakeup>) -> CleanerTask.Situation {
        let measurements = term.measurements
        let hasTime = host.trustedTime != nil
        var due: Set<CleanerTask.Step> = []
        if measurements.surveys.isDue() { due.insert(.survey) }
        if measurements.scans.isDue() { due.insert(.scan) }
        let isBusy = measurements.growth.appended > term.reviewedGrowth
        if measurements.samples.isDue(isBusy: isBusy, hasTime: hasTime) { due.insert(.sample) }
        if broker.hasPolicyLimits, term.policyCursor.isDue { due.insert(.enforcePolicy) }
        if isCleaning { due.insert(pass == nil ? .removeDeleted : .compact) }
        // An erasure for which a member had no space must be repeated.
        let isMissed = disk.isErasureMissed(at: broker.compaction.erasureIndex)
        let hasRemovedContent = measurements.hasRemovedContent(hasTime: hasTime)
        let isErasureDue = term.erasure.isDue(broker, hasRemovedContent: isMissed ? true : hasRemovedContent, now: now)
        return CleanerTask.Situation(
            wakeups: wakeups,
            due: due,
            isErasureDue: isErasureDue,
            isFloorUnannounced: hasWitness && LogContents(broker).isCompacted && broker.floor > term.announcedFloor,
            isBlocked: term.obstacle != nil,
            isBehind: isBehind
        )
    }

    /// Records that these steps begin, and copies what the run needs.
    private func makeRun(_ steps: Set<CleanerTask.Step>, temporaryTarget: UInt64) -> CleaningRun {
        let measurements = term.measurements
        let cursor = term.policyCursor
        cursor.restartIfSettingsChanged()
        if steps.contains(.sample) { measurements.samples.begin(hasTime: host.trustedTime != nil) }
        // Compaction outdates the last sample.
        if !steps.isDisjoint(with: [.compact, .removeDeleted]) { measurements.samples.repeatAfterPause() }
        if steps.contains(.enforcePolicy) {
            cursor.isDue = false
            cursor.rewindToReleased()
        }
        return CleaningRun(
            steps: steps,
            judge: makeJudge(),
            tuning: tuning,
            position: .init(
                policyCursor: cursor.position,
                target: term.target,
                temporaryTarget: temporaryTarget,
                deletions: steps.contains(.removeDeleted) ? term.deletions.round : nil
            ),
            allowance: .init(
                mayCarry: obstacleToCarrying == nil,
                writeBudget: writeBudget,
                spareBytes: disk.isReserveLow ? disk.spareBytes : nil,
                isDiskFull: disk.isRefusingWrites
            ),
            ledger: steps.contains(.survey) ? measurements.surveys.begin() : nil,
            scan: steps.contains(.scan) ? measurements.scans.beginOrContinue() : nil,
            awaitsCutoffs: measurements.scans.isAwaitedByErasure && mayDelayPass
        )
    }

    private func makeJudge() -> RetentionJudge {
        let cutoffs = term.measurements.scans.cutoffs
        var judge = RetentionJudge(state, now: host.trustedTime, cutoffs: cutoffs, tuning: tuning)
        judge.keysEvictedThrough = host.keysEvictedThrough
        judge.isShortOfSpace = disk.isShortOfSpace
        if broker.compaction.rules.hasLimits { judge.ledger = usage.ledger }
        judge.reportTime = host.time
        return judge
    }

    /// Begins or continues a pass if a target lies beyond `cutThrough`, and ends it otherwise.
    private func updatePass(temporaryTarget: UInt64) {
        term.target = max(term.target, broker.compaction.eraseThrough)
        guard max(term.target, temporaryTarget) > LogContents(broker).cutThrough else {
            term.pass = nil
            return
        }
        let stored = log.uncutBytes(of: broker)
        // The log may have twice its live size, plus a segment and a half.
        let bound = 2 * (term.measurements.liveBytes ?? stored) + log.largestSegmentBytes * 3 / 2
        // Slowing down the clients would not help a pass that has an obstacle.
        term.pass = Pass(debt: pass?.debt ?? 0, isBehind: stored > bound && term.obstacle == nil)
    }

    /// How many bytes the next run may copy.
    private var writeBudget: Int {
        // A pass that is behind copies as much as any run may.
        let usual = isBehind ? .max : (pass?.debt ?? 0) / Self.debtDivisor
        // On a full disk, a run must be small compared with a new segment, whose end it could leave unused.
        let bytes = disk.isReserveLow ? min(disk.spareBytes / 4, log.largestSegmentBytes) / 64 : usual
        return min(max(bytes, tuning.writeBytes.lowerBound), tuning.writeBytes.upperBound)
    }

    /// Why a run may not copy survivors. It may still remove the garbage before the first one.
    var obstacleToCarrying: CleaningStatus.Obstacle? {
        if hasWitness, node.status.isDegraded, !disk.mustCompactWithoutBackup { return .degradedPair }
        let contents = LogContents(broker)
        // Copies would only grow a log that is not being trimmed. The margin allows for a normal delay: a trim deletes
        // whole segments, and writes `trimBytes` itself.
        let untrimmed = log.bytes(after: 0, through: contents.cutThrough)
        let isTrimDelayed = untrimmed > 2 * log.largestSegmentBytes + 4 * state.trimBytes
        // Don't pause an erasure for a delayed trim, because the erasure has a deadline.
        return isTrimDelayed && !contents.isErasing ? .trimDelayed : nil
    }
}
