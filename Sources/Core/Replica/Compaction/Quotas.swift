import Consumers
import DequeModule
import Messaging
import Raft

/// Refuses writes for recipients that are full.
///
/// The primary counts the messages stored for each recipient with a quota. `MeasuredUsage` sets the counts, proposals
/// raise them, and consumer progress lowers them. Until a term's first measurement, only its proposals are counted.
final class Quotas: ReplicaComponent {
    let context: ReplicaContext
    private let clock: ClockMonitor
    private(set) var refusedWrites = 0
    /// When a write was last refused, for up to 100 recipients.
    private(set) var refusals: [ExactText: Instant] = [:]
    /// Shared by all writes until the next entry is applied.
    private var keeping = (applied: UInt64(0), progress: KeepingProgress())

    /// The term to which the remaining state belongs.
    private var term: Term?
    private var held: [ExactText: MessageRuns] = [:]
    /// The proposals that the next measurement may not include.
    private var recent: Deque<(recipient: ExactText, run: MessageRuns.Run)> = []
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`.
    private(set) var beyondShare: Set<ExactText> = []

    private static let refusalReport = Duration.seconds(60)

    init(clock: ClockMonitor) {
        context = clock.context
        self.clock = clock
    }

    private func checkTerm() {
        guard term != node.term else { return }
        (term, held, recent, beyondShare) = (node.term, [:], [], [])
    }

    /// Called with each periodic retention check.
    func tick() {
        checkTerm()
        refusals = refusals.filter { now.since($0.value) < Self.refusalReport }
    }

    /// Returns the first recipient of a write that has no space for its messages, and counts the refusal.
    func fullRecipient(of payloads: [[UInt8]], _ applier: LogApplier) -> ExactText? {
        guard applier.broker.compaction.rules.quotaCount > 0 || !beyondShare.isEmpty else { return nil }
        checkTerm()
        let state = applier.state
        if keeping.applied != state.broker.appliedIndex { keeping = (state.broker.appliedIndex, KeepingProgress()) }
        for (recipient, run) in Self.runs(of: payloads, stamp: .zero, lastID: 0) {
            if let rule = state.broker.compaction.rules.rule(for: recipient.text) {
                guard rule.isQuota, !hasSpace(for: run, of: recipient, under: rule, state.consumers) else { continue }
            } else {
                guard beyondShare.contains(recipient) else { continue }
            }
            refusedWrites += 1
            if refusals.count < 100 || refusals[recipient] != nil { refusals[recipient] = now }
            return recipient
        }
        return nil
    }

    /// Whether the new messages fit in a recipient's quota.
    ///
    /// The count includes messages that were handled or have aged out since they were counted. Subtracting those takes
    /// time, so this method does it only if the write does not fit otherwise. It subtracts whole runs once the `keep`
    /// consumers have leased them, and adds back the *open* messages, which are leased but not handled.
    private func hasSpace(
        for new: MessageRuns.Run,
        of recipient: ExactText,
        under rule: RetentionRule,
        _ consumers: ConsumerState
    ) -> Bool {
        var runs = held[recipient] ?? MessageRuns()
        let progress = keeping.progress.of(recipient, in: consumers)
        let averageSize = runs.count > 0 ? runs.bytes / runs.count : new.bytes / new.count
        func fits(addingOpen: Bool) -> Bool {
            let open = addingOpen ? (progress?.open ?? 0) : 0
            let count = runs.count + open + new.count
            let bytes = runs.bytes + runs.bytes(ofOpen: open, newSize: averageSize) + new.bytes
            return count <= (rule.limits.maxMessages ?? .max) && bytes <= (rule.limits.maxBytes ?? .max)
        }
        // Under such a rule, an earlier call may have subtracted runs with open messages.
        if fits(addingOpen: rule.untilHandled || rule.limits.maxAge != nil) { return true }

        // Nothing expires or ages while the clock may be wrong.
        let time = clock.retentionTime?.millisecondsSinceEpoch ?? 0
        var subtractedLeased = false
        runs.remove { run in
            if run.expires.millisecondsSinceEpoch <= time { return true }
            let isOld = rule.limits.maxAge.map { run.newest.millisecondsSinceEpoch + $0 < time } ?? false
            guard let progress else { return isOld }
            // A `keep` consumer protects the messages that it has not leased, however old they are.
            guard run.lastID <= progress.after, rule.untilHandled || isOld else { return false }
            subtractedLeased = true
            return true
        }
        held[recipient] = runs.count + runs.open.count > 0 ? runs : nil
        return fits(addingOpen: rule.untilHandled || subtractedLeased)
    }

    /// Counts payloads that were just appended to the log.
    func recordProposed(_ payloads: [[UInt8]], _ applier: LogApplier) {
        guard applier.broker.compaction.rules.quotaCount > 0 else { return }
        checkTerm()
        let rules = applier.broker.compaction.rules
        let stamp = payloads.last.flatMap(Command.stamp) ?? .zero
        for (recipient, run) in Self.runs(of: payloads, stamp: stamp, lastID: node.lastIndex.rawValue)
        where rules.rule(for: recipient.text)?.isQuota == true {
            add(run, of: recipient)
            recent.append((recipient, run))
        }
    }

    private func add(_ run: MessageRuns.Run, of recipient: ExactText) {
        let recipients = held.count
        held[recipient, default: MessageRuns()].append(run, recipients: recipients)
    }

    /// Stops tracking the proposals up to `index`. They are applied, so every later measurement counts them.
    func recordApplied(through index: UInt64) {
        checkTerm()
        while let first = recent.first, first.run.lastID <= index { recent.removeFirst() }
    }

    func adopt(_ measured: MeasuredUsage) {
        recordApplied(through: measured.through)
        held = measured.quotas
        beyondShare = measured.fullRecipients
        for (recipient, run) in recent { add(run, of: recipient) }
    }

    /// Clears `beyondShare`, because a rule change may invalidate it. The counts are kept until the next measurement.
    func recordRuleChange() { beyondShare = [] }

    /// Groups the messages into one run per recipient, in order of first appearance. Records are skipped.
    private static func runs(of payloads: [[UInt8]], stamp: HybridTimestamp, lastID: UInt64)
        -> [(recipient: ExactText, run: MessageRuns.Run)]
    {
        var runs: [(recipient: ExactText, run: MessageRuns.Run)] = []
        var positions: [ExactText: Int] = [:]
        for (offset, payload) in payloads.enumerated() {
            guard let recipient = (try? Command.parties(of: payload)).map({ ExactText($0.recipient) }) else { continue }
            let run = MessageRuns.Run(
                lastID: lastID - min(lastID, UInt64(payloads.count - 1 - offset)),
                bytes: payload.count,
                newest: stamp.timestamp,
                expires: (try? Command.expiry(of: payload)) ?? .latest
            )
            if let position = positions[recipient] {
                runs[position].run.merge(run)
            } else {
                positions[recipient] = runs.count
                runs.append((recipient, run))
            }
        }
        return runs
    }
}
