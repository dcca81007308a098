import TandemBroker
import TandemConsumers

/// Narrows down which messages some changes can affect, so that a harmless change reads little even in a large log.
/// The scans may overlap.
struct ScanPlan {
    enum Scan: Hashable {
        case open(ExactText)
        case stored(MessageFilter, after: UInt64, through: UInt64)
        case scheduled(MessageFilter)
        case older(MessageFilter, thanMilliseconds: UInt64)
        case newestFirst(MessageFilter)
        /// The oldest messages, until their removal would bring the log within the policy's `maxBytes`.
        case excess
    }

    /// Comparing every pair of changed queues could take longer than the scans that it saves.
    private static let destinationsMax: Int = 50

    private(set) var scans: [Scan] = []
    /// These find only notices.
    private(set) var optionalScans: [Scan] = []

    private let difference: SetupDifference
    private let cleanedByRules: [MessageFilter]

    /// - Parameter logSize: upper bounds of the number and the size of all stored messages.
    init(_ difference: SetupDifference, logSize: RetentionPolicy) {
        self.difference = difference
        cleanedByRules = difference.after.rules.sorted.filter { $0.untilHandled }.map { $0.filter }
        let moving = difference.queues.filter { $0.changesJobs && !$0.isCutover }
        let destinations = Array(moving.filter { $0.new?.periods.isEmpty == true }.prefix(Self.destinationsMax))
        let lastPassed = moving.compactMap(\.old).map { difference.before.consumers.lanes(of: $0).frontier }.max()
        for queue in moving { addGains(of: queue, lastPassed: lastPassed ?? 0) }
        for queue in difference.queues {
            addLosses(of: queue, destinations: destinations)
            if queue.beginsCollapse, let new = queue.new {
                optionalScans.insert(.stored(new.filter, after: new.after, through: .max), at: 0)
            }
        }
        addCutovers(difference.queues.filter(\.isCutover))
        scans += LimitPlan(difference, logSize: logSize).scans
        var seen: Set<Scan> = []
        scans = scans.filter { seen.insert($0).inserted }
    }

    /// A cutover leaves stored jobs where they are. It affects only the messages that have no queue on one side of it.
    private mutating func addCutovers(_ queues: [QueueChange]) {
        let (before, after) = (queues.compactMap { $0.old?.route }, queues.compactMap { $0.new?.route })
        for queue in queues {
            if let added = before.reduce(queue.new?.route, { $0?.subtracting($1) }) {
                let start = queue.old.map { $0.isDraining ? $0.lastCutover : $0.after }
                scans.append(.stored(added, after: start ?? 0, through: .max))
            }
            if let lost = after.reduce(queue.old?.route, { $0?.subtracting($1) }) { addScheduled(lost) }
        }
    }

    private mutating func addGains(of queue: QueueChange, lastPassed: UInt64) {
        guard let new = queue.new else { return }
        guard let gained = new.settings.filter.subtracting(queue.isReset ? nil : queue.old?.settings.filter) else {
            return
        }
        scans.append(.stored(gained, after: new.after, through: lastPassed))
        optionalScans.append(.stored(gained, after: max(new.after, lastPassed), through: .max))
        // If an existing queue continues a removed one, its own cleanup also covers what that one has skipped.
        if queue.old != nil, new.settings.removeHandled != nil {
            let removed = difference.before.consumers.state.removedQueues(overlapping: gained)
            if let last = removed.map(\.consumer.after).max() { scans.append(.stored(gained, after: 0, through: last)) }
        }
        let passed = difference.after.consumers.lanes(of: new).frontier
        guard passed > 0 else { return }
        if queue.old != nil, !queue.isReset { optionalScans.append(.stored(gained, after: 0, through: passed)) }
        // To its cleanup and these rules, the messages that a queue with `keep` is already past count as handled.
        guard new.settings.keep, new.settings.filter != queue.old?.settings.filter else { return }
        let restartsCleanup = queue.isReset || (queue.old != nil && queue.old?.settings.removeHandled == nil)
        if restartsCleanup, new.settings.removeHandled != nil {
            scans.append(.stored(gained, after: 0, through: passed))
        }
        // A queue that continues a removed one continues its cleanup, also for the jobs that it skips at its creation.
        let removed = queue.old == nil ? difference.before.consumers.state.removedQueues(overlapping: gained) : []
        if new.settings.removeHandled != nil, let stopped = removed.map(\.consumer.after).min() {
            scans.append(.stored(gained, after: stopped, through: passed))
        }
        for filter in cleanedByRules {
            if let shared = gained.intersection(filter) { scans.append(.stored(shared, after: 0, through: passed)) }
        }
    }

    private mutating func addLosses(of queue: QueueChange, destinations: [QueueChange]) {
        guard let old = queue.old, (queue.changesJobs && !queue.isCutover) || queue.losesKeep else { return }
        if queue.isReset || queue.losesKeep {
            scans.append(.open(queue.name))
            scans.append(.stored(old.filter, after: old.after, through: old.lastCutover))
        }
        if queue.isReset, let new = queue.new {
            scans.append(.stored(old.settings.filter, after: old.after, through: new.after))
        }
        guard var lost = old.route?.subtracting(queue.losesKeep ? nil : queue.new?.settings.filter) else {
            return
        }
        for destination in destinations where destination.old?.settings.filter.intersection(lost) == nil {
            guard let new = destination.new, new.settings.keep || !old.settings.keep else { continue }
            let rest = lost.subtracting(new.settings.filter)
            guard rest != lost else { continue }
            // The destination gets every later message that it matches.
            scans.append(.stored(lost, after: old.after, through: difference.after.consumers.lanes(of: new).frontier))
            guard let rest else { return }
            lost = rest
        }
        scans.append(.stored(lost, after: old.after, through: .max))
        addScheduled(lost)
    }

    private mutating func addScheduled(_ lost: MessageFilter) {
        // Schedules are indexed only by single recipients.
        let single = lost.recipientNames.map { MessageFilter(recipient: $0.text) }
        scans += (single.isEmpty ? [lost] : single).map { .scheduled($0) }
    }
}
