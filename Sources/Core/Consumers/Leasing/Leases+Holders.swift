import TandemBroker
import TandemCollections

// Checks the leases in a worker's ack, nack, release or extension. A lease is valid while its message is open and has
// the lease's stamp, until the consumer's `timeout`. One invalid lease fails the whole request with `leaseLost`.
//
// The exception is a lease whose message is already closed, where the worker has done nothing wrong: it repeats an ack,
// or retention has removed the message while the handler ran. Such a lease is skipped, and the request succeeds.
extension Leases {
    /// The distinct open messages that these leases refer to. Throws if any lease is no longer valid.
    ///
    /// - Parameters:
    ///   - closedThrough: the lease of a closed message up to this id is skipped, and 0 skips none. Nil skips those
    ///     whose message retention has removed.
    ///   - isUsable: a further condition that each message must meet.
    func holders(
        of leases: [Lease],
        _ consumer: Consumer,
        closedThrough: UInt64? = nil,
        where isUsable: (OpenMessage) -> Bool = { _ in true }
    ) throws(ConsumerError) -> [OpenMessage] {
        let open = context.state.open[consumer.name]
        var messages: [OpenMessage] = []
        var invalid: [Lease] = []
        var seen: Set<Lease> = []
        for lease in leases {
            let isDuplicate = leases.count > 1 && !seen.insert(lease).inserted
            if isDuplicate { continue }
            guard let message = open?[lease.id] else {
                if !maySkip(closed: lease.id, of: consumer, through: closedThrough) { invalid.append(lease) }
                continue
            }
            let isValid =
                message.stamp == lease.stamp && !attempts.isOverdue(message, of: consumer) && isUsable(message)
            if isValid {
                messages.append(message)
            } else {
                invalid.append(lease)
            }
        }
        guard invalid.isEmpty else { throw .leaseLost(invalid) }
        return messages
    }

    /// Whether a request succeeds although the message of one of its leases is closed.
    private func maySkip(closed id: UInt64, of consumer: Consumer, through closedThrough: UInt64?) -> Bool {
        guard !leftAsDeadLetter(id, from: consumer.name) else { return false }
        guard let closedThrough else { return wasRemovedByRetention(id, from: consumer) }
        return id <= closedThrough
    }

    /// Whether the message was a dead letter, and was recently moved to `deadTo` or discarded.
    private func leftAsDeadLetter(_ id: UInt64, from name: ExactText) -> Bool {
        if let moved = context.state.moved[name], moved.contains(id) { return true }
        return context.state.history.exits.lists[name]?[id] == .discarded
    }

    /// Whether a closed message was still open when retention removed or dropped it, as far as the state can tell.
    private func wasRemovedByRetention(_ id: UInt64, from consumer: Consumer) -> Bool {
        // How the consumer's latest messages have left without an ack; nil if the state keeps no such history for it.
        let exits = context.state.history.exits.lists[consumer.name]
        // A step of compaction closes its messages when it is proposed, but the log reports them as removed only once
        // it is applied. So ask the history first.
        let outcome = exits?[id]
        if outcome == .dropped || outcome == .beyondLimit { return true }
        let lastRemoved = context.log.contents.lastRemoved(matching: consumer.filter)
        let removedThrough = max(context.log.emptyThrough, lastRemoved)
        // The consumer has leased no message after its frontier.
        guard id <= removedThrough, id <= context.frontier(of: consumer) else { return false }
        // The message may have been closed in another way before its removal, and that lease stays ended.
        return exits == nil || outcome == .expired
    }
}
