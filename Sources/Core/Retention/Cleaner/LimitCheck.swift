import TandemBroker
import TandemConsumers
import TandemStateMachine

/// The size limits that the stored messages exceed, according to a `Survey`.
struct ExceededLimits: Sendable {
    /// The limits that remove messages. A `LimitScan` must find their cutoffs.
    var limits: [LimitScope: LimitScan.Limit] = [:]
    /// The ledger's version when a tally on which `limits` depend last changed. A scan is repeated when it grows.
    var version: UInt64 = 0
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`, if that refuses senders.
    var beyondShare: Set<ExactText> = []
    /// Some of the recipients whose scheduled messages don't fit in their quotas.
    var overbooked: [ExactText] = []
}

/// Finds the `ExceededLimits`. Call `add` for each primary tally of a ledger, and then `finish`.
///
/// A rule limits each recipient separately, so `add` checks it at once. The cluster policy limits many recipients
/// together, so `add` only collects their tallies for `finish`.
struct LimitCheck {
    private let state: ReplicatedState
    private let hasPolicyLimits: Bool
    private var exceeded = ExceededLimits()
    /// The sum of the tallies under the policy.
    private var underPolicy = Tally()
    /// The recipients under the policy that have unhandled messages.
    private var protected: [(recipient: ExactText, tally: Tally)] = []
    /// The same for the SQS queues with a cleanup. They get that by default, so it must not free them from a share.
    private var sqsQueues: [(recipient: ExactText, tally: Tally)] = []

    private static let overbookedMax = 100

    init(of state: ReplicatedState) {
        self.state = state
        hasPolicyLimits = state.broker.hasPolicyLimits
    }

    mutating func add(_ tally: Tally, of key: TallyKey, under rule: RetentionRule?) {
        if let rule {
            // A pool has no `ownRecipient`, and no size limit.
            if let recipient = key.ownRecipient { check(rule, of: recipient, tally) }
        } else if hasPolicyLimits {
            addUnderPolicy(tally, of: key)
        }
    }

    mutating func finish() -> ExceededLimits {
        checkPolicyCount()
        // With `--keep log`, there are no shares.
        guard !state.broker.keepHoldsLog else { return exceeded }
        checkShares(of: protected, dropping: state.broker.compaction.options.dropsWhenFull)
        // The policy can't drop a job under a cleanup, so such a backlog must not shrink the shares of the others.
        checkShares(of: sqsQueues, dropping: false)
        return exceeded
    }

    private mutating func record(_ limit: LimitScan.Limit, for scope: LimitScope, version: UInt64) {
        exceeded.limits[scope] = limit
        exceeded.version = max(exceeded.version, version)
    }

    // MARK: Rules

    /// Records the rule's limit if it removes messages, and notes a quota that scheduled messages will exceed.
    private mutating func check(_ rule: RetentionRule, of recipient: ExactText, _ tally: Tally) {
        // The limit applies twice: to the regular messages, and to all of them including the expendable ones.
        for kind in WindowKind.allCases {
            var limit = LimitScan.Limit(rule.limits)
            limit.removable = kind.removable(in: tally, under: rule)
            limit.dropsUnhandled = kind == .regular && rule.limits(removing: .unhandled).limitsSize
            guard limit.removable > 0 else { continue }
            record(limit, for: kind.scope(of: recipient), version: tally.version)
        }
        guard rule.isQuota, tally[.scheduled].messages > 0 else { return }
        guard exceeded.overbooked.count < Self.overbookedMax else { return }
        let booked = tally.kept(under: rule) + tally[.scheduled]
        if booked.exceeds(rule.limits) { exceeded.overbooked.append(recipient) }
    }

    // MARK: The cluster policy

    private mutating func addUnderPolicy(_ tally: Tally, of key: TallyKey) {
        var counted = tally
        if let recipient = key.ownRecipient, state.consumers.hasCleanup(for: recipient) {
            if tally[.unhandled].bytes > 0, state.consumers.isSQSQueue(recipient) {
                sqsQueues.append((recipient, tally))
            }
            // A cleanup replaces the policy only for the jobs of its queue. The scan finds out which those are.
            if state.consumers.hasUnconditionalCleanup(for: recipient) { counted[.handled] = .zero }
            counted[.unhandled] = .zero
            guard counted.kept(under: nil) != .zero else { return }
        } else if let recipient = key.ownRecipient, tally[.unhandled].bytes > 0 {
            protected.append((recipient, tally))
        }
        underPolicy.add(counted)
        underPolicy.version = max(underPolicy.version, tally.version)
    }

    /// Checks the policy's `maxMessages`.
    private mutating func checkPolicyCount() {
        // Without a rule or a cleanup, every message counts, and `PolicyCutoff` needs no scan.
        guard state.exemptsFromPolicy else { return }
        let countLimit = RetentionPolicy(maxMessages: state.broker.retention?.maxMessages)
        guard underPolicy.kept(under: nil).exceeds(countLimit) else { return }
        record(LimitScan.Limit(countLimit), for: .policy, version: underPolicy.version)
    }

    /// Divides half of the policy's `maxBytes` among these recipients.
    private mutating func checkShares(of recipients: [(recipient: ExactText, tally: Tally)], dropping: Bool) {
        guard let maxBytes = state.broker.retention?.maxBytes else { return }
        let sizes = recipients.map { $0.tally[.unhandled].bytes }
        guard let share = Self.fairShare(of: Int(clamping: maxBytes / 2), among: sizes) else { return }
        // The share depends on the tallies of all these recipients.
        let version = recipients.reduce(0) { max($0, $1.tally.version) }
        for (recipient, tally) in recipients where tally[.unhandled].bytes > share {
            if dropping {
                let limit = LimitScan.Limit(RetentionPolicy(maxBytes: UInt64(share)))
                record(limit, for: .share(recipient), version: version)
            } else {
                exceeded.beyondShare.insert(recipient)
            }
        }
    }

    /// The per-recipient size cap that makes all sizes fit in `total`; nil if they fit already.
    /// For a total of 90 and the sizes 10, 50 and 70, it is 40.
    private static func fairShare(of total: Int, among sizes: [Int]) -> Int? {
        var remaining = total
        for (position, size) in sizes.sorted().enumerated() {
            let share = remaining / (sizes.count - position)
            if size > share { return share }
            remaining -= size
        }
        return nil
    }
}
