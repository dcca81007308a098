import Consumers
import Messaging
import Raft
import Storage

/// What the primary knows about the stored data in one term, and when it measures again. Each measurement is repeated
/// only after a change, so an idle primary reads nothing.
///
/// - A `GarbageEstimate` samples the log, to find a part that is worth compacting.
/// - A `Survey` of the ledger gives the usage report, and finds the limits that are exceeded.
/// - A `LimitScan` finds the cutoffs of those limits, over many runs.
final class Measurements: ReplicaComponent {
    let context: ReplicaContext
    private let usage: UsageTracker
    var estimate: GarbageEstimate?
    private(set) var survey: Survey?
    private(set) var cutoffs = Cutoffs()
    /// The scan in progress.
    private(set) var scan: LimitScan?
    /// Whether the latest scan has found messages that a rule's limit removes.
    private var hasExcess = false

    /// The bytes that clients have appended.
    private var appended = 0
    private var lastSample: Mark?
    private var lastSurvey: Mark?
    private var lastScan: Mark?
    private var lastScanBytes = 0
    private var surveyedBasis: UInt64 = 0
    /// The erasure that had finished when the latest scan began.
    private var scannedErasure: UInt64?
    /// The version of the ledger when the latest erasure under the current rules began.
    private var erasedVersion: UInt64?
    /// Whether an erasure was left out for lack of a trusted clock. A run must decide again once there is one.
    private(set) var erasureAwaitsClock = false
    /// When to sample again without a change, because expired messages and key stubs turn into garbage over time.
    private var laterSamples: [Instant] = []
    /// Whether the last sample was taken without a trusted clock, so that it found nothing that has aged.
    private var lastSampleLackedTime = false
    private var nextRewind = Instant.zero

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

    private var tuning: CleaningTuning { settings.tuning.cleaning }
    private var version: UInt64 { usage.ledger?.version ?? 0 }

    func recordGrowth(_ bytes: Int) { appended += bytes }

    /// A scan in progress continues. Otherwise frequent changes would prevent every erasure and size limit.
    func recordRuleChange() { (lastSample, lastSurvey, lastScan, erasedVersion) = (nil, nil, nil, nil) }

    func recordErasure() { erasedVersion = version }

    // MARK: Samples

    /// Takes another sample after the usual pause, because the last one is outdated or unreliable.
    func repeatSample() { if !laterSamples.contains(where: { $0 <= now }) { laterSamples.append(now) } }

    /// Returns whether the next run must take a sample.
    func beginSampleIfDue(_ broker: Broker, isBusy: Bool, hasTime: Bool, on disk: DiskSpaceMonitor) -> Bool {
        if lastSampleLackedTime, hasTime { repeatSample() }
        var hasChanged = true
        if let last = lastSample {
            // A sample can't detect a change much smaller than one of its parts.
            let change = max(0, appended - last.appended) + Int(clamping: version - min(version, last.version))
            hasChanged = change > log.uncutBytes(of: broker) / (4 * tuning.sampleCount)
            let hasGrown = appended - last.appended >= log.largestSegmentBytes / 4
            // A sample that serves only a report yields to clients, for a minute by default.
            let keepsAll = broker.compaction.rules.isEmpty && !broker.hasPolicyLimits
            let pause = tuning.sampleInterval * (keepsAll && isBusy ? 6 : 1)
            let isOutdated = hasChanged || laterSamples.contains { $0 <= now }
            guard hasGrown || disk.isShortOfSpace || (isOutdated && now.since(last.at) >= pause) else { return false }
        }
        lastSample = Mark(at: now, appended: appended, version: version)
        lastSampleLackedTime = !hasTime
        laterSamples.removeAll { $0 <= now }
        if hasChanged { laterSamples = [now + settings.tuning.expiredGracePeriod, now + tuning.keyWindow] }
        return true
    }

    // MARK: Surveys

    /// Returns the ledger if the next run must survey it.
    func beginSurveyIfDue(_ broker: Broker) -> UsageLedger? {
        guard let ledger = usage.ledger, !ledger.recount.isRebuilding else { return nil }
        if let last = lastSurvey, survey?.terms == RetentionTerms(ledger.state.broker) {
            // An erasure also depends on records and directives, which change no tally.
            let isWatching = broker.compaction.options.eraseWithin != nil && surveyedBasis != ledger.basis
            guard version != last.version || isWatching else { return nil }
            let pause = tuning.pause(afterScanOf: 100 * ledger.tallies.count, under: broker.compaction.options)
            let hasPaused = now.since(last.at) >= max(pause, tuning.sampleInterval / 10)
            guard hasPaused || appended - last.appended >= urgentGrowth(broker) else { return nil }
        }
        lastSurvey = Mark(at: now, appended: appended, version: version)
        surveyedBasis = ledger.basis
        return ledger
    }

    /// The growth after which the limits are checked without a pause.
    private func urgentGrowth(_ broker: Broker) -> Int {
        min(log.largestSegmentBytes, Int(clamping: (broker.retention?.maxBytes ?? .max) / 8))
    }

    // MARK: Scans

    /// Whether a limit is exceeded, and its messages may have changed since the latest scan began.
    private var needsScan: Bool {
        guard let survey, !survey.limits.isEmpty else { return false }
        guard let lastScan else { return true }
        let hasSameBasis = survey.terms == cutoffs.terms && (survey.finishedErasure ?? scannedErasure) == scannedErasure
        return survey.limitsVersion > lastScan.version || !hasSameBasis
    }

    func beginScanIfDue(_ broker: Broker, on disk: DiskSpaceMonitor) {
        guard scan == nil, needsScan, let survey else { return }
        if let last = lastScan {
            // Time or writes must pay for the previous scan.
            let cost = disk.isShortOfSpace ? lastScanBytes / 10 : lastScanBytes
            let hasPaused = now.since(last.at) >= tuning.pause(afterScanOf: cost, under: broker.compaction.options)
            let growthMax = cutoffs.unprotected.isEmpty ? max(cost / 2, urgentGrowth(broker)) : urgentGrowth(broker)
            guard hasPaused || appended - last.appended >= growthMax else { return }
        }
        scan = LimitScan(survey.limits, under: survey.terms)
        (hasExcess, scannedErasure) = (false, survey.finishedErasure)
        lastScan = Mark(at: now, appended: appended, version: survey.limitsVersion)
    }

    /// The first id that the policy may have skipped, but can now remove. Returning to it reads the blocks after it
    /// again, so that is done at the pace of a scan.
    func takeReleased(through cursor: UInt64, _ broker: Broker) -> UInt64? {
        guard let id = usage.firstReleased, id > cursor || now >= nextRewind else { return nil }
        usage.firstReleased = nil
        guard id <= cursor else { return nil }
        nextRewind = now + tuning.pause(afterScanOf: broker.directory.byteCount, under: broker.compaction.options)
        return id
    }

    // MARK: Results

    func adopt(_ result: CleaningRun.Result) {
        if let progress = result.scan { scan = progress }
        if result.isScanComplete, let finished = scan {
            (cutoffs, hasExcess, lastScanBytes) = (finished.cutoffs, finished.hasExcess, finished.bytesRead)
            scan = nil
            repeatSample()
        }
        guard let new = result.survey else { return }
        survey = new
        if new.limits.isEmpty, scan == nil { (cutoffs, hasExcess) = (Cutoffs(), false) }
    }

    /// Called if a run could not read the log.
    func recordFailure() {
        lastSurvey = nil
        repeatSample()
    }

    /// Whether the log holds content to erase; nil until the measurements include this state's last erasure.
    func hasRemovedContent(in broker: Broker, hasTime: Bool) -> Bool? {
        guard let survey, survey.finishedErasure == broker.compaction.erasureIndex else { return nil }
        // An erasure removes the excess that an earlier scan has found.
        let isExcessStored = hasExcess && !survey.limits.isEmpty && scannedErasure == broker.compaction.erasureIndex
        // Without a trusted clock, an erasure keeps the messages that the ledger counts as aged. So would the next one.
        erasureAwaitsClock = survey.hasRemovedMessages && !hasTime && survey.version == erasedVersion
        return survey.hasRemovedText || isExcessStored || (survey.hasRemovedMessages && !erasureAwaitsClock)
    }
}
