package import TandemBroker
import TandemCollections

// What the state knows about one message, for callers that don't hold it.
extension ConsumerSnapshot {
    /// Whether a message that matches the consumer's filter is unread, leased or waiting for a retry.
    ///
    /// - Parameter lane: nil for a schedule, and for an expired message that is still leased.
    package func isPending(_ id: UInt64, in lane: LaneKey?, for consumer: Consumer) -> Bool {
        guard let lane else { return isScheduled(id) || state.open[consumer.name]?[id]?.state == .leased }
        guard log.contents.mayHold(id), !state.deleted.contains(id) else { return false }
        if let open = state.open[consumer.name]?[id] { return open.state != .dead }
        return id > state.unreadAfter(consumer, in: lane)
    }

    package func openMessage(_ id: UInt64, of name: ExactText) -> OpenMessage? { state.open[name]?[id] }

    package func isDeleted(_ id: UInt64) -> Bool { state.deleted.contains(id) }

    package func isScheduled(_ number: UInt64) -> Bool { state.schedules.contains(number) }

    /// The consumer has no unread message up to this id.
    package func position(of consumer: Consumer) -> UInt64 { state.unreadAfter(consumer) }

    /// How a message has left the consumer.
    ///
    /// - Parameter message: nil if it has expired, was deleted or is gone. It must match the consumer's filter.
    package func outcome(of id: UInt64, live message: Message?, in name: ExactText) -> JobOutcome {
        guard let list = state.history.exits.lists[name] else { return .unknown }
        if list[id] == .beyondLimit { return .dropped }
        // The range of a seek also includes schedules, and the messages of other recipients.
        if let outcome = list[id] { return outcome == .skipped && message == nil ? .unknown : outcome }
        guard let message, id > list.unknownThrough, !state.deleted.contains(id) else { return .unknown }
        // The primary may have passed the message as expired, even if this node's clock disagrees.
        return message.hasExpired(at: log.time) ? .unknown : .acked
    }

    /// Whether every consumer of the message is known to have finished it, and none has moved it to `deadTo`. Consumers
    /// without `keep` count too. A removed queue has no outcomes, and can return, so it leaves this uncertain.
    package func isFinishedEverywhere(_ message: Message, isLive: Bool) -> Bool {
        let id: UInt64 = message.id
        let envelope: Envelope = message.envelope
        let claims = MessageClaims(state)
        guard claims.awaiting(id, envelope).isEmpty, claims.othersAwaiting(id, envelope).isEmpty else { return false }
        guard state.removedQueues(thatHad: MessageFilter(recipient: message.recipient)).isEmpty else { return false }
        var names: [ExactText] = []
        state.receivers.withKeep.forEach(matching: envelope, id: id) { names.append($0) }
        state.receivers.others.forEach(matching: envelope, id: id) { names.append($0) }
        let outcomes: [JobOutcome] = names.map { outcome(of: id, live: isLive ? message : nil, in: $0) }
        return !outcomes.isEmpty && outcomes.allSatisfy { $0 != .moved && $0 != .unknown }
    }

    /// The messages after `linksIncompleteThrough` that have this `scheduled`, in ascending order.
    package func messages(continuing job: UInt64) -> [UInt64] { state.history.links.links(of: [job]).map { $0.key } }

    package var linksIncompleteThrough: UInt64 { state.history.links.incompleteThrough }

    /// Replaces each id that a sender got with the id under which its job is open, if there is one.
    package func openIDs(ofJobs ids: [UInt64], in name: ExactText) -> [UInt64] {
        let closed = Set(ids.filter { openMessage($0, of: name) == nil })
        let links = state.history.links.links(of: closed).filter { openMessage($0.key, of: name) != nil }
        let current = Dictionary(links.map { ($0.value, $0.key) }) { $1 }
        return ids.map { current[$0] ?? $0 }
    }

    /// The index of the record that has the detail of an open message's failure.
    package func detailRecord(of id: UInt64, in name: ExactText) -> UInt64? {
        state.history.details.byConsumer[name]?[id]
    }

    /// When the longest-running attempt began. Visits all of the consumer's open messages.
    package func earliestStart(in consumer: Consumer) -> Timestamp? {
        guard consumer.counts.leased > 0, let open = state.open[consumer.name] else { return nil }
        return open.detailed.lazy.compactMap { $0.value.state == .leased ? $0.value.started : nil }.min()
    }

    /// For each consumer, how many of its moved dead letters still wait at each recipient. Visits all of them.
    package var movedCounts: [ExactText: [ExactText: Int]] {
        state.history.copies.byID.reduce(into: [:]) {
            $0[$1.value.source, default: [:]][$1.value.recipient, default: 0] += 1
        }
    }

    /// Whether the consumer has moved the message to `deadTo`. Nil if it may have forgotten.
    package func hasMoved(_ id: UInt64, from name: ExactText) -> Bool? {
        let remembered = state.moved[name] ?? []
        if remembered.contains(id) { return true }
        return remembered.count < ConsumerLimits.rememberedMoves ? false : nil
    }
}
