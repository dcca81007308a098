import Consumers
import HTTPAPI
import Messaging
import Synchronization

/// The histories of the active consumers, and the rates of all consumers together. They exist only in memory.
final class ConsumerHistories: Sendable {
    private struct State {
        var byName: [ExactText: ConsumerHistory] = [:]
        var rates = Rates()
        var lastEviction: UInt64 = 0

        /// Whether another history fits. Replaces idle consumers, but looks for them at most once in each step.
        mutating func makeRoom(at now: Timestamp) -> Bool {
            let step = Rates.step(at: now)
            if byName.count == ConsumerHistories.consumersMax, lastEviction != step {
                lastEviction = step
                byName = byName.filter { $0.value.lastStep + Rates.stepsMax >= step }
            }
            return byName.count < ConsumerHistories.consumersMax
        }
    }

    static let consumersMax = 500

    /// A replica turn takes this lock, so readers only copy values while they hold it.
    private let state = Mutex(State())

    var rates: Rates { state.withLock { $0.rates } }

    /// The sum of the rates of some consumers. It lacks those that have no history.
    func rates(of isIncluded: (ExactText) -> Bool) -> Rates {
        let histories: [ExactText: ConsumerHistory] = state.withLock { $0.byName }
        return Rates(sumOf: histories.filter { isIncluded($0.key) }.map(\.value.rates))
    }

    subscript(name: ExactText) -> ConsumerHistory? { state.withLock { $0.byName[name] } }

    func record(_ operation: ConsumerOperation, _ result: ConsumerResult, of name: ExactText, at now: Timestamp) {
        let isWork: Bool
        switch (operation, result) {
        case (.remove, _): return state.withLock { $0.byName[name] = nil }
        case (.lease, .leased(let deliveries)): isWork = !deliveries.isEmpty
        case (.ack, _), (.nack, _), (.release, _): isWork = true
        default: isWork = false
        }
        state.withLock { state in
            if let index = state.byName.index(forKey: name) {
                let counts = state.byName.values[index].record(operation, result, at: now)
                state.rates.add(counts, at: now)
            } else if isWork {
                var history = ConsumerHistory()
                state.rates.add(history.record(operation, result, at: now), at: now)
                if state.makeRoom(at: now) { state.byName[name] = history }
            }
        }
    }

    func add(to metrics: inout MetricsText, in snapshot: ConsumerSnapshot) {
        let totals: [ExactText: Rates.Counts] = state.withLock { $0.byName.mapValues(\.totals) }
        let metric = "consumer_attempts_total"
        metrics.begin(metric, .counter, "The consumer's attempts that ended while this node was the primary.")
        for (name, counts) in totals.sorted(by: { $0.key < $1.key }) where snapshot[name] != nil {
            metrics.add(metric, ["consumer": name.text, "result": "success"], Double(counts.acknowledged))
            metrics.add(metric, ["consumer": name.text, "result": "failure"], Double(counts.failed))
        }
    }
}
