import Messaging

// Checks the leases in a worker's request. A lease is valid while its message is open and has the lease's stamp.
extension Leases {
    /// The distinct open messages that these leases refer to. Throws if any lease is no longer valid.
    ///
    /// - Parameter closedThrough: the lease of a closed message up to this id is skipped instead of lost. By default,
    ///   that covers what retention has removed, so that the handler of such a message can finish.
    func holders(
        of leases: [Lease],
        _ consumer: Consumer,
        closedThrough: UInt64? = nil,
        where isUsable: (OpenMessage) -> Bool = { _ in true }
    ) throws(ConsumerError) -> [OpenMessage] {
        let open = context.state.open[consumer.name]
        var messages: [OpenMessage] = []
        var lost: [Lease] = []
        var seen: Set<Lease> = []
        for lease in leases {
            let isDuplicate = leases.count > 1 && !seen.insert(lease).inserted
            if isDuplicate { continue }
            guard let message = open?[lease.id] else {
                if !maySkip(closed: lease.id, of: consumer, through: closedThrough) { lost.append(lease) }
                continue
            }
            let isValid = message.stamp == lease.stamp && isUsable(message)
            if isValid {
                messages.append(message)
            } else {
                lost.append(lease)
            }
        }
        guard lost.isEmpty else { throw .leaseLost(lost) }
        return messages
    }

    /// Whether a request succeeds although the message of one of its leases is closed.
    private func maySkip(closed id: UInt64, of consumer: Consumer, through closedThrough: UInt64?) -> Bool {
        guard !leftAsDeadLetter(id, from: consumer.name) else { return false }
        guard let closedThrough else { return wasRemovedByRetention(id, from: consumer) }
        return id <= closedThrough
    }

    private func leftAsDeadLetter(_ id: UInt64, from name: ExactText) -> Bool {
        if let moved = context.state.moved[name], moved.contains(id) { return true }
        return context.state.history.exits.lists[name]?[id] == .discarded
    }

    private func wasRemovedByRetention(_ id: UInt64, from consumer: Consumer) -> Bool {
        let exits = context.state.history.exits.lists[consumer.name]
        // A carry closes its messages when it is proposed, but the log reports them as removed only once it is applied.
        let outcome = exits?[id]
        if outcome == .dropped || outcome == .beyondLimit { return true }
        let lastRemoved = context.log.contents.lastRemoved(matching: consumer.filter)
        let removedThrough = max(context.log.emptyThrough, lastRemoved)
        guard id <= removedThrough, id <= context.frontier(of: consumer) else { return false }
        // The message may have been closed in another way before its removal, and that lease stays ended.
        return exits == nil || outcome == .expired
    }
}
