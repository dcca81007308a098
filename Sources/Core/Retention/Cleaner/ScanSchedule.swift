import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Keeps the `LimitScan` in progress and the cutoffs of the last complete one, and decides when the next begins.
///
/// A scan takes many runs. For each, `Cleaner.start` asks `isDue` and gives the run the scan from `beginOrContinue`.
/// `adopt` then takes the advanced scan back.
final class ScanSchedule: RetentionComponent {
    let context: RetentionContext
    /// The latest survey says which limits to scan.
    private let surveys: SurveySchedule
    private let growth: LogGrowth
    /// The result of the latest complete scan.
    private(set) var cutoffs = Cutoffs()
    /// The scan in progress.
    private var scan: LimitScan?
    /// Whether the latest scan has found messages that a rule's limit removes.
    private(set) var hasExcess = false
    /// The index of the erasure that had finished when the latest scan began; nil if one was running. An erasure
    /// removes the excess, so `hasExcess` is outdated after a later one.
    private(set) var scannedErasure: UInt64?
    /// The time, the appended bytes and the tallies' version when the latest scan began; nil skips the next pause.
    private var lastScan: LogGrowth.Mark?
    /// The basis of the survey with which the latest scan began.
    private var surveyBasis: UInt64 = 0
    /// The same for the latest complete scan. Its cutoffs account for every message up to this index.
    private var scannedThrough: UInt64 = 0
    /// How much the latest complete scan has read.
    private var lastScanBytes = 0

    init(_ surveys: SurveySchedule, _ growth: LogGrowth) {
        context = surveys.context
        self.surveys = surveys
        self.growth = growth
    }

    /// Lets the next scan begin at once. One in progress continues, or frequent changes would keep all from finishing.
    func makeDue() { lastScan = nil }

    /// Whether a limit is exceeded, and its messages may have changed since the latest scan began.
    private var needsScan: Bool {
        guard let survey = surveys.latest, !survey.exceeded.limits.isEmpty else { return false }
        guard let lastScan else { return true }
        let hasNewErasure = survey.finishedErasure != nil && survey.finishedErasure != scannedErasure
        let hasNewSettings = survey.settings != cutoffs.settings
        return survey.exceeded.version > lastScan.version || hasNewSettings || hasNewErasure
    }

    /// Whether the running erasure lacks cutoffs. It removes every deleted or expired marker, so it needs a scan that
    /// has seen all of its entries. Otherwise the markers that those have replaced would come back.
    var isAwaitedByErasure: Bool {
        guard LogContents(broker).isErasing, broker.compaction.rules.hasMarkers else { return false }
        guard let survey = surveys.latest, survey.basis >= broker.compaction.eraseThrough else { return true }
        return !survey.exceeded.limits.isEmpty && scannedThrough < broker.compaction.eraseThrough
    }

    func isDue() -> Bool {
        guard scan == nil else { return true }
        if isAwaitedByErasure { return (surveys.latest?.basis ?? 0) >= broker.compaction.eraseThrough }
        guard needsScan else { return false }
        guard let last = lastScan else { return true }
        // Rate-limit scans: wait for a time or for writes in proportion to the size of the last one.
        // While disk space is short, only a tenth of that size counts.
        let cost = disk.isShortOfSpace ? lastScanBytes / 10 : lastScanBytes
        let hasPaused = now.since(last.at) >= tuning.pause(afterScanOf: cost, under: broker.compaction.options)
        // While a recipient exceeds its share of `maxBytes`, a large scan does not raise the growth to wait for.
        let growthMax = cutoffs.hasExceededShare ? growth.urgentBytes() : max(cost / 2, growth.urgentBytes())
        return hasPaused || growth.bytes(since: last) >= growthMax
    }

    /// Returns the scan in progress, or else a new one.
    func beginOrContinue() -> LimitScan? {
        guard scan == nil, let survey = surveys.latest else { return scan }
        scan = LimitScan(survey.exceeded.limits, under: survey.settings)
        hasExcess = false
        scannedErasure = survey.finishedErasure
        surveyBasis = survey.basis
        lastScan = growth.mark(version: survey.exceeded.version)
        return scan
    }

    /// Takes over the progress of a run. Returns whether that has completed the scan.
    func adopt(_ result: CleaningRun.Result) -> Bool {
        if let progress = result.scan { scan = progress }
        guard result.isScanComplete, let finished = scan else { return false }
        cutoffs = finished.cutoffs
        hasExcess = finished.hasExcess
        scannedThrough = surveyBasis
        lastScanBytes = finished.bytesRead
        scan = nil
        return true
    }

    /// Forgets the cutoffs, unless a scan is in progress. `Measurements` calls it if a survey finds no exceeded limit.
    func forgetCutoffs() {
        guard scan == nil else { return }
        cutoffs = Cutoffs()
        hasExcess = false
    }
}
