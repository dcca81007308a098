import Messaging
import TandemConsumers
import TandemStateMachine

/// The usage report and the exceeded limits, computed from the `UsageLedger` without reading the log.
struct Survey: Sendable {
    let settings: RetentionSettings
    private(set) var usage: StorageUsage
    /// The size limits that are exceeded.
    private(set) var limits: [LimitScope: LimitScan.Limit] = [:]
    /// The latest version of a tally that exceeds a limit.
    private(set) var limitsVersion: UInt64 = 0
    /// The recipients whose unhandled messages exceed their share of the policy's `maxBytes`, if that refuses senders.
    private(set) var beyondShare: Set<ExactText> = []
    /// Up to `overbookedMax` recipients whose scheduled messages don't fit in their quotas.
    private(set) var overbooked: [ExactText] = []
    /// The basis and the version of the ledger.
    let basis: UInt64
    let version: UInt64
    /// Whether the log holds messages that should be erased, apart from the excess of limits.
    private(set) var hasRemovedMessages = false
    /// Whether the log holds users' text that a record has removed from the state.
    let hasRemovedText: Bool
    /// The latest erasure that the ledger has seen; nil if it had not finished.
    let finishedErasure: UInt64?
    /// The report stays right during these times, in milliseconds since 1970, because no deadline passes.
    private(set) var validity = 0..<UInt64.max
    /// Once the report is full, the size of its smallest recipient.
    private var smallestListedBytes = Int.min

    private static let overbookedMax = 100

    init(of ledger: UsageLedger, at time: Timestamp, isTimeTrusted: Bool) {
        let broker = ledger.state.broker
        settings = RetentionSettings(broker)
        usage = StorageUsage(measuredAt: time)
        finishedErasure = LogContents(broker).isErasing ? nil : broker.compaction.erasureIndex
        basis = ledger.basis
        version = ledger.version
        hasRemovedText = ledger.lastErasableRecord > broker.floor

        // Readers apply age by any clock, and so does the report. The limits and the erasure need a trusted one.
        // `aged` is a copy of the ledger for the report, if a deadline has passed only by the untrusted clock.
        var aged = !isTimeTrusted && ledger.hasDeadline(by: time) ? ledger : nil
        aged?.passDeadlines(through: time)
        let reported = aged ?? ledger
        let nextDeadline = reported.deadlines.first?.key.time
        validity = (aged?.time ?? 0)..<(nextDeadline ?? .max)

        // Report each tally, and check it against its rule. Collect the others, which share the policy's limits.
        var underPolicy = Tally()
        var protected: [(key: ExactText, tally: Tally)] = []
        for (key, tally) in ledger.tallies where !key.isSecondary {
            let rule = ledger.rule(of: key)
            hasRemovedMessages = hasRemovedMessages || tally.hasGarbage(under: rule)
            let live = aged?.tallies[key] ?? tally
            // A pool has no size limit.
            if let rule, let recipient = key.ownRecipient {
                report(key, ledger.withinLimits(live, of: recipient, under: rule, aged: aged), under: rule)
                check(recipient, tally, under: rule)
                continue
            }
            report(key, live, under: rule)
            guard rule == nil, broker.hasPolicyLimits else { continue }
            if let recipient = key.ownRecipient {
                guard !ledger.state.consumers.hasCleanup(for: recipient) else { continue }
                if tally[.unhandled].bytes > 0 { protected.append((recipient, tally)) }
            }
            underPolicy.add(tally)
            underPolicy.version = max(underPolicy.version, tally.version)
        }
        keepLargest()
        reportFullQueues(in: reported)
        checkPolicyCount(of: underPolicy, in: ledger.state)
        if !broker.keepHoldsLog { checkShares(of: protected) }
    }

    // MARK: The report

    private mutating func report(_ key: TallyKey, _ tally: Tally, under rule: RetentionRule?) {
        let kept = tally.kept(under: rule) + tally[.rejected]
        let unhandled = tally[.unhandled]
        usage.total.add(kept, unhandled: unhandled, held: tally[.held])
        var amount = StorageUsage.Amount()
        amount.add(kept, unhandled: unhandled, held: tally[.held])
        guard amount.messages > 0, amount.bytes > smallestListedBytes, let name = key.ownRecipient else { return }
        usage.recipients.append(StorageUsage.Recipient(name: name, amount: amount))
        if usage.recipients.count >= 4 * StorageUsage.recipientsMax { keepLargest() }
    }

    /// A queue is full if another job of its average size would not fit.
    private mutating func reportFullQueues(in ledger: UsageLedger) {
        for name in ledger.state.consumers.limitedQueueNames {
            let jobs = ledger.tallies[.queue(name)]?[.unhandled] ?? .zero
            guard jobs.messages > 0, let limits = ledger.state.consumers.sizeLimits(of: name) else { continue }
            let average = Amount(messages: 1, bytes: jobs.bytes / jobs.messages)
            if (jobs + average).exceeds(limits) { usage.fullQueues.insert(name) }
        }
    }

    /// Shortens the report to its largest recipients.
    private mutating func keepLargest() {
        usage.recipients.sort { ($1.amount.bytes, $0.name) < ($0.amount.bytes, $1.name) }
        usage.recipients = Array(usage.recipients.prefix(StorageUsage.recipientsMax))
        guard usage.recipients.count == StorageUsage.recipientsMax, let smallest = usage.recipients.last else { return }
        smallestListedBytes = smallest.amount.bytes
    }

    // MARK: Limits

    /// Records the size limits of a rule that a recipient exceeds.
    private mutating func check(_ recipient: ExactText, _ tally: Tally, under rule: RetentionRule) {
        for kind in WindowKind.allCases {
            var limit = LimitScan.Limit(rule.limits)
            limit.removable = kind.removable(in: tally, under: rule)
            limit.dropsUnhandled = kind == .regular && rule.limits(removing: .unhandled).limitsSize
            guard limit.removable > 0 else { continue }
            add(limit, for: kind.scope(of: recipient), version: tally.version)
        }
        guard rule.isQuota, tally[.scheduled].messages > 0, overbooked.count < Self.overbookedMax else { return }
        if (tally.kept(under: rule) + tally[.scheduled]).exceeds(rule.limits) { overbooked.append(recipient) }
    }

    /// Records the policy's `maxMessages` if the messages under the policy exceed it, and a scan must find the cutoff.
    private mutating func checkPolicyCount(of tally: Tally, in state: ReplicatedState) {
        // Without exemptions, the policy finds its cutoff from the number of all messages.
        let countLimit = RetentionPolicy(maxMessages: state.broker.retention?.maxMessages)
        guard state.exemptsFromPolicy, tally.kept(under: nil).exceeds(countLimit) else { return }
        add(LimitScan.Limit(countLimit), for: .policy, version: tally.version)
    }

    /// Divides half of the policy's `maxBytes` among the recipients with unhandled messages.
    private mutating func checkShares(of protected: [(key: ExactText, tally: Tally)]) {
        guard let most = settings.policy?.maxBytes,
            let share = Self.fairShare(of: Int(clamping: most / 2), among: protected.map { $0.tally[.unhandled].bytes })
        else { return }
        for (recipient, tally) in protected where tally[.unhandled].bytes > share {
            if settings.options.refusesWhenFull ?? false {
                beyondShare.insert(recipient)
            } else {
                let limit = LimitScan.Limit(RetentionPolicy(maxBytes: UInt64(share)))
                // The share depends on all of these recipients, so the version is set below.
                add(limit, for: .share(recipient), version: 0)
            }
        }
        if beyondShare.isEmpty { limitsVersion = protected.reduce(limitsVersion) { max($0, $1.tally.version) } }
    }

    private mutating func add(_ limit: LimitScan.Limit, for scope: LimitScope, version: UInt64) {
        limits[scope] = limit
        limitsVersion = max(limitsVersion, version)
    }

    /// The per-recipient size cap that makes all sizes fit in `total`; nil if they fit already.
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

extension StorageUsage.Amount {
    fileprivate mutating func add(
        _ kept: TandemRetention.Amount,
        unhandled: TandemRetention.Amount,
        held: TandemRetention.Amount
    ) {
        messages += kept.messages + held.messages
        bytes += kept.bytes + held.bytes
        heldMessages += held.messages
        unhandledMessages += unhandled.messages
        unhandledBytes += unhandled.bytes
    }
}
