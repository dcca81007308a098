package import TandemBroker
import TandemCollections

/// Pre-checks for all messages of a recipient. Callers skip `MessageClaims` on a false answer, so that must be certain.
package struct RecipientClaims: Sendable {
    let state: ConsumerState

    package init(_ state: ConsumerState) { self.state = state }

    /// False if the filter of every `keep` consumer names its recipients.
    package var mayHavePrefix: Bool { !state.receivers.withKeep.parts.isEmpty }

    /// Whether a `keep` consumer may receive messages of this recipient.
    ///
    /// - Parameter byName: whether to ignore the consumers of a prefix and of all recipients.
    package func keepConsumerMayReceive(_ recipient: ExactText, byName: Bool) -> Bool {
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
        keepConsumerMayReceive(recipient, byName: false) || state.hasCleanup(for: recipient)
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

    /// False if a `keep` consumer receives each message of the filter's recipients that a cleanup covers or rejects.
    package func mayReject(_ filter: MessageFilter) -> Bool {
        state.receivers.selective.mayOverlap(filter) || state.receivers.formersByRecipient.mayOverlap(filter)
            || state.receivers.selectiveCleanups.mayOverlap(filter)
    }

    /// No `keep` consumer awaits a message of this recipient up to this id.
    package func handledThrough(of recipient: ExactText) -> UInt64 {
        keepConsumers(of: recipient).map { state.retentionHold(of: $0) }.min() ?? .max
    }

    /// False if no queue with a size limit awaits a message of this recipient.
    package func mayLimit(_ recipient: ExactText) -> Bool {
        state.hasLimitedQueue && keepConsumers(of: recipient).contains { state.sizeLimits(of: $0) != nil }
    }

    private func keepConsumers(of recipient: ExactText) -> [ExactText] {
        let formers = state.receivers.formersByRecipient.values(including: recipient).map(\.consumer)
        return state.receivers.withKeep.values(including: recipient) + formers.filter { state.keepHolds[$0] != nil }
    }
}
