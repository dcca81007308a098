package import TandemBroker
import TandemCollections

/// What consumers need to know about the applied log.
package struct LogExtent: Sendable {
    package var applied: UInt64
    package var lastMessage: UInt64
    /// The time of the latest entry.
    var time: Timestamp
    package var contents: LogContents
    /// Without a policy or a rule, retention removes only expired messages, which no consumer misses.
    var hasRetentionPolicy: Bool
    /// Whether a `keep` consumer suspends the policy for all messages after its first unhandled one.
    var keepHoldsLog: Bool

    package init(_ broker: Broker = Broker()) {
        applied = broker.appliedIndex
        lastMessage = broker.lastID ?? 0
        time = broker.latestStamp.timestamp
        contents = LogContents(broker)
        hasRetentionPolicy = broker.retention != nil || contents.isCompacted
        keepHoldsLog = broker.keepHoldsLog
    }

    var emptyThrough: UInt64 { contents.emptyThrough }

    /// The last message that the consumer may have missed. A carry reports the losses of `keep` consumers by name.
    func lastRemoved(for consumer: Consumer) -> UInt64 {
        guard hasRetentionPolicy else { return 0 }
        if consumer.settings.keep, contents.isCompacted { return contents.compaction.prefixGap }
        return contents.lastRemoved(matching: consumer.filter)
    }
}

/// A read-only view of the consumer state at one log index. Any thread may query it.
package struct ConsumerSnapshot: Sendable {
    package let state: ConsumerState
    package let log: LogExtent

    package init(_ state: ConsumerState = ConsumerState(), log: LogExtent = LogExtent()) {
        self.state = state
        self.log = log
    }

    package subscript(name: ExactText) -> Consumer? { state.table[name].map(complete) }

    /// Consumers in the byte order of their names.
    package func consumers(prefix: String = "", after: ExactText? = nil, limit: Int) -> [Consumer] {
        state.table.list(prefix: prefix, after: after, limit: limit).map(complete)
    }

    /// The names of the consumers with `keep` or `push`, in byte order.
    package func monitored(after name: ExactText? = nil) -> some Sequence<ExactText> {
        state.monitored.elements(after: name).lazy.map { $0.key }
    }

    /// The consumers with `push`.
    package var pushing: [Consumer] { state.pushing.compactMap { self[$0.key] } }

    /// The consumers with `removeHandled`, in the byte order of their names.
    package var cleaning: some Sequence<Consumer> { state.receivers.cleaning.lazy.compactMap { state.table[$0.key] } }

    /// The consumers that get no new messages because too many are open.
    package var heldBack: [ExactText] { state.open.compactMap { state.isHeldBack($0.value) ? $0.key : nil } }

    package func isHeldBack(_ name: ExactText) -> Bool { state.isHeldBack(state.open[name]) }

    /// Whether the limit of a rule can hide messages that the consumer has not handled.
    package func isLimited(_ consumer: Consumer) -> Bool {
        let rules = log.contents.compaction.rules
        guard rules.hasLimits else { return false }
        return consumer.filter.variants.flatMap(rules.rules(overlapping:)).contains {
            $0.hasLimits && (!consumer.settings.keep || $0.whenFull == .drop)
        }
    }

    package var isNearlyFull: Bool { state.encodedSize >= ConsumerLimits.stateBytesWarning }
    package var isFull: Bool { state.encodedSize >= ConsumerLimits.stateBytesMax }

    /// The `keep` consumer that protects the oldest message from retention.
    package var retentionHolder: ExactText? {
        guard log.keepHoldsLog, let hold = state.retentionHold, hold.after < log.lastMessage else { return nil }
        return hold.name
    }

    /// Open messages in id order, optionally only those in one state.
    package func open(_ name: ExactText, state wanted: OpenMessage.State? = nil, after: UInt64 = 0, limit: Int)
        -> [OpenMessage]
    {
        guard let open = state.open[name] else { return [] }
        return open.ids(wanted, after: after, limit: limit).compactMap { open[$0] }
    }

    /// Whether the consumer has acknowledged or skipped a message that matches its filter.
    package func isHandled(_ message: Message, by consumer: Consumer) -> Bool {
        !isUnread(message, by: consumer) && state.open[consumer.name]?[message.id] == nil
    }

    /// Whether the consumer has yet to lease or skip a message that matches its filter.
    package func isUnread(_ message: Message, by consumer: Consumer) -> Bool {
        message.id > state.unreadAfter(consumer, in: message.lane)
    }

    private func complete(_ stored: Consumer) -> Consumer {
        var consumer = state.withCounts(stored)
        // A lease can drop jobs at a rule's limit before the first compaction.
        let hasLostJobs = stored.gap && (log.hasRetentionPolicy || departures(of: stored.name).dropped > 0)
        let isPassed = log.hasRetentionPolicy && state.unreadAfter(stored) < log.lastRemoved(for: stored)
        consumer.gap = hasLostJobs || isPassed
        return consumer
    }
}
