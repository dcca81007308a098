import Consumers
import Messaging

/// Narrows down which messages some changes can affect, so that a harmless change reads little even in a large log.
/// The scans may overlap.
struct ScanPlan {
    enum Scan: Hashable {
        case open(ExactText)
        case stored(MessageFilter, after: UInt64, through: UInt64)
        case scheduled(MessageFilter)
        case older(MessageFilter, thanMilliseconds: UInt64)
        case newestFirst(MessageFilter)
    }

    /// Comparing every pair of changed queues could take longer than the scans that it saves.
    private static let takersMax: Int = 50

    private(set) var scans: [Scan] = []
    /// These find only notices.
    private(set) var optionalScans: [Scan] = []

    private let difference: SetupDifference
    /// No limit above this size is exceeded.
    private let logSize: RetentionPolicy
    private let cleanedByRules: [MessageFilter]

    init(_ difference: SetupDifference, logBytes: UInt64) {
        self.difference = difference
        logSize = RetentionPolicy(maxMessages: difference.before.consumers.log.applied, maxBytes: logBytes)
        cleanedByRules = difference.after.rules.sorted.filter { $0.untilHandled }.map { $0.filter }
        let moving = difference.queues.filter(\.changesJobs)
        let takers = Array(moving.filter { $0.new != nil }.prefix(Self.takersMax))
        let lastPassed = moving.compactMap(\.old).map { difference.before.consumers.lanes(of: $0).frontier }.max()
        for queue in moving { addGains(of: queue, lastPassed: lastPassed ?? 0) }
        for queue in difference.queues {
            addLosses(of: queue, takers: takers)
            addCleanup(of: queue)
        }
        addRetention()
    }

    private mutating func addGains(of queue: QueueChange, lastPassed: UInt64) {
        guard let new = queue.new else { return }
        guard let gained = new.settings.filter.subtracting(queue.isReset ? nil : queue.old?.settings.filter) else {
            return
        }
        scans.append(.stored(gained, after: new.after, through: lastPassed))
        optionalScans.append(.stored(gained, after: max(new.after, lastPassed), through: .max))
        let passed = difference.after.consumers.lanes(of: new).frontier
        guard passed > 0 else { return }
        if queue.old != nil, !queue.isReset { optionalScans.append(.stored(gained, after: 0, through: passed)) }
        // To these rules, the messages that a queue with `keep` is already past count as handled.
        guard new.settings.keep, new.settings.filter != queue.old?.settings.filter else { return }
        for filter in cleanedByRules {
            if let shared = gained.intersection(filter) { scans.append(.stored(shared, after: 0, through: passed)) }
        }
    }

    private mutating func addLosses(of queue: QueueChange, takers: [QueueChange]) {
        guard let old = queue.old, queue.changesJobs || queue.losesKeep else { return }
        if queue.isReset || queue.losesKeep { scans.append(.open(queue.name)) }
        if queue.isReset, let new = queue.new {
            scans.append(.stored(old.settings.filter, after: old.after, through: new.after))
        }
        guard var lost = old.settings.filter.subtracting(queue.losesKeep ? nil : queue.new?.settings.filter) else {
            return
        }
        for taker in takers where taker.old?.settings.filter.intersection(lost) == nil {
            guard let new = taker.new, new.settings.keep || !old.settings.keep else { continue }
            let rest = lost.subtracting(new.settings.filter)
            guard rest != lost else { continue }
            // The taker gets every later message that it matches.
            scans.append(.stored(lost, after: old.after, through: difference.after.consumers.lanes(of: new).frontier))
            guard let rest else { return }
            lost = rest
        }
        scans.append(.stored(lost, after: old.after, through: .max))
        // Schedules are indexed only by single recipients.
        let single = lost.recipientNames.map { MessageFilter(recipient: $0.text) }
        scans += (single.isEmpty ? [lost] : single).map { .scheduled($0) }
    }

    /// A new cleanup also removes the messages that its queue's filter rejects.
    private mutating func addCleanup(of queue: QueueChange) {
        guard let new = queue.new?.settings, let age = new.removeHandled else { return }
        let recipients = new.filter.recipientsOnly
        let covered = queue.old?.settings.removeHandled == nil ? nil : queue.old?.settings.filter.recipientsOnly
        guard new.filter != recipients, let added = recipients.subtracting(covered) else { return }
        scans.append(.older(added, thanMilliseconds: UInt64(age / .milliseconds(1))))
    }

    private mutating func addRetention() {
        let (before, after) = (difference.before, difference.after)
        if before.rules != after.rules {
            for rule in before.rules.sorted where difference.withdraws(rule) {
                scans.append(.stored(rule.filter, after: 0, through: .max))
            }
            for rule in after.rules.sorted where rule != before.rules[rule.name] {
                let old = before.rules[rule.name].flatMap { difference.withdraws($0) ? nil : $0 }
                addLimits(of: rule) { isKept in old.map { before.limits(of: $0, isKept: isKept) } }
            }
        }
        addLimits(of: nil) { before.limits(of: nil, isKept: $0) }
    }

    private mutating func addLimits(of rule: RetentionRule?, replacing old: (_ isKept: Bool) -> RetentionPolicy?) {
        let filter = rule?.filter ?? MessageFilter()
        let tightened = [false, true].map { isKept in
            difference.after.limits(of: rule, isKept: isKept).tightened(from: old(isKept) ?? RetentionPolicy())
                .tightened(from: logSize)
        }
        if let age = tightened[0].maxAge { scans.append(.older(filter, thanMilliseconds: age)) }
        if tightened.contains(where: { ($0.maxMessages ?? $0.maxBytes) != nil }) { scans.append(.newestFirst(filter)) }
    }
}

extension RetentionRule {
    fileprivate var filter: MessageFilter {
        var filter = MessageFilter(recipient: isPrefix ? nil : recipient.text)
        if isPrefix, !recipient.text.isEmpty { filter.recipientPrefix = recipient }
        return filter
    }
}

extension MessageFilter {
    /// A filter for at least the messages that match this one but not `other`; nil if there can't be any.
    fileprivate func subtracting(_ other: MessageFilter?) -> MessageFilter? {
        guard let other, other.sender == nil || other.sender == sender else { return self }
        let allowsAttributes = other.match.allSatisfy { name, values in
            match[name]?.allSatisfy { values.contains($0) } ?? false
        }
        guard allowsAttributes else { return self }
        guard !recipientNames.isEmpty else {
            let isCovered = other.recipientNames.isEmpty && other.includes(recipient: recipientPrefix?.text ?? "")
            return isCovered ? nil : self
        }
        let names = recipientNames.filter { !other.includes(recipient: $0.text) }
        guard !names.isEmpty else { return nil }
        var rest = self
        if recipient == nil { rest.recipients = names }
        return rest
    }
}
