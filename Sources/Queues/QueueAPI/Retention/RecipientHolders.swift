import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemThreads

/// Finds the consumers that have unhandled messages of a recipient.
struct RecipientHolders {
    private static let namedMax: Int = 10
    private static let checkedMax: Int = 1000
    /// How many open messages are read of a consumer with several recipients.
    private static let sampleSize: Int = 100

    private let step: ConsumerAttempt
    private let reader: BacklogReader
    /// The consumers that may have open messages of recipients that their filters no longer include.
    private let changed: Set<ExactText>
    /// The recipients in each consumer's sample.
    private var sampled: [ExactText: Set<ExactText>] = [:]

    init(_ step: ConsumerAttempt, in snapshot: ConsumerSnapshot) {
        self.step = step
        reader = BacklogReader(replica: step.replica, snapshot: snapshot)
        changed = snapshot.withFormerFilters
    }

    /// Includes the consumers that can't be ruled out, because a read fails or the time is up.
    mutating func names(holding recipient: ExactText) async -> [String] {
        var names: [String] = []
        let receiving = reader.snapshot.consumers(receiving: recipient, limit: Self.checkedMax)
        let others = changed.subtracting(receiving.map(\.name)).sorted().prefix(Self.checkedMax)
        for consumer in receiving + others.compactMap({ reader.snapshot[$0] }).filter({ $0.counts.total > 0 }) {
            guard names.count < Self.namedMax else { break }
            guard consumer.counts.total > 0 || reader.snapshot.mayHaveUnread(consumer) else { continue }
            let isHolder = reader.patienceEnd <= .now ? nil : try? await holds(consumer, recipient)
            if isHolder != false { names.append(consumer.name.text) }
        }
        return names
    }

    private mutating func holds(_ consumer: Consumer, _ recipient: ExactText) async throws -> Bool {
        if try await hasOpen(consumer, recipient) { return true }
        var narrowed = consumer
        let filter = MessageFilter(recipient: recipient.text)
        let ended = consumer.periods.ended.map {
            Periods.Period(messages: $0.messages?.narrowed(to: filter), through: $0.through)
        }
        narrowed.periods = Periods(ended, then: .draining(route: consumer.routed?.narrowed(to: filter)))
        return try await reader.countUnread(of: narrowed) { query in
            var first = query
            first.limit = 1
            return first
        }.oldest != nil
    }

    private mutating func hasOpen(_ consumer: Consumer, _ recipient: ExactText) async throws -> Bool {
        guard consumer.counts.total > 0 else { return false }
        let hadOtherFilter = changed.contains(consumer.name) || !consumer.periods.isEmpty
        guard consumer.settings.recipient != recipient || hadOtherFilter else { return true }
        if sampled[consumer.name] == nil {
            let ids = reader.snapshot.open(consumer.name, limit: Self.sampleSize).map(\.id)
            let messages = try await step.reader.messages(ids, bytesMax: CandidateRead.bytesMax)
            sampled[consumer.name] = Set(messages.compactMap { $0.map { ExactText($0.recipient) } })
        }
        return sampled[consumer.name]?.contains(recipient) == true
    }
}
