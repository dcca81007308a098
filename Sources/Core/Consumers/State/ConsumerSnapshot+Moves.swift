package import TandemBroker
import TandemCollections

// Where the copies of moved dead letters may be. Only a copy names its origin, so the caller must search for it.
extension ConsumerSnapshot {
    /// The recipients that may have copies of these messages. Empty if none of them has moved.
    package func recipientsOfCopies(of messages: [Message]) -> [ExactText] {
        var sources = removedSources(ofCopiesAfter: messages.map(\.id).min() ?? .max, in: state)
        for (recipient, jobs) in Dictionary(grouping: messages, by: { ExactText($0.recipient) }) {
            for consumer in consumers(receiving: recipient, limit: .max) {
                // A queue does not know what a removed queue has moved before it.
                let mayHavePredecessor = consumer.settings.deadTo != nil && jobs.contains { $0.hlc < consumer.created }
                if mayHavePredecessor || jobs.contains(where: { mayHaveMoved($0.id, from: consumer.name) }) {
                    sources.append(consumer.name)
                }
            }
        }
        return deadLetterRecipients(of: sources)
    }

    /// The same for a message that compaction has removed.
    package func recipientsOfCopies(ofRemoved id: UInt64) -> [ExactText] {
        let existing = state.moved.map { $0.key }.filter { mayHaveMoved(id, from: $0) }
        return deadLetterRecipients(of: existing + removedSources(ofCopiesAfter: id, in: state))
    }

    private func mayHaveMoved(_ id: UInt64, from name: ExactText) -> Bool {
        if let isRemembered = hasMoved(id, from: name) {
            // A seek can make the consumer forget its moves, but not their number.
            return isRemembered || departures(of: name).moved > state.moved[name]?.count ?? 0
        }
        // The list of moves is full, but the exits still tell the other outcomes from a forgotten move.
        guard let exits = state.history.exits.lists[name], id > exits.unknownThrough else { return true }
        let outcome = exits[id]
        return outcome == .moved || outcome == .unknown
    }

    /// The `deadTo` of these consumers, and each earlier one in which copies still wait.
    private func deadLetterRecipients(of sources: [ExactText]) -> [ExactText] {
        guard !sources.isEmpty else { return [] }
        let waiting = movedCounts
        let earlier = sources.flatMap { waiting[$0, default: [:]].keys }
        return Set(sources.compactMap { self[$0]?.settings.deadTo } + earlier).sorted()
    }
}

/// The removed queues whose copies still wait. Nothing tells which jobs they had, except that a copy follows its job.
private func removedSources(ofCopiesAfter id: UInt64, in state: ConsumerState) -> [ExactText] {
    var sources: Set<ExactText> = []
    for (_, copy) in state.history.copies.byID.elements(after: id) { sources.insert(copy.source) }
    return Array(sources).filter { !state.table.contains($0) }
}
