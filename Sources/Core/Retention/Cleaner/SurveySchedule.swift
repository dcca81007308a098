import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Keeps the latest `Survey` of the ledger, and decides when the cleaner makes the next.
final class SurveySchedule: RetentionComponent {
    let context: RetentionContext
    private let usage: UsageTracker
    private let growth: LogGrowth
    var latest: Survey?
    private var lastSurvey: LogGrowth.Mark?

    /// A survey is paced like a scan of this many bytes for each tally.
    private static let surveyBytesPerTally = 100

    init(_ usage: UsageTracker, _ growth: LogGrowth) {
        context = usage.context
        self.usage = usage
        self.growth = growth
    }

    func makeDue() { lastSurvey = nil }

    func isDue() -> Bool {
        guard let ledger = usage.ledger, !ledger.recount.isRebuilding else { return false }
        guard let last = lastSurvey, let survey = latest else { return true }
        guard survey.settings == RetentionSettings(ledger.state.broker) else { return true }
        // An erasure also depends on records and directives, which change no tally.
        let mayNeedErasure = broker.compaction.options.eraseWithin != nil && survey.basis != ledger.basis
        // Without a trusted clock, the ledger does not change when messages age.
        let time = host.time.millisecondsSinceEpoch
        let hasAged = host.trustedTime == nil && time >= survey.usageValidity.upperBound
        let isClockSetBack = time < survey.usageValidity.lowerBound
        guard usage.version != last.version || mayNeedErasure || hasAged || isClockSetBack else { return false }
        let cost = Self.surveyBytesPerTally * ledger.tallies.count
        let pause = tuning.pause(afterScanOf: cost, under: broker.compaction.options)
        let hasPaused = now.since(last.at) >= max(pause, tuning.sampleInterval / 10)
        return hasPaused || growth.bytes(since: last) >= growth.urgentBytes()
    }

    /// Returns the ledger to survey.
    func begin() -> UsageLedger? {
        lastSurvey = growth.mark(version: usage.version)
        return usage.ledger
    }
}
