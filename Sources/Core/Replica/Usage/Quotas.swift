import Consumers
import DequeModule
import Messaging
import Raft

/// What has filled a recipient that refuses a write.
package enum Filling: Hashable, Sendable {
    /// The write alone exceeds the quota.
    case oversizedWrite
    /// This many messages are unread, leased, waiting or dead for a `keep` consumer.
    case unhandled(Int)
    /// This many messages are handled, but the rule keeps them.
    case handled(Int)
    /// No `keep` consumer matches this many messages.
    case unclaimed(Int)
    /// The unhandled messages exceed the recipient's share of the policy's `maxBytes`.
    case share
}

/// Refuses writes for recipients that are full. A recipient holds what the `UsageLedger` has counted, plus the
/// proposals that the ledger does not include yet.
final class Quotas: ReplicaComponent {
    enum Verdict {
        case fits
        /// The write must be held until the ledger is up to date.
        case unknown
        case full(ExactText, Filling)
    }

    let context: ReplicaContext
    private let usage: UsageTracker
    private let fence: RemovalFence
    private(set) var refusedWrites = 0
    /// When a write was last refused, for up to 100 recipients.
    private(set) var refusals: [ExactText: Instant] = [:]

    /// The term to which the remaining state belongs.
    private var term: Term?
    /// The proposals after the ledger's basis, and their totals.
    private var recent: Deque<(lastID: UInt64, recipient: ExactText, amount: Amount)> = []
    private var recentTotals: [ExactText: Amount] = [:]
    /// `recent` is complete only after `through`, because the earlier entries were proposed before this rule change was
    /// applied.
    private var unrecorded = (ruleChange: UInt64(0), through: UInt64(0))
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`.
    var beyondShare: Set<ExactText> = []

    private static let refusalReport = Duration.seconds(60)

    init(usage: UsageTracker, fence: RemovalFence) {
        context = usage.context
        self.usage = usage
        self.fence = fence
    }

    /// Called with each periodic retention check.
    func tick() {
        dropCounted()
        refusals = refusals.filter { now.since($0.value) < Self.refusalReport }
    }

    /// Checks whether the recipients of a write have space for its messages, and counts a refusal.
    ///
    /// - Parameter mayWait: if false, the verdict is never `unknown`.
    func check(_ payloads: [[UInt8]], _ applier: LogApplier, mayWait: Bool) -> Verdict {
        guard applier.broker.compaction.rules.quotaCount > 0 || !beyondShare.isEmpty else { return .fits }
        dropCounted()
        var isUnknown = false
        for (recipient, amount) in Self.amounts(of: payloads) {
            guard let rule = applier.broker.compaction.rules.rule(for: recipient.text) else {
                if beyondShare.contains(recipient) { return refuse(recipient, .share) }
                continue
            }
            guard rule.isQuota else { continue }
            if amount.exceeds(rule.limits) { return refuse(recipient, .oversizedWrite) }
            let tally = usage.ledger?.tallies[recipient] ?? Tally()
            let proposed = recentTotals[recipient] ?? .zero
            let total = tally.kept(under: rule) + proposed + amount
            let isOver = total.exceeds(rule.limits)
            guard isOver, (total - usage.overdue(for: recipient, under: rule)).exceeds(rule.limits) else {
                isUnknown = usage.hurryRecount(of: recipient) || lacksEntries(applier) || isUnknown
                continue
            }
            // The entries that the ledger lacks may have made space.
            isUnknown = !usage.isFresh(applier.broker)
            if isUnknown { usage.refresh(applier) }
            return isUnknown && mayWait ? .unknown : refuse(recipient, Self.filling(of: tally, proposed, under: rule))
        }
        guard isUnknown, mayWait else { return .fits }
        usage.refresh(applier)
        return .unknown
    }

    /// Whether some entries are neither in the ledger nor in `recent`.
    private func lacksEntries(_ applier: LogApplier) -> Bool {
        if fence.lastRuleChange != unrecorded.ruleChange, fence.lastRuleChange <= applier.appliedIndex {
            unrecorded = (fence.lastRuleChange, node.lastIndex.rawValue)
        }
        return !usage.hasFailed && usage.basis < max(unrecorded.through, node.leadingSince?.rawValue ?? 0)
    }

    private func refuse(_ recipient: ExactText, _ filling: Filling) -> Verdict {
        refusedWrites += 1
        if refusals.count < 100 || refusals[recipient] != nil { refusals[recipient] = now }
        return .full(recipient, filling)
    }

    private static func filling(of tally: Tally, _ proposed: Amount, under rule: RetentionRule) -> Filling {
        func size(_ standing: Standing) -> Int {
            rule.limits.maxMessages == nil ? tally[standing].bytes : tally[standing].messages
        }
        let handled = rule.removesHandled ? 0 : size(.handled)
        if size(.unhandled) >= max(handled, size(.unclaimed)) {
            return .unhandled(tally[.unhandled].messages + proposed.messages)
        }
        return handled > size(.unclaimed) ? .handled(tally[.handled].messages) : .unclaimed(tally[.unclaimed].messages)
    }

    /// Counts payloads that were just appended to the log.
    func recordProposed(_ payloads: [[UInt8]], _ applier: LogApplier) {
        guard applier.broker.compaction.rules.quotaCount > 0 else { return }
        dropCounted()
        let rules = applier.broker.compaction.rules
        for (recipient, amount) in Self.amounts(of: payloads) where rules.rule(for: recipient.text)?.isQuota == true {
            recent.append((node.lastIndex.rawValue, recipient, amount))
            recentTotals[recipient, default: .zero] += amount
        }
    }

    /// Forgets the proposals that the ledger includes, and those of an earlier term.
    private func dropCounted() {
        if term != node.term {
            (term, recent, recentTotals, unrecorded, beyondShare) = (node.term, [], [:], (0, 0), [])
        }
        let basis = usage.basis
        while let first = recent.first, first.lastID <= basis {
            recent.removeFirst()
            let rest = recentTotals[first.recipient, default: .zero] - first.amount
            recentTotals[first.recipient] = rest == .zero ? nil : rest
        }
    }

    /// The messages for each recipient, in order of first appearance. Records are skipped.
    private static func amounts(of payloads: [[UInt8]]) -> [(recipient: ExactText, amount: Amount)] {
        var amounts: [(recipient: ExactText, amount: Amount)] = []
        var positions: [ExactText: Int] = [:]
        for payload in payloads {
            guard let recipient = (try? Command.parties(of: payload)).map({ ExactText($0.recipient) }) else { continue }
            let amount = Amount(messages: 1, bytes: payload.count)
            if let position = positions[recipient] {
                amounts[position].amount += amount
            } else {
                if payloads.count > 1 { positions[recipient] = amounts.count }
                amounts.append((recipient, amount))
            }
        }
        return amounts
    }
}
