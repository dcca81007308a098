import DequeModule
import Messaging
import TandemConsumers
import TandemRaft

/// Why a quota refuses a write.
package enum QuotaRefusal: Hashable, Sendable {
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
    /// A queue has no space for the write, and has this many unhandled jobs.
    case queue(Int)
}

/// Refuses writes for recipients and queues that are full. Each holds what the `UsageLedger` has counted, plus the
/// proposals that the ledger does not include yet.
final class Quotas: ReplicaComponent {
    enum Verdict {
        case fits
        /// The write must be held until the ledger is up to date.
        case unknown
        case full(ExactText, QuotaRefusal)
    }

    /// What a write adds to one tally. A queue's limit is a quota on its `Subtotal`.
    private struct Demand {
        let key: ExactText
        let recipient: ExactText
        let rule: RetentionRule?
        var amount = Amount()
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
    private var recent: Deque<(lastID: UInt64, key: ExactText, amount: Amount)> = []
    private var recentTotals: [ExactText: Amount] = [:]
    /// `recent` is complete only after `through`, because the earlier entries were proposed before this change of a
    /// rule or a queue was applied.
    private var unrecorded = (change: UInt64(0), through: UInt64(0))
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
        guard hasQuota(applier) || !beyondShare.isEmpty else { return .fits }
        dropCounted()
        var isUnknown = false
        for demand in demands(of: payloads, applier) {
            let (key, recipient, amount) = (demand.key, demand.recipient, demand.amount)
            guard let rule = demand.rule else {
                if beyondShare.contains(recipient) { return refuse(recipient, .share) }
                continue
            }
            guard rule.isQuota else { continue }
            if amount.exceeds(rule.limits) { return refuse(recipient, key == recipient ? .oversizedWrite : .queue(0)) }
            let tally = usage.ledger?.tallies[key] ?? Tally()
            let proposed = recentTotals[key] ?? .zero
            let total = tally.kept(under: rule) + proposed + amount
            let isOver = total.exceeds(rule.limits)
            guard isOver, (total - usage.overdue(for: key, under: rule)).exceeds(rule.limits) else {
                isUnknown = usage.expediteRecount(of: key) || lacksEntries(applier) || isUnknown
                continue
            }
            // The entries that the ledger lacks may have made space.
            isUnknown = !usage.isFresh(applier.broker)
            if isUnknown { usage.refresh(applier) }
            if isUnknown, mayWait { return .unknown }
            guard key == recipient else { return refuse(recipient, .queue((total - amount).messages)) }
            return refuse(recipient, Self.cause(of: tally, proposed, under: rule))
        }
        guard isUnknown, mayWait else { return .fits }
        usage.refresh(applier)
        return .unknown
    }

    private func hasQuota(_ applier: LogApplier) -> Bool {
        applier.broker.compaction.rules.quotaCount > 0 || applier.consumers.hasLimitedQueue
    }

    /// Whether some entries are neither in the ledger nor in `recent`.
    private func lacksEntries(_ applier: LogApplier) -> Bool {
        let change = max(fence.lastRuleChange, applier.consumers.hasLimitedQueue ? fence.lastProtectionChange : 0)
        if change != unrecorded.change, change <= applier.appliedIndex {
            unrecorded = (change, node.lastIndex.rawValue)
        }
        return !usage.hasFailed && usage.basis < max(unrecorded.through, node.leadingSince?.rawValue ?? 0)
    }

    private func refuse(_ recipient: ExactText, _ cause: QuotaRefusal) -> Verdict {
        refusedWrites += 1
        if refusals.count < 100 || refusals[recipient] != nil { refusals[recipient] = now }
        return .full(recipient, cause)
    }

    private static func cause(of tally: Tally, _ proposed: Amount, under rule: RetentionRule) -> QuotaRefusal {
        func size(_ category: RetentionCategory) -> Int {
            rule.limits.maxMessages == nil ? tally[category].bytes : tally[category].messages
        }
        let handled = rule.removesHandled ? 0 : size(.handled)
        if size(.unhandled) >= max(handled, size(.unclaimed)) {
            return .unhandled(tally[.unhandled].messages + proposed.messages)
        }
        return handled > size(.unclaimed) ? .handled(tally[.handled].messages) : .unclaimed(tally[.unclaimed].messages)
    }

    /// Counts payloads that were just appended to the log.
    func recordProposed(_ payloads: [[UInt8]], _ applier: LogApplier) {
        guard hasQuota(applier) else { return }
        dropCounted()
        for demand in demands(of: payloads, applier) where demand.rule?.isQuota == true {
            recent.append((node.lastIndex.rawValue, demand.key, demand.amount))
            recentTotals[demand.key, default: .zero] += demand.amount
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
            let rest = recentTotals[first.key, default: .zero] - first.amount
            recentTotals[first.key] = rest == .zero ? nil : rest
        }
    }

    /// The messages for each recipient and limited queue, in order of first appearance. Records are skipped.
    private func demands(of payloads: [[UInt8]], _ applier: LogApplier) -> [Demand] {
        var demands: [Demand] = []
        var positions: [ExactText: Int] = [:]
        for payload in payloads {
            guard let envelope = try? Command.envelope(of: payload) else { continue }
            let recipient = ExactText(envelope.recipient)
            func add(to key: ExactText, under rule: @autoclosure () -> RetentionRule?) {
                let position = positions[key] ?? demands.count
                if position == demands.count { demands.append(Demand(key: key, recipient: recipient, rule: rule())) }
                if payloads.count > 1 { positions[key] = position }
                demands[position].amount += Amount(messages: 1, bytes: payload.count)
            }
            add(to: recipient, under: applier.broker.compaction.rules.rule(for: recipient.text))
            for name in applier.consumers.limitedQueues(receiving: envelope) {
                var quota = RetentionRule(name: name, recipient: recipient, isPrefix: false)
                quota.limits = applier.consumers.sizeLimits(of: name) ?? RetentionPolicy()
                quota.whenFull = .refuse
                add(to: Subtotal.queue.key(name), under: quota)
            }
        }
        return demands
    }
}
