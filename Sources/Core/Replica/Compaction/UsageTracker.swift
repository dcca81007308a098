import Messaging
import Raft
import Storage

/// What the primary knows about the stored data in one term, and when it measures again. A sample estimates the garbage
/// cheaply. A `Census` reads everything, over many runs, to find what each recipient holds.
final class UsageTracker: ReplicaComponent {
    let context: ReplicaContext
    var estimate: GarbageEstimate?
    private(set) var report: StorageUsage?
    private(set) var cutoffs = Cutoffs()
    /// The census in progress.
    private(set) var census: Census?
    /// The bytes that clients have appended.
    private var appended = 0
    /// When the latest census and sample began, and the value of `appended` then.
    private var lastCensus: (at: Instant, appended: Int)?
    private var lastSample: (at: Instant, appended: Int)?
    /// The applied index of the latest census, if only a new entry can change its result.
    private var settledAt: UInt64?

    init(_ context: ReplicaContext) { self.context = context }

    var isMeasuring: Bool { census != nil }
    private var tuning: CleaningTuning { settings.tuning.cleaning }
    /// Scans that serve only a report yield to clients, for a minute by default.
    private var busyPause: Duration { tuning.sampleInterval * 6 }

    func recordGrowth(_ bytes: Int) { appended += bytes }

    /// A census in progress continues. Otherwise frequent changes would prevent every erasure and size limit.
    func recordRuleChange() { (lastCensus, lastSample) = (nil, nil) }

    /// Returns whether the next run must take a sample.
    func beginSampleIfDue(_ broker: Broker, isBusy: Bool, on disk: DiskSpaceMonitor) -> Bool {
        if let last = lastSample {
            let hasGrown = appended - last.appended >= log.largestSegmentBytes / 4
            let keepsAll = broker.compaction.rules.isEmpty && !broker.hasPolicyLimits
            let pause = keepsAll && isBusy ? busyPause : tuning.sampleInterval
            guard hasGrown || disk.isShortOfSpace || now.since(last.at) >= pause else { return false }
        }
        lastSample = (now, appended)
        return true
    }

    /// - Parameter isRefusingSenders: whether a recipient exceeds its share of the policy's `maxBytes`.
    func beginCensusIfDue(_ broker: Broker, isBusy: Bool, isRefusingSenders: Bool) {
        guard !isMeasuring, isCensusDue(broker, isBusy: isBusy, isRefusingSenders: isRefusingSenders) else { return }
        census = Census(RetentionTerms(broker))
        lastCensus = (now, appended)
    }

    private func isCensusDue(_ broker: Broker, isBusy: Bool, isRefusingSenders: Bool) -> Bool {
        guard let last = lastCensus else { return true }
        guard settledAt != broker.appliedIndex else { return false }
        let rules = broker.compaction.rules
        let bytesMax = broker.retention?.maxBytes.map { Int(clamping: $0) }
        let isShareContended = bytesMax.map { (estimate?.protectedBytes ?? 0) > $0 / 8 * 3 } ?? false
        let limitsUnruledCount = !rules.isEmpty && broker.retention?.maxMessages != nil
        let hasLimits = rules.hasSizeLimit || isShareContended || isRefusingSenders || limitsUnruledCount

        let stored = log.uncutBytes(of: broker)
        var pause = max(tuning.sampleInterval, .seconds(1) * stored / tuning.censusBytesPerSecond)
        if hasLimits { pause /= 10 }
        let onlyReports = !hasLimits && !broker.hasPolicyLimits
        if onlyReports, isBusy { pause = max(pause, busyPause) }
        // Wait at most a third of `eraseWithin`, to leave time for the census itself and for the pass.
        if let time = broker.compaction.options.eraseWithin { pause = min(pause, .milliseconds(time) / 3) }
        let growthMax = isShareContended ? (bytesMax ?? 0) / 8 : max(stored / 2, log.largestSegmentBytes)
        return now.since(last.at) >= pause || (hasLimits && appended - last.appended >= growthMax)
    }

    /// Keeps the progress that a run has made. Returns the usage if the run has completed the census.
    func adoptCensus(of result: CleaningRun.Result) -> MeasuredUsage? {
        census = result.census ?? census
        guard let measured = result.measured else { return nil }
        census = nil
        cutoffs = measured.cutoffs
        report = measured.usage
        let isLimited = !cutoffs.ruled.isEmpty || !cutoffs.unprotected.isEmpty
        settledAt = measured.dependsOnTime || measured.hasRemovedContent || isLimited ? nil : measured.through
        return measured
    }
}

/// What the limits, the quotas and erasure need to know about the stored messages.
struct MeasuredUsage: Sendable {
    var usage: StorageUsage
    /// The last entry that was counted.
    var through: UInt64
    var cutoffs = Cutoffs()
    /// The messages of the recipients with a quota.
    var quotas: [ExactText: MessageRuns] = [:]
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`.
    var fullRecipients: Set<ExactText> = []
    /// Whether a stored entry has content or a name that should be erased.
    var hasRemovedContent: Bool
    /// Whether the result can change as time passes, even without a new entry.
    var dependsOnTime: Bool
    /// The first message that the policy may now remove, after skipping it earlier because it was unhandled.
    var firstOverdue: UInt64?
}
