import Consumers
package import Messaging
import Raft
import Storage

/// Which recipients use the disk, according to the primary's latest census.
package struct StorageUsage: Hashable, Sendable {
    /// Counts the messages that retention still keeps. A message's size includes its names and attributes.
    package struct Amount: Hashable, Sendable {
        package var messages: Int = 0
        package var bytes: Int = 0
        /// The messages that a `keep` consumer has not handled.
        package var unhandledMessages: Int = 0
        package var unhandledBytes: Int = 0

        package init() {}

        mutating func add(bytes size: Int, isUnhandled: Bool) {
            messages += 1
            bytes += size
            unhandledMessages += isUnhandled ? 1 : 0
            unhandledBytes += isUnhandled ? size : 0
        }
    }

    package struct Recipient: Hashable, Sendable {
        package var name: ExactText
        package var amount: Amount

        package init(name: ExactText, amount: Amount) {
            self.name = name
            self.amount = amount
        }
    }

    package static let recipientsMax: Int = 1000

    package var measuredAt: Timestamp
    package var total = Amount()
    /// The largest recipients, largest first. With tens of thousands of recipients, their amounts can be too low.
    package var recipients: [Recipient] = []

    package init(measuredAt: Timestamp) { self.measuredAt = measuredAt }
}

/// Reads all stored messages in id order, a slice at a time, to find what each recipient holds.
///
/// A census outlasts changes of the rules. It then counts only the messages whose rule is the same as when it began,
/// which can only lower a cutoff.
struct Census: Sendable {
    private struct Tally {
        var total = StorageUsage.Amount()
        var amounts: [ExactText: StorageUsage.Amount] = [:]
        /// The messages of each recipient whose rule limits their number or size.
        var ruled: [ExactText: MessageRuns] = [:]
        /// The unhandled messages of recipients without a rule, if the policy has `maxBytes`.
        var protected: [ExactText: MessageRuns] = [:]
        var unruled = MessageRuns()
        var hasRemovedContent: Bool = false
        var dependsOnTime: Bool = false
        /// For each recipient with a quota, the position of its `keep` consumers when the census first saw the
        /// recipient.
        var positions: [ExactText: UInt64] = [:]
        var firstOverdue: UInt64?

        mutating func isLeased(_ id: UInt64, of recipient: ExactText, _ state: ReplicatedState) -> Bool {
            let position = positions[recipient] ?? state.consumers.progress(for: recipient)?.after ?? 0
            positions[recipient] = position
            return id <= position
        }

        mutating func add(bytes: Int, for recipient: ExactText, isUnhandled: Bool) {
            total.add(bytes: bytes, isUnhandled: isUnhandled)
            amounts[recipient, default: .init()].add(bytes: bytes, isUnhandled: isUnhandled)
            guard amounts.count > 20 * StorageUsage.recipientsMax else { return }
            let largest = Census.largest(amounts, count: amounts.count / 2)
            amounts = Dictionary(uniqueKeysWithValues: largest.map { ($0.name, $0.amount) })
        }
    }

    private let terms: RetentionTerms
    private var tally = Tally()
    /// The last id that the current scan has read.
    private var cursor: UInt64 = 0
    /// The result of the first scan. Further scans make its cutoffs exact, if an erasure depends on them.
    private var counted: MeasuredUsage?
    /// The runs to count again for each recipient. The key nil stands for all recipients without a rule.
    private var boundaries: [ExactText?: MessageRuns.Boundary] = [:]

    init(_ terms: RetentionTerms) { self.terms = terms }

    /// Counts the next slice. Returns the result once the census is complete.
    mutating func advance(in log: SegmentedLog, judge: RetentionJudge, bytesMax: Int, at time: Timestamp) throws
        -> MeasuredUsage?
    {
        let broker = judge.state.broker
        let hasSameRules = broker.compaction.rules == terms.rules
        var budget = bytesMax
        while counted == nil || !boundaries.isEmpty {
            let last = boundaries.values.lazy.map(\.ids.upperBound).max() ?? broker.appliedIndex
            let isComplete = try scan(log, broker, through: last, budget: &budget) { census, id, payload in
                let verdict = try judge.verdict(on: id, payload)
                let hasSameRule = hasSameRules || verdict.message.map(census.hasSameRule) != false
                guard census.counted != nil else {
                    return try Self.count(id, payload, verdict, hasSameRule: hasSameRule, judge, &census.tally)
                }
                if hasSameRule, let message = verdict.message, verdict.fate != .finished {
                    census.recount(id, message, bytes: payload.count)
                }
            }
            guard isComplete else { return nil }
            if counted == nil { finishCount(broker, at: time) } else { finishRecount() }
            cursor = (boundaries.values.lazy.map(\.ids.lowerBound).min() ?? 1) - 1
        }
        return counted
    }

    /// Visits the stored items after `cursor`. Returns whether it reached `last` within the budget.
    private mutating func scan(
        _ log: SegmentedLog,
        _ broker: Broker,
        through last: UInt64,
        budget: inout Int,
        visit: (inout Census, _ id: UInt64, _ payload: [UInt8]) throws -> Void
    ) throws -> Bool {
        let contents = LogContents(broker)
        for block in contents.directory.blocks(reaching: cursor + 1) {
            guard cursor < last else { return true }
            guard budget > 0 else { return false }
            budget -= Int(block.summary.byteCount)
            let start = cursor
            for item in try contents.read(block, in: log).items where item.id > start {
                try visit(&self, item.id, item.payload)
            }
            cursor = block.ids.upperBound
        }
        cursor = max(cursor, contents.floor, log.summary.base.index.rawValue)
        while cursor < last {
            guard budget > 0 else { return false }
            let first = LogIndex(cursor + 1)
            for entry in try log.entries(from: first, through: LogIndex(last), bytesMax: min(budget, 1 << 20)) {
                budget -= entry.payload.count + Entry.overhead
                cursor = entry.index.rawValue
                guard entry.kind.holdsClientData, !Carry.isCarry(entry.payload) else { continue }
                try visit(&self, entry.index.rawValue, entry.payload)
            }
        }
        return true
    }

    private func hasSameRule(_ message: RetentionJudge.Facts) -> Bool {
        message.rule == terms.rules.rule(for: message.recipient.text)
    }

    private mutating func finishCount(_ broker: Broker, at time: Timestamp) {
        counted = result(broker, at: time)
        guard broker.compaction.options.eraseWithin != nil else { return }
        for (recipient, runs) in tally.ruled {
            guard let rule = terms.rules.rule(for: recipient.text), !rule.isQuota else { continue }
            boundaries[recipient] = runs.boundary(keeping: rule.limits)
        }
        if !terms.rules.isEmpty { boundaries[nil] = tally.unruled.boundary(keeping: unruledLimits) }
    }

    private mutating func recount(_ id: UInt64, _ message: RetentionJudge.Facts, bytes: Int) {
        let key = message.rule == nil ? nil : message.recipient
        guard boundaries[key]?.ids.contains(id) == true else { return }
        let recipients = boundaries.count
        boundaries[key]?.runs.append(Self.run(of: id, message, bytes: bytes), recipients: recipients)
    }

    private mutating func finishRecount() {
        for (recipient, boundary) in boundaries {
            guard let cutoff = boundary.runs.cutoff(keeping: boundary.limits) else { continue }
            if let recipient { counted?.cutoffs.ruled[recipient] = cutoff } else { counted?.cutoffs.unruled = cutoff }
        }
        boundaries = boundaries.compactMapValues { $0.runs.boundary(keeping: $0.limits, from: $0.ids.lowerBound) }
    }

    private var unruledLimits: RetentionPolicy { RetentionPolicy(maxMessages: terms.policy?.maxMessages) }

    private static func run(of id: UInt64, _ message: RetentionJudge.Facts, bytes: Int) -> MessageRuns.Run {
        MessageRuns.Run(lastID: id, bytes: bytes, newest: message.timestamp, expires: message.expires ?? .latest)
    }

    private static func count(
        _ id: UInt64,
        _ payload: [UInt8],
        _ verdict: RetentionJudge.Verdict,
        hasSameRule: Bool,
        _ judge: RetentionJudge,
        _ tally: inout Tally
    ) throws {
        let erases = judge.state.broker.compaction.options.eraseWithin != nil
        let isKept = verdict.fate == .kept
        if erases, !isKept, !tally.hasRemovedContent { tally.hasRemovedContent = try hasContent(payload) }
        guard verdict.fate != .finished else { return }
        guard let message = verdict.message else {
            tally.dependsOnTime = true
            return
        }
        let isUnhandled = !message.awaiting.isEmpty
        if message.expires != nil || message.rule?.limits.maxAge != nil { tally.dependsOnTime = true }
        if isKept { tally.add(bytes: payload.count, for: message.recipient, isUnhandled: isUnhandled) }
        guard hasSameRule else { return }

        // Also count messages that already exceed the current limits, so that the new cutoffs still remove them.
        let run = Self.run(of: id, message, bytes: payload.count)
        let recipients = tally.ruled.count + tally.protected.count
        if let rule = message.rule {
            guard rule.limitsSize, isKept || !rule.isQuota else { return }
            if rule.isQuota, rule.untilHandled, isUnhandled, tally.isLeased(id, of: message.recipient, judge.state) {
                tally.ruled[message.recipient, default: .init()].open.count += 1
                return tally.ruled[message.recipient, default: .init()].open.bytes += payload.count
            }
            return tally.ruled[message.recipient, default: .init()].append(run, recipients: recipients)
        }
        if !isKept, tally.firstOverdue == nil { tally.firstOverdue = id }
        tally.unruled.append(run, recipients: 1)
        guard isUnhandled, judge.state.broker.retention?.maxBytes != nil else { return }
        tally.protected[message.recipient, default: .init()].append(run, recipients: recipients)
    }

    /// Whether a payload that is no longer needed is a message, or removes something that a client has stored.
    private static func hasContent(_ payload: [UInt8]) throws -> Bool {
        guard try Command.parties(of: payload) == nil else { return true }
        return try ConsumerRecord(body: RecordPayload.body(of: payload)).changes.contains { change in
            switch change {
            case .remove, .unschedule, .recurring(.remove), .removeHook: true
            default: false
            }
        }
    }

    private static func largest(_ amounts: [ExactText: StorageUsage.Amount], count: Int) -> [StorageUsage.Recipient] {
        let sorted = amounts.sorted { ($1.value.bytes, $0.key) < ($0.value.bytes, $1.key) }
        return sorted.prefix(count).map { StorageUsage.Recipient(name: $0.key, amount: $0.value) }
    }

    private func result(_ broker: Broker, at time: Timestamp) -> MeasuredUsage {
        var result = MeasuredUsage(
            usage: StorageUsage(measuredAt: time),
            through: cursor,
            cutoffs: Cutoffs(terms: terms),
            hasRemovedContent: tally.hasRemovedContent,
            dependsOnTime: tally.dependsOnTime,
            firstOverdue: tally.firstOverdue
        )
        result.usage.total = tally.total
        result.usage.recipients = Self.largest(tally.amounts, count: StorageUsage.recipientsMax)
        for (recipient, runs) in tally.ruled {
            guard let rule = terms.rules.rule(for: recipient.text) else { continue }
            if rule.isQuota {
                result.quotas[recipient] = runs
            } else {
                result.cutoffs.ruled[recipient] = runs.cutoff(keeping: rule.limits)
            }
        }
        result.cutoffs.unruled = tally.unruled.cutoff(keeping: unruledLimits) ?? 0

        guard !broker.keepHoldsLog, let most = broker.retention?.maxBytes,
            let share = Self.fairShare(of: Int(clamping: most / 2), among: tally.protected.values.map(\.bytes))
        else { return result }
        for (recipient, runs) in tally.protected where runs.bytes > share {
            if broker.compaction.options.refusesWhenFull == true {
                result.fullRecipients.insert(recipient)
            } else if broker.retention == terms.policy {
                result.cutoffs.unprotected[recipient] = runs.cutoff(keeping: RetentionPolicy(maxBytes: UInt64(share)))
            }
        }
        return result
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
