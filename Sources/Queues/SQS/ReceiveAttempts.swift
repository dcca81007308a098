import Synchronization
import TandemBroker
import TandemConsumers

/// The leases of recent receives with a `ReceiveRequestAttemptId`, which only this primary knows.
///
/// It keeps two generations, and drops the older one when the newer one is full or old. That bounds the memory without
/// a timer.
final class ReceiveAttempts: Sendable {
    typealias Leases = [(lease: Lease, attempt: Int)]

    struct Key: Hashable {
        let queue: ExactText
        let id: String
    }

    private struct Generation {
        let start: ContinuousClock.Instant = .now
        var entries: [Key: (leases: Leases, since: ContinuousClock.Instant)] = [:]
    }

    private static let generationMax: Int = 20_000
    private let generations = Mutex((newer: Generation(), older: Generation()))

    func remember(_ deliveries: [LeasedMessage], as key: Key) {
        let leases: Leases = deliveries.map { ($0.lease, $0.attempt) }
        generations.withLock { state in
            let isOld = state.newer.start + ConsumerLimits.deduplicationWindow < .now
            if isOld || state.newer.entries.count >= Self.generationMax { state = (Generation(), state.newer) }
            state.newer.entries[key] = (leases, .now)
        }
    }

    subscript(key: Key) -> Leases? {
        guard let entry = generations.withLock({ $0.newer.entries[key] ?? $0.older.entries[key] }) else { return nil }
        return .now < entry.since + ConsumerLimits.deduplicationWindow ? entry.leases : nil
    }
}
