package import TandemBroker
import TandemCollections

/// The messages that one cleanup covers under one filter, whether they are handled or not.
package struct CleanupRange: Sendable {
    /// It has no periods.
    package let filter: MessageFilter
    private let cleanup: Cleanup
    package let after: UInt64
    package let through: UInt64

    package var age: Duration { cleanup.age }

    fileprivate init?(_ cleanup: Cleanup?, _ filter: MessageFilter, after: UInt64 = 0, through: UInt64 = .max) {
        guard let cleanup else { return nil }
        self.filter = filter
        self.cleanup = cleanup
        self.after = max(after, cleanup.start ?? 0)
        self.through = through
    }

    package func covers(_ message: Message) -> Bool {
        after < message.id && message.id <= through && cleanup.covers(message.id, stamp: message.hlc)
            && filter.matches(message)
    }

    /// Omits the ids in which one of the others certainly covers all messages of this range.
    package func ids(outside others: [CleanupRange]) -> [(after: UInt64, through: UInt64)] {
        var parts: [(after: UInt64, through: UInt64)] = []
        var position = after
        for other in others.filter({ $0.hasConditions(of: self) }).sorted(by: { $0.after < $1.after }) {
            parts.append((position, min(other.after, through)))
            position = max(position, other.after, other.through)
        }
        parts.append((position, through))
        return parts.filter { $0.after < $0.through }
    }

    /// Whether it covers every message of the other range that is within its own ids.
    private func hasConditions(of other: CleanupRange) -> Bool {
        let beginsInTime =
            cleanup.start != nil || (other.cleanup.start == nil && cleanup.created <= other.cleanup.created)
        return beginsInTime && filter.exceptions.isEmpty && other.filter.isWithin(filter)
    }
}

extension ConsumerState {
    /// What a queue's cleanup covers under its current filter and its former ones.
    package func cleanupRanges(of queue: Consumer) -> [CleanupRange] {
        ([queue.cleanupRange] + formerFilters(of: queue.name).map(\.cleanupRange)).compactMap { $0 }
    }

    /// What all queues cover of the filter's recipients. For a removed queue, that includes its backlog.
    package func cleanupRanges(overlapping filter: MessageFilter) -> [CleanupRange] {
        let recipients = filter.recipientNames
        let names =
            recipients.isEmpty ? receivers.cleaning.map { $0.key } : recipients.flatMap(receivers.withKeep.values)
        var ranges = names.compactMap { table[$0]?.cleanupRange }
        ranges += formerFilters(overlapping: filter).compactMap(\.cleanupRange)
        for queue in removed.overlapping(filter).map(\.consumer) {
            // Its periods omit the messages that other queues have taken over.
            ranges += queue.filter.segments().compactMap {
                CleanupRange(queue.cleanup, $0.filter, after: $0.after, through: $0.through)
            }
        }
        return ranges
    }
}

extension Consumer {
    fileprivate var cleanupRange: CleanupRange? { CleanupRange(cleanup, settings.filter) }
}

extension FormerFilter {
    fileprivate var cleanupRange: CleanupRange? { CleanupRange(cleanup, filter, through: through) }
}
