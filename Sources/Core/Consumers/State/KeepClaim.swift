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

    /// The `keep` consumer that is furthest behind. `maxAge` and `maxMessages` may only remove entries up to `after`.
    ///
    /// It visits every `keep` consumer, so the replica's thread uses `HoldSearch` instead.
    package var retentionHold: (name: ExactText, after: UInt64)? {
        keepHolds.lazy.map { (name: $0.key, after: retentionHold(of: $0.key)) }.min { $0.after < $1.after }
    }

    /// The id through which a `keep` consumer has handled all its messages.
    package func retentionHold(of name: ExactText) -> UInt64 {
        let firstOpen = open[name]?.firstID ?? .max
        return min(unreadAfter(name, at: table.position(of: name)), max(firstOpen, 1) - 1)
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
