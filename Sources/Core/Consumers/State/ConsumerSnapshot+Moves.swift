package import TandemBroker
import TandemCollections

// Where the copies of moved dead letters may be. Only a copy names its origin, so the caller must search for it.
extension ConsumerSnapshot {
    /// The recipients that may have copies of these messages. Empty if none of them has moved.
    package func recipientsOfCopies(of messages: [Message]) -> [ExactText] {
        var sources: [ExactText] = []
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
        deadLetterRecipients(of: state.moved.map { $0.key }.filter { mayHaveMoved(id, from: $0) })
    }

    private func mayHaveMoved(_ id: UInt64, from name: ExactText) -> Bool {
        // A seek can make the consumer forget its moves, but not their number.
        hasMoved(id, from: name) != false || departures(of: name).moved > state.moved[name]?.count ?? 0
    }

    /// The `deadTo` of these consumers, and each earlier one in which copies still wait.
    private func deadLetterRecipients(of sources: [ExactText]) -> [ExactText] {
        guard !sources.isEmpty else { return [] }
        let waiting = movedCounts
        let earlier = sources.flatMap { waiting[$0, default: [:]].keys }
        return Set(sources.compactMap { self[$0]?.settings.deadTo } + earlier).sorted()
    }
}
