import Consumers
import HTTPAPI
import Messaging
import Synchronization

/// The histories of the active consumers, and the rates of all consumers together. They exist only in memory.
final class ConsumerHistories: Sendable {
    private struct State {
        var slots = MonitoringSlots<ConsumerHistory>()
        var rates = Rates()
        var lastEviction: UInt64 = 0

        /// Makes room by removing idle consumers, but looks for them at most once in each step.
        mutating func evictIdle(at now: Timestamp) {
            let step = Rates.step(at: now)
            guard slots.isFull, lastEviction != step else { return }
            lastEviction = step
            slots.removeAll { $1.lastStep + Rates.stepsMax < step }
        }
    }

    /// A replica turn takes this lock, so readers only copy values while they hold it.
    private let state = Mutex(State())

    var rates: Rates { state.withLock { $0.rates } }

    /// The sum of the rates of some consumers. It lacks those that have no history.
    func rates(of isIncluded: (ExactText) -> Bool) -> Rates {
        let histories: [ExactText: ConsumerHistory] = state.withLock { $0.slots.values }
        return Rates(sumOf: histories.filter { isIncluded($0.key) }.map(\.value.rates))
    }

    subscript(name: ExactText) -> ConsumerHistory? { state.withLock { $0.slots.values[name] } }

    func record(
        _ operation: ConsumerOperation,
        _ result: ConsumerResult,
        of name: ExactText,
        holder: String?,
        at now: Timestamp
    ) {
        let isWork: Bool
        switch (operation, result) {
        case (.remove, _): return state.withLock { $0.slots.remove(name) }
        case (.lease, .leased(let deliveries)): isWork = !deliveries.isEmpty
        case (.ack, _), (.nack, _), (.release, _): isWork = true
        default: isWork = false
        }
        state.withLock { state in
            if let counts = state.slots.update(name, { $0.record(operation, result, at: now) }) {
                state.rates.add(counts, at: now)
            } else if isWork {
                var history = ConsumerHistory()
                state.rates.add(history.record(operation, result, at: now), at: now)
                state.evictIdle(at: now)
                state.slots.insert(history, for: name, holder: holder)
            }
        }
    }

    func add(to metrics: inout MetricsText, in snapshot: ConsumerSnapshot) {
        let totals: [ExactText: Rates.Counts] = state.withLock { $0.slots.values.mapValues(\.totals) }
        let metric = "consumer_attempts_total"
        metrics.begin(metric, .counter, "The consumer's attempts that ended while this node was the primary.")
        for (name, counts) in totals.sorted(by: { $0.key < $1.key }) where snapshot[name] != nil {
            metrics.add(metric, ["consumer": name.text, "result": "success"], Double(counts.acknowledged))
            metrics.add(metric, ["consumer": name.text, "result": "failure"], Double(counts.failed))
        }
    }
}
