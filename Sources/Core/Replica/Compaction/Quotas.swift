import Consumers
import DequeModule
import Messaging

/// The primary's count of the messages stored for each recipient with a quota. A census sets the counts, proposals
/// raise them, and consumer progress lowers them. Before the first census, only this primary's proposals are counted.
struct Quotas {
    private var held: [ExactText: MessageRuns] = [:]
    /// The proposals that the next census may not include.
    private var recent: Deque<(recipient: ExactText, run: MessageRuns.Run)> = []
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`.
    private(set) var beyondShare: Set<ExactText> = []
    /// Shared by all writes until the next entry is applied.
    private var keeping = (applied: UInt64(0), progress: KeepingProgress())

    /// Returns the first recipient of a write whose quota has no room for the new messages.
    mutating func fullRecipient(of payloads: [[UInt8]], in state: ReplicatedState, now: Timestamp?) -> ExactText? {
        if keeping.applied != state.broker.appliedIndex { keeping = (state.broker.appliedIndex, KeepingProgress()) }
        for (recipient, run) in Self.runs(of: payloads, stamp: .zero, lastID: 0) {
            guard let rule = state.broker.compaction.rules.rule(for: recipient.text) else {
                if beyondShare.contains(recipient) { return recipient }
                continue
            }
            if rule.isQuota, !hasSpace(for: run, of: recipient, under: rule, state.consumers, now) { return recipient }
        }
        return nil
    }

    private mutating func hasSpace(
        for run: MessageRuns.Run,
        of recipient: ExactText,
        under rule: RetentionRule,
        _ consumers: ConsumerState,
        _ now: Timestamp?
    ) -> Bool {
        var runs: MessageRuns = held[recipient] ?? MessageRuns()
        let progress = keeping.progress.of(recipient, in: consumers)
        let leasedThrough: UInt64 = progress?.after ?? 0
        let removesHandled: Bool = rule.untilHandled || rule.limits.maxAge != nil
        // Open messages are counted separately, because their runs are treated as handled. Their sizes come from the
        // census.
        let open: Int = removesHandled ? progress?.open ?? 0 : 0
        let average: Int = runs.count > 0 ? runs.bytes / runs.count : run.bytes / run.count
        func fits(open: Int) -> Bool {
            runs.count + open + run.count <= rule.limits.maxMessages ?? .max
                && runs.bytes + runs.bytes(ofOpen: open, newSize: average) + run.bytes <= rule.limits.maxBytes ?? .max
        }
        guard !fits(open: open) else { return true }

        let milliseconds: UInt64 = now?.millisecondsSinceEpoch ?? 0
        var removedLeased: Bool = false
        runs.remove { run in
            if run.expires.millisecondsSinceEpoch <= milliseconds { return true }
            let isLeased: Bool = run.lastID <= leasedThrough
            let isOld: Bool = rule.limits.maxAge.map { run.newest.millisecondsSinceEpoch + $0 < milliseconds } ?? false
            let isGone: Bool = isLeased ? rule.untilHandled || isOld : isOld && progress == nil
            removedLeased = removedLeased || (isGone && isLeased)
            return isGone
        }
        held[recipient] = runs.count + runs.open.count > 0 ? runs : nil
        return fits(open: rule.untilHandled || removedLeased ? open : 0)
    }

    /// Counts messages that were just proposed.
    mutating func record(_ payloads: [[UInt8]], lastID: UInt64, rules: RetentionRules) {
        let stamp: HybridTimestamp = payloads.last.flatMap(Command.stamp) ?? .zero
        for (recipient, run) in Self.runs(of: payloads, stamp: stamp, lastID: lastID)
        where rules.rule(for: recipient.text)?.isQuota == true {
            add(run, of: recipient)
            recent.append((recipient, run))
        }
    }

    private mutating func add(_ run: MessageRuns.Run, of recipient: ExactText) {
        let recipients: Int = held.count
        held[recipient, default: MessageRuns()].append(run, recipients: recipients)
    }

    /// Stops tracking the proposals up to `index`. They are applied, so every later census counts them.
    mutating func recordApplied(through index: UInt64) {
        while let first = recent.first, first.run.lastID <= index { recent.removeFirst() }
    }

    mutating func adopt(_ census: Census.Result) {
        held = census.quotas
        beyondShare = census.fullRecipients
        recordApplied(through: census.through)
        for (recipient, run) in recent { add(run, of: recipient) }
    }

    /// Clears `beyondShare`, because a rule change may invalidate it. The counts are kept until the next census.
    mutating func recordRuleChange() { beyondShare = [] }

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
