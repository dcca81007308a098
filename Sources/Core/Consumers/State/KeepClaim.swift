package import TandemBroker
import TandemCollections

/// The messages that a consumer protects. Those between the two ids depend on its lanes and open messages.
package struct KeepClaim {
    /// The settings that decide what the protection covers, and when it ends.
    package struct Terms: Equatable {
        package let filter: MessageFilter
        let keep: Bool
        let cleanup: Cleanup?
        package let isLimited: Bool
        package let deadTo: ExactText?
    }

    package let terms: Terms
    /// The consumer has handled every message up to this id.
    package let handledThrough: UInt64
    /// The consumer has read no message after this id.
    package let unreadAfter: UInt64
}

extension ConsumerState {
    /// Nil if the consumer is missing, or certainly protects nothing.
    package func claim(of name: ExactText, under rules: RetentionRules) -> KeepClaim? {
        guard hasKeepingConsumer || hasCleanup, let consumer = table[name] else { return nil }
        let settings = consumer.settings
        // A consumer with a former filter may have open messages of other recipients.
        let filters = consumer.filter.variants + formerFilters(of: name).map(\.recipients)
        guard settings.keep || filters.contains(where: { mayRemoveHandled(of: $0, under: rules) }) else { return nil }
        let position = unreadAfter(consumer)
        return KeepClaim(
            terms: KeepClaim.Terms(
                filter: consumer.filter,
                keep: settings.keep,
                cleanup: consumer.cleanup,
                isLimited: settings.sizeLimits.limitsSize,
                deadTo: consumer.keptDeadTo
            ),
            handledThrough: min(position, max(open[name]?.firstID ?? .max, 1) - 1),
            unreadAfter: max(position, frontier(of: consumer))
        )
    }

    /// False if no cleanup and no rule removes handled messages that a consumer with this filter may need.
    private func mayRemoveHandled(of filter: MessageFilter, under rules: RetentionRules) -> Bool {
        guard !filter.recipientNames.isEmpty else { return hasCleanup || !rules.isEmpty }
        return filter.recipientNames.contains { recipient in
            guard let rule = rules.rule(for: recipient.text) else { return hasCleanup(for: recipient) }
            return rule.untilHandled && receivers.withKeep.mayInclude(recipient)
        }
    }

    /// Whether `removeHandled` may cover any message.
    package var hasCleanup: Bool { !receivers.cleanups.isEmpty || !receivers.formers.isEmpty }

    /// Whether `removeHandled` may cover any message of this recipient.
    package func hasCleanup(for recipient: ExactText) -> Bool {
        guard hasCleanup else { return false }
        let envelope = Envelope(sender: "", recipient: recipient.text)
        var isFound = hasUnconditionalCleanup(for: recipient) || receivers.selectiveCleanups.hasMatch(for: envelope)
        receivers.formersByRecipient.forEach(matching: envelope) { isFound = isFound || $0.cleanup != nil }
        return isFound
    }

    /// Whether a queue with `removeHandled` gets this recipient's messages, whatever their senders and attributes.
    package func hasUnconditionalCleanup(for recipient: ExactText) -> Bool {
        receivers.cleanups.hasMatch(for: Envelope(sender: "", recipient: recipient.text))
    }

    /// Whether the SQS API has created the queue with this name, or has given it a retention period.
    package func isSQSQueue(_ name: ExactText) -> Bool { table[name]?.settings.retentionPeriod != nil }

    /// The `keep` consumers that move their dead letters to this recipient.
    package func queues(withDeadTo recipient: ExactText) -> [ExactText] {
        receivers.byDeadTo.values(including: recipient)
    }

    package var hasLimitedQueue: Bool { !receivers.limits.isEmpty }

    /// Nil unless the consumer has `maxMessages` or `maxBytes`.
    package func sizeLimits(of name: ExactText) -> RetentionPolicy? { receivers.limits[name] }

    package var limitedQueueNames: [ExactText] { receivers.limits.map { $0.key } }

    package func limitedQueues(receiving envelope: Envelope) -> [ExactText] {
        var names: [ExactText] = []
        receivers.limited.forEach(matching: envelope) { names.append($0) }
        return names
    }

    package func formerFilter(ended: HybridTimestamp) -> FormerFilter? { receivers.formers[ended] }

    package func formerFilters(of name: ExactText) -> [FormerFilter] { receivers.formersByConsumer[name] ?? [] }
}

/// Finds the consumers that have not handled a message. The caller checks whether it has expired.
package struct KeepingConsumers: Sendable {
    private let state: ConsumerState

    package init(_ state: ConsumerState) { self.state = state }

    /// Whether any `keep` consumer receives the message.
    package func receive(_ envelope: Envelope, id: UInt64) -> Bool {
        state.receivers.withKeep.hasMatch(for: envelope, id: id)
    }

    /// False if the filter of every `keep` consumer names its recipients.
    package var mayHavePrefix: Bool { !state.receivers.withKeep.parts.isEmpty }

    /// Whether a `keep` consumer may receive messages of this recipient.
    ///
    /// - Parameter byName: whether to ignore the consumers of a prefix and of all recipients.
    package func include(_ recipient: ExactText, byName: Bool) -> Bool {
        var isFound = false
        func namesRecipient(_ filter: MessageFilter) -> Bool { filter.recipientNames.contains(recipient) }
        func consider(_ name: ExactText) {
            isFound = isFound || !byName || state.table[name]?.filter.variants.contains(where: namesRecipient) == true
        }
        let envelope = Envelope(sender: "", recipient: recipient.text)
        state.receivers.withKeep.forEach(matching: envelope, consider)
        state.receivers.selective.forEach(matching: envelope, consider)
        return isFound
    }

    /// False if no consumer keeps or removes any message of this recipient, not even under a former filter.
    package func mayClaim(_ recipient: ExactText) -> Bool {
        include(recipient, byName: false) || state.hasCleanup(for: recipient)
            || state.receivers.formersByRecipient.hasMatch(for: Envelope(sender: "", recipient: recipient.text))
    }

    /// False if no consumer without `keep` awaits any message of the filter's recipients.
    package func othersMayAwait(_ filter: MessageFilter) -> Bool {
        guard state.hasConsumerWithoutKeep else { return false }
        let names = filter.recipientNames
        let mayHaveMailbox = names.isEmpty || names.contains { state.table[$0]?.isMailbox == true }
        return mayHaveMailbox || state.receivers.others.mayOverlap(filter)
            || state.receivers.formersByRecipient.mayOverlap(filter)
    }

    /// False if a `keep` consumer receives each message of the filter's recipients that a cleanup covers.
    package func mayReject(_ filter: MessageFilter) -> Bool {
        state.receivers.selective.mayOverlap(filter) || state.receivers.formersByRecipient.mayOverlap(filter)
    }

    /// No `keep` consumer awaits a message of this recipient up to this id.
    package func handledThrough(of recipient: ExactText) -> UInt64 {
        names(keeping: recipient).map { state.retentionHold(of: $0) }.min() ?? .max
    }

    /// False if no queue with a size limit awaits a message of this recipient.
    package func mayLimit(_ recipient: ExactText) -> Bool {
        state.hasLimitedQueue && names(keeping: recipient).contains { state.sizeLimits(of: $0) != nil }
    }

    private func names(keeping recipient: ExactText) -> [ExactText] {
        let formers = state.receivers.formersByRecipient.values(including: recipient).map(\.consumer)
        return state.receivers.withKeep.values(including: recipient) + formers.filter { state.keepHolds[$0] != nil }
    }

    /// The `keep` consumers for which the message is unread or open.
    package func awaiting(_ id: UInt64, _ envelope: Envelope) -> [ExactText] {
        awaiting(id, envelope, in: state.receivers.withKeep, keep: true)
    }

    /// The same for the consumers without `keep`.
    package func othersAwaiting(_ id: UInt64, _ envelope: Envelope) -> [ExactText] {
        guard state.hasConsumerWithoutKeep else { return [] }
        let names = awaiting(id, envelope, in: state.receivers.others, keep: false)
        let recipient = ExactText(envelope.recipient)
        let mayBeMailbox = state.keepHolds[recipient] == nil && !names.contains(recipient)
        guard mayBeMailbox, state.table[recipient]?.isMailbox == true else { return names }
        return state.isUnhandled(id, in: envelope.lane, by: recipient) ? names + [recipient] : names
    }

    /// Those of `othersAwaiting` that workers or pushes have used.
    private func watchedOthersAwaiting(_ id: UInt64, _ envelope: Envelope) -> [ExactText] {
        guard state.receivers.watchedCount > state.keepHolds.count else { return [] }
        return othersAwaiting(id, envelope).filter { state.table[$0]?.isWatched == true }
    }

    /// Whether one of those names the recipient. A cleanup waits for such a queue even if the disk is filling.
    package func isAwaitedByWorkers(_ id: UInt64, _ envelope: Envelope) -> Bool {
        watchedOthersAwaiting(id, envelope).contains { name in
            let filters = (state.table[name]?.filter.variants ?? []) + state.formerFilters(of: name).map(\.filter)
            return filters.contains { $0.recipientNames.contains(ExactText(envelope.recipient)) }
        }
    }

    /// Whether this is a dead letter in the `deadTo` of a `keep` consumer, and no queue of its recipient has handled
    /// it. The consumer may have another name or another `deadTo` by now.
    package func awaitsOperator(_ id: UInt64, _ envelope: Envelope) -> Bool {
        guard let origin = envelope.deadLetterQueue else { return false }
        let recipient = ExactText(envelope.recipient)
        guard state.keepHolds[origin] != nil || state.receivers.byDeadTo.mayInclude(recipient) else { return false }
        var names = state.table[recipient]?.isMailbox == true ? [recipient] : []
        state.receivers.withKeep.forEach(matching: envelope, id: id) { names.append($0) }
        state.receivers.others.forEach(matching: envelope, id: id) { names.append($0) }
        return !names.contains { name in
            guard let queue = state.table[name], queue.isWatched, queue.filter.restrictsRecipients else { return false }
            return !state.isUnhandled(id, in: envelope.lane, by: name)
        }
    }

    /// All watched consumers for which the message is unread or open.
    package func watchedAwaiting(_ id: UInt64, _ envelope: Envelope) -> [ExactText] {
        awaiting(id, envelope) + watchedOthersAwaiting(id, envelope)
    }

    private func awaiting(_ id: UInt64, _ envelope: Envelope, in index: ConsumerIndex<ExactText>, keep: Bool)
        -> [ExactText]
    {
        var names: [ExactText] = []
        index.forEach(matching: envelope, id: id) {
            if state.isUnhandled(id, in: envelope.lane, by: $0) { names.append($0) }
        }
        guard !state.receivers.formers.isEmpty else { return names }
        state.receivers.formersByRecipient.forEach(matching: envelope) { former in
            let name = former.consumer
            let isOpen = state.open[name]?[id] != nil
            if isOpen, (state.keepHolds[name] != nil) == keep, !names.contains(name) { names.append(name) }
        }
        return names
    }

    /// The age at which `removeHandled` removes the message once it is handled; nil if no consumer's setting covers it.
    package func removalAge(of id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp) -> Duration? {
        guard state.hasCleanup else { return nil }
        var longest: Duration?
        func consider(_ cleanup: Cleanup?) {
            if let cleanup, cleanup.covers(id, stamp: stamp) { longest = max(longest ?? .zero, cleanup.age) }
        }
        state.receivers.cleanups.forEach(matching: envelope, consider)
        // A dead letter that no filter matches still waits for an operator, unless its own queue was retired.
        let hasNoQueue = envelope.isDeadLetter && !receive(envelope, id: id)
        state.receivers.formersByRecipient.forEach(matching: envelope) { former in
            guard id <= former.through, former.filter.matches(envelope) else { return }
            guard !hasNoQueue || former.filter.recipient != nil else { return }
            // The cleanup of a removed queue spares the jobs that the queue has not handled.
            let isUnhandled = state.removed.named(former.consumer).contains { $0.awaits(id, envelope) }
            if !isUnhandled { consider(former.cleanup) }
        }
        return longest == nil || wasLeftBehind(id, envelope, stamp: stamp) ? nil : longest
    }

    /// Whether the recipient has or had a queue with `removeHandled` that rejects some messages. The caller has checked
    /// that no queue gets this one.
    package func isRejected(_ id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp) -> Bool {
        guard !envelope.isDeadLetter else { return false }
        var isFound = state.receivers.selectiveCleanups.hasMatch(for: envelope)
        state.receivers.formersByRecipient.forEach(matching: envelope) { former in
            if id <= former.through, former.cleanup?.covers(id, stamp: stamp) == true { isFound = true }
        }
        return isFound && !wasLeftBehind(id, envelope, stamp: stamp)
    }

    /// Whether a removed queue has not handled the job, and a queue that continues it may pass the job without running
    /// it. No cleanup may take that for handled.
    private func wasLeftBehind(_ id: UInt64, _ envelope: Envelope, stamp: HybridTimestamp) -> Bool {
        guard !state.removed.isEmpty else { return false }
        var queues = state.removed.receiving(envelope)
        state.receivers.formersByRecipient.forEach(matching: envelope) { queues += state.removedQueues(owning: $0) }
        return queues.contains { queue in
            let isPassed = id <= queue.lastPassed || (stamp <= queue.ended && !receive(envelope, id: id))
            return isPassed && queue.awaits(id, envelope)
        }
    }
}
