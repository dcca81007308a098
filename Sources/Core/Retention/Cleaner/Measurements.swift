import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// What the primary knows about the stored data in one term, and when it measures again. Each measurement is repeated
/// only after a change, so an idle primary reads nothing.
///
/// - A `GarbageEstimate` samples the log, to find a part that is worth compacting.
/// - A `Survey` of the ledger gives the usage report, and finds the limits that are exceeded.
/// - A `LimitScan` finds the cutoffs of those limits, over many runs.
///
/// Each has a section below. Its `is…Due` method asks whether enough has changed, and whether the pause since the last
/// one is over. The cleaner then calls its `begin…` or `continue…` method, and passes the run's result to `adopt`.
final class Measurements: RetentionComponent {
    let context: RetentionContext
    private let usage: UsageTracker
    /// The bytes that are still needed, according to the latest estimate.
    var liveBytes: Int?
    private(set) var survey: Survey?
    /// The result of the latest complete scan.
    private(set) var cutoffs = Cutoffs()
    /// The scan in progress.
    private var scan: LimitScan?
    /// Whether the latest scan has found messages that a rule's limit removes.
    private var hasExcess = false

    /// The bytes that clients have appended.
    var appended = 0
    private var lastSample: Mark?
    private var lastSurvey: Mark?
    private var lastScan: Mark?
    /// How much the latest complete scan has read.
    private var lastScanBytes = 0
    /// The erasure that had finished when the latest scan began.
    private var scannedErasure: UInt64?
    /// The version of the ledger when the latest erasure under the current rules began.
    private var erasedVersion: UInt64?
    /// When to sample again without a change, because expired messages and key stubs turn into garbage over time.
    private var laterSamples: [Instant] = []
    /// Whether the last sample was taken without a trusted clock, so that it found nothing that has aged.
    private var lastSampleLackedTime = false
    /// The earliest time at which `rewound` may move the policy's cursor again.
    private var nextRewind = Instant.zero

    /// How many times longer the pause before a sample is, if clients write and the sample only feeds a report.
    private static let reportPauseFactor = 6
    /// A survey is paced like a scan of this many bytes for each tally.
    private static let surveyBytesPerTally = 100

    /// When a measurement began, the value of `appended` then, and the version of the ledger that it covers.
    private struct Mark {
        let at: Instant
        let appended: Int
        let version: UInt64
    }

    init(_ usage: UsageTracker) {
        context = usage.context
        self.usage = usage
    }

    private var version: UInt64 { usage.ledger?.version ?? 0 }

    /// Makes all measurements due. A scan in progress continues, or frequent changes would prevent every size limit.
    func recordRuleChange() {
        lastSample = nil
        lastSurvey = nil
        lastScan = nil
        erasedVersion = nil
    }

    func recordErasure() { erasedVersion = version }

    // MARK: Samples

    /// Takes another sample after the usual pause, because the last one is outdated or unreliable.
    func repeatSample() { if !laterSamples.contains(where: { $0 <= now }) { laterSamples.append(now) } }

    /// - Parameter isBusy: whether clients are writing.
    func isSampleDue(isBusy: Bool, hasTime: Bool) -> Bool {
        guard let last = lastSample else { return true }
        // Growth matters only if new entries can become garbage.
        let keepsAll = broker.compaction.rules.isEmpty && !broker.hasPolicyLimits
        let mayHaveRecords = usage.ledger?.state.hasRecords ?? true
        let hasOnlyLiveMessages = keepsAll && !usage.mayHaveExpired && !mayHaveRecords
        // An erasure paces itself by the live size, and can begin at any time.
        let followsGrowth = !hasOnlyLiveMessages || broker.compaction.options.eraseWithin != nil
        let hasGrown = followsGrowth && appended - last.appended >= log.largestSegmentBytes / 4
        // While clients write, postpone a sample that only feeds a report, by default for a minute.
        let pause = tuning.sampleInterval * (keepsAll && isBusy ? Self.reportPauseFactor : 1)
        let hasAged = (lastSampleLackedTime && hasTime) || laterSamples.contains { $0 <= now }
        let isOutdated = hasAged || hasChangedSinceSample()
        return hasGrown || disk.isShortOfSpace || (isOutdated && now.since(last.at) >= pause)
    }

    /// A sample can't detect a change much smaller than one of its parts.
    private func hasChangedSinceSample() -> Bool {
        guard let last = lastSample else { return true }
        // The ledger's version grows with the bytes whose charges change.
        let rechargedBytes = Int(clamping: version - min(version, last.version))
        let changedBytes = appended - last.appended + rechargedBytes
        let quarterOfPart = log.uncutBytes(of: broker) / (4 * tuning.sampleCount)
        return changedBytes > quarterOfPart
    }

    /// - Parameter hasTime: whether the clock is trusted.
    func beginSample(hasTime: Bool) {
        laterSamples.removeAll { $0 <= now }
        if hasChangedSinceSample() {
            laterSamples = [now + tuning.expiredGracePeriod, now + tuning.keyWindow]
        }
        lastSample = Mark(at: now, appended: appended, version: version)
        lastSampleLackedTime = !hasTime
    }

    // MARK: Surveys

    func isSurveyDue() -> Bool {
        guard let ledger = usage.ledger, !ledger.recount.isRebuilding else { return false }
        guard let last = lastSurvey, let survey, survey.settings == RetentionSettings(ledger.state.broker) else {
            return true
        }
        // An erasure also depends on records and directives, which change no tally.
        let mayNeedErasure = broker.compaction.options.eraseWithin != nil && survey.basis != ledger.basis
        // Without a trusted clock, the ledger does not change when messages age.
        let time = host.time.millisecondsSinceEpoch
        let hasAged = host.trustedTime == nil && time >= survey.usageValidity.upperBound
        let isClockSetBack = time < survey.usageValidity.lowerBound
        guard version != last.version || mayNeedErasure || hasAged || isClockSetBack else { return false }
        let cost = Self.surveyBytesPerTally * ledger.tallies.count
        let pause = tuning.pause(afterScanOf: cost, under: broker.compaction.options)
        let hasPaused = now.since(last.at) >= max(pause, tuning.sampleInterval / 10)
        return hasPaused || appended - last.appended >= urgentGrowth()
    }

    /// Returns the ledger to survey.
    func beginSurvey() -> UsageLedger? {
        lastSurvey = Mark(at: now, appended: appended, version: version)
        return usage.ledger
    }

    /// The growth after which the limits are checked without a pause.
    private func urgentGrowth() -> Int {
        guard let maxBytes = broker.retention?.maxBytes else { return log.largestSegmentBytes }
        return min(log.largestSegmentBytes, Int(clamping: maxBytes / 8))
    }

    // MARK: Scans

    /// Whether a limit is exceeded, and its messages may have changed since the latest scan began.
    private var needsScan: Bool {
        guard let survey, !survey.exceeded.limits.isEmpty else { return false }
        guard let lastScan else { return true }
        let hasNewErasure = survey.finishedErasure != nil && survey.finishedErasure != scannedErasure
        let hasNewSettings = survey.settings != cutoffs.settings
        return survey.exceeded.version > lastScan.version || hasNewSettings || hasNewErasure
    }

    func isScanDue() -> Bool {
        guard scan == nil else { return true }
        guard needsScan else { return false }
        guard let last = lastScan else { return true }
        // Rate-limit scans: wait for a time or for writes in proportion to the size of the last one.
        let cost = disk.isShortOfSpace ? lastScanBytes / 10 : lastScanBytes
        let hasPaused = now.since(last.at) >= tuning.pause(afterScanOf: cost, under: broker.compaction.options)
        let growthMax = cutoffs.hasExceededShare ? urgentGrowth() : max(cost / 2, urgentGrowth())
        return hasPaused || appended - last.appended >= growthMax
    }

    /// Returns the scan in progress, or else a new one.
    func continueScan() -> LimitScan? {
        guard scan == nil, let survey else { return scan }
        scan = LimitScan(survey.exceeded.limits, under: survey.settings)
        hasExcess = false
        scannedErasure = survey.finishedErasure
        lastScan = Mark(at: now, appended: appended, version: survey.exceeded.version)
        return scan
    }

    // MARK: The policy's cursor

    /// Moves the policy's cursor before the first id that it may have skipped, but can now remove. That reads the
    /// blocks after it again, so it is done at the pace of a scan.
    func rewound(_ cursor: UInt64) -> UInt64 {
        guard let id = usage.firstReleased else { return cursor }
        let hasCursorPassed = id <= cursor
        if hasCursorPassed, now < nextRewind { return cursor }
        usage.firstReleased = nil
        guard hasCursorPassed else { return cursor }
        nextRewind = now + tuning.pause(afterScanOf: broker.directory.byteCount, under: broker.compaction.options)
        return id - 1
    }

    // MARK: Results

    /// Takes over the scan and the survey of a finished run.
    func adopt(_ result: CleaningRun.Result) {
        if let progress = result.scan { scan = progress }
        if result.isScanComplete, let finished = scan {
            cutoffs = finished.cutoffs
            hasExcess = finished.hasExcess
            lastScanBytes = finished.bytesRead
            scan = nil
            repeatSample()
        }
        guard let new = result.survey else { return }
        survey = new
        if new.exceeded.limits.isEmpty, scan == nil {
            cutoffs = Cutoffs()
            hasExcess = false
        }
    }

    /// Called if a run could not read the log.
    func recordFailure() {
        lastSurvey = nil
        repeatSample()
    }

    /// Whether the log holds content to erase; nil until the measurements include this state's last erasure.
    func hasRemovedContent(hasTime: Bool) -> Bool? {
        guard let survey, survey.finishedErasure == broker.compaction.erasureIndex else { return nil }
        // An erasure removes the excess that an earlier scan has found.
        let isScanAfterErasure = scannedErasure == broker.compaction.erasureIndex
        let isExcessStored = hasExcess && !survey.exceeded.limits.isEmpty && isScanAfterErasure
        // Without a trusted clock, an erasure keeps the messages that the ledger counts as aged. So would the next one.
        let awaitsClock = !hasTime && survey.version == erasedVersion
        return survey.hasRemovedText || isExcessStored || (survey.hasRemovedMessages && !awaitsClock)
    }
}
