import TandemBroker
import TandemCollections
import TandemConsumers
import TandemStateMachine

/// Sums a ledger's primary tallies into the `StorageUsage` of a `Survey`. Call `add` for each one, and then `finish`.
///
/// The report counts what readers see. So it omits the messages that a size limit hides, and those that are too old by
/// this node's clock, even if that clock is not trusted.
struct UsageReportBuilder {
    private let ledger: UsageLedger
    /// The ledger passes deadlines only by a trusted clock. If this node's clock is not trusted and a deadline is
    /// due, this is a copy that has passed it. Otherwise it is nil.
    private let aged: UsageLedger?
    private var usage: StorageUsage
    /// Once the report is full, the size of its smallest recipient.
    private var smallestListedBytes = Int.min

    init(of ledger: UsageLedger, at time: Timestamp, isTimeTrusted: Bool) {
        self.ledger = ledger
        usage = StorageUsage(measuredAt: time)
        var aged = !isTimeTrusted && ledger.hasDeadline(by: time) ? ledger : nil
        aged?.passDeadlines(through: time)
        self.aged = aged
    }

    /// The times at which the report stays right, in milliseconds since 1970.
    var validity: Range<UInt64> {
        let nextDeadline = (aged ?? ledger).deadlines.first?.key.time
        return (aged?.time ?? 0)..<(nextDeadline ?? .max)
    }

    /// Adds a tally to the total, and lists its recipient if that may be among the largest.
    mutating func add(_ stored: Tally, of key: TallyKey, under rule: RetentionRule?) {
        var tally = aged?.tallies[key] ?? stored
        // A pool has no `ownRecipient`, and no size limit.
        if let rule, let recipient = key.ownRecipient { tally = withoutHidden(tally, of: recipient, under: rule) }

        usage.total.add(tally, under: rule)
        var amount = StorageUsage.Amount()
        amount.add(tally, under: rule)
        let hasMessages = amount.messages + amount.scheduledMessages > 0
        guard hasMessages, amount.bytesWithScheduled > smallestListedBytes, let name = key.ownRecipient else { return }
        usage.recipients.append(StorageUsage.Recipient(name: name, amount: amount))
        // Sort only now and then, which bounds both the memory and the time.
        if usage.recipients.count >= 4 * StorageUsage.recipientsMax { keepLargest() }
    }

    mutating func finish() -> StorageUsage {
        keepLargest()
        addFullQueues(in: aged ?? ledger)
        return usage
    }

    /// The tally without the messages that the rule's size limit hides. Readers see only those in the window, so for
    /// each category that the limit removes, the window's amount replaces the recipient's.
    private func withoutHidden(_ tally: Tally, of recipient: ExactText, under rule: RetentionRule) -> Tally {
        var visible = tally
        for kind in WindowKind.allCases where ledger.windows.cutoff(kind, of: recipient, under: rule) > 0 {
            let key = WindowKey(kind: kind, recipient: recipient)
            guard let window = ledger.windows[key] else { continue }
            // `newer` is what the window held when it was last full or in place. Some of that may have aged since.
            let remaining = aged.map { $0.tallies[.window(key)] ?? Tally() } ?? window.newer
            for category in RetentionCategory.allCases where kind == .regular || category.isExpendable {
                // Ask whether the limit removes this category, with a message that is too new to be removed by age.
                let terms = RemovalTerms(sent: .latest, rule: rule, category: category)
                let isRemovedIfDisplaced = terms.fate(at: nil, isDisplaced: true) != .kept
                guard isRemovedIfDisplaced else { continue }
                let hasShrunk = window.after != nil && remaining[category].messages < window.newer[category].messages
                visible[category] = hasShrunk ? remaining[category] : window.newer[category]
            }
        }
        return visible
    }

    /// A queue is full if another job of its average size would not fit.
    private mutating func addFullQueues(in ledger: UsageLedger) {
        for name in ledger.state.consumers.limitedQueueNames {
            let jobs = ledger.tallies[.queue(name)]?[.unhandled] ?? .zero
            guard jobs.messages > 0, let limits = ledger.state.consumers.sizeLimits(of: name) else { continue }
            let average = Amount(messages: 1, bytes: jobs.bytes / jobs.messages)
            if (jobs + average).exceeds(limits) { usage.fullQueues.insert(name) }
        }
    }

    /// Shortens the report to its largest recipients.
    private mutating func keepLargest() {
        // By descending size, and then by name.
        usage.recipients.sort { ($1.amount.bytesWithScheduled, $0.name) < ($0.amount.bytesWithScheduled, $1.name) }
        usage.recipients = Array(usage.recipients.prefix(StorageUsage.recipientsMax))
        guard usage.recipients.count == StorageUsage.recipientsMax, let smallest = usage.recipients.last else { return }
        smallestListedBytes = smallest.amount.bytesWithScheduled
    }
}

extension StorageUsage.Amount {
    fileprivate mutating func add(_ tally: Tally, under rule: RetentionRule?) {
        let kept = tally.kept(under: rule) + tally.expendable
        messages += kept.messages
        bytes += kept.bytes
        heldMessages += tally[.held].messages
        heldBytes += tally[.held].bytes
        unclaimedBytes += tally[.unclaimed].bytes
        unhandledMessages += tally[.unhandled].messages
        unhandledBytes += tally[.unhandled].bytes
        scheduledMessages += tally[.scheduled].messages
        scheduledBytes += tally[.scheduled].bytes
    }
}
