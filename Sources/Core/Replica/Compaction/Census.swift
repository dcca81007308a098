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
struct Census: Sendable {
    struct Result: Sendable {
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

    private struct Tally {
        var cursor: UInt64 = 0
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
            let position: UInt64 = positions[recipient] ?? state.consumers.progress(for: recipient)?.after ?? 0
            positions[recipient] = position
            return id <= position
        }

        mutating func add(bytes: Int, for recipient: ExactText, isUnhandled: Bool) {
            total.add(bytes: bytes, isUnhandled: isUnhandled)
            amounts[recipient, default: .init()].add(bytes: bytes, isUnhandled: isUnhandled)
            guard amounts.count > 20 * StorageUsage.recipientsMax else { return }
            let largest: [StorageUsage.Recipient] = Census.largest(amounts, count: amounts.count / 2)
            amounts = Dictionary(uniqueKeysWithValues: largest.map { ($0.name, $0.amount) })
        }
    }

    private var tally = Tally()

    /// Counts the next slice. Returns the result once the census has reached the judge's applied index.
    mutating func advance(in log: SegmentedLog, judge: RetentionJudge, bytesMax: Int, at time: Timestamp) throws
        -> Result?
    {
        let contents = LogContents(judge.state.broker)
        let applied: UInt64 = judge.state.broker.appliedIndex
        var budget: Int = bytesMax
        for block in contents.directory.blocks[contents.directory.position(reaching: tally.cursor + 1)...] {
            guard budget > 0 else { return nil }
            budget -= Int(block.summary.byteCount)
            for item in try contents.read(block, in: log).items where item.id > tally.cursor {
                try Self.count(item.id, item.payload, judge, &tally)
            }
            tally.cursor = block.ids.upperBound
        }
        tally.cursor = max(tally.cursor, contents.floor, log.summary.base.index.rawValue)
        while tally.cursor < applied {
            guard budget > 0 else { return nil }
            let first = LogIndex(tally.cursor + 1)
            for entry in try log.entries(from: first, through: LogIndex(applied), bytesMax: min(budget, 1 << 20)) {
                budget -= entry.payload.count + Entry.overhead
                tally.cursor = entry.index.rawValue
                guard entry.kind.holdsClientData, !Carry.isCarry(entry.payload) else { continue }
                try Self.count(tally.cursor, entry.payload, judge, &tally)
            }
        }
        return Self.result(of: tally, judge.state.broker, at: time)
    }

    private static func count(_ id: UInt64, _ payload: [UInt8], _ judge: RetentionJudge, _ tally: inout Tally) throws {
        let verdict: RetentionJudge.Verdict = try judge.verdict(on: id, payload)
        let erases: Bool = judge.state.broker.compaction.options.eraseWithin != nil
        let isKept: Bool = verdict.fate == .kept
        if erases, !isKept, !tally.hasRemovedContent { tally.hasRemovedContent = try hasContent(payload) }
        guard verdict.fate != .finished else { return }
        guard let message = verdict.message else { return tally.dependsOnTime = true }
        let isUnhandled: Bool = !message.awaiting.isEmpty
        if message.expires != nil || message.rule?.limits.maxAge != nil { tally.dependsOnTime = true }
        if isKept { tally.add(bytes: payload.count, for: message.recipient, isUnhandled: isUnhandled) }

        // Also count messages that already exceed the current limits, so that the new cutoffs still remove them.
        let run = MessageRuns.Run(
            lastID: id,
            bytes: payload.count,
            newest: message.timestamp,
            expires: message.expires ?? .latest
        )
        let recipients: Int = tally.ruled.count + tally.protected.count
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

    private static func result(of tally: Tally, _ broker: Broker, at time: Timestamp) -> Result {
        var result = Result(
            usage: StorageUsage(measuredAt: time),
            through: tally.cursor,
            hasRemovedContent: tally.hasRemovedContent,
            dependsOnTime: tally.dependsOnTime,
            firstOverdue: tally.firstOverdue
        )
        result.usage.total = tally.total
        result.usage.recipients = largest(tally.amounts, count: StorageUsage.recipientsMax)
        for (recipient, runs) in tally.ruled {
            guard let rule = broker.compaction.rules.rule(for: recipient.text) else { continue }
            if rule.isQuota {
                result.quotas[recipient] = runs
            } else {
                result.cutoffs.ruled[recipient] = runs.cutoff(keeping: rule.limits)
            }
        }
        let messagesMax = RetentionPolicy(maxMessages: broker.retention?.maxMessages)
        result.cutoffs.unruled = tally.unruled.cutoff(keeping: messagesMax) ?? 0

        guard !broker.keepHoldsLog, let most = broker.retention?.maxBytes,
            let share = fairShare(of: Int(clamping: most / 2), among: tally.protected.values.map(\.bytes))
        else { return result }
        for (recipient, runs) in tally.protected where runs.bytes > share {
            if broker.compaction.options.refusesWhenFull == true {
                result.fullRecipients.insert(recipient)
            } else {
                result.cutoffs.unprotected[recipient] = runs.cutoff(keeping: RetentionPolicy(maxBytes: UInt64(share)))
            }
        }
        return result
    }

    /// The per-recipient size cap that makes all sizes fit in `total`; nil if they fit already.
    private static func fairShare(of total: Int, among sizes: [Int]) -> Int? {
        var remaining: Int = total
        for (position, size) in sizes.sorted().enumerated() {
            let share: Int = remaining / (sizes.count - position)
            if size > share { return share }
            remaining -= size
        }
        return nil
    }
}
