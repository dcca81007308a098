package import TandemBroker
import TandemCollections

/// Which consumers still need one message, and which cleanups cover it. The caller checks whether it has expired.
///
/// For the verdict on the message, read `MessageClassifier.terms`, and then `RemovalTerms.fate`.
package struct MessageClaims: Sendable {
    /// Holds the state for both types, because a lease can create these claims for each job, and a copy is costly.
    package let recipients: RecipientClaims
    private var state: ConsumerState { _read { yield recipients.state } }

    package init(_ state: ConsumerState) { recipients = RecipientClaims(state) }

    /// Whether any `keep` consumer receives the message.
    package func keepConsumerReceives(_ id: UInt64, _ envelope: Envelope) -> Bool {
        state.receivers.withKeep.hasMatch(for: envelope, id: id)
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

    /// Whether one of those names the recipient. Within the policy, a filling disk spares the jobs of such a queue.
    package func isAwaitedByName(_ id: UInt64, _ envelope: Envelope) -> Bool {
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
        let hasNoQueue = envelope.isDeadLetter && !keepConsumerReceives(id, envelope)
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
            let isPassed = id <= queue.lastPassed || (stamp <= queue.ended && !keepConsumerReceives(id, envelope))
            return isPassed && queue.awaits(id, envelope)
        }
    }
}
