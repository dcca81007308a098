import Consumers
import HTTPAPI
import Messaging

/// The histories of the consumers that workers have called, and the rates of all consumers together.
struct ConsumerHistories: Sendable {
    private var slots = MonitoringSlots<ConsumerHistory>()
    /// Includes the consumers that have no history.
    private(set) var rates = Rates()
    private var lastEviction: UInt64 = 0

    /// The consumers that have a history. The replicated state does not distinguish them from mailboxes.
    var workQueues: Set<ExactText> { Set(slots.values.keys) }

    subscript(name: ExactText) -> ConsumerHistory? { slots.values[name] }

    /// The sum of the rates of some consumers. It lacks those that have no history.
    func rates(of isIncluded: (ExactText) -> Bool) -> Rates {
        Rates(sumOf: slots.values.filter { isIncluded($0.key) }.map(\.value.rates))
    }

    mutating func record(
        _ operation: ConsumerOperation,
        _ result: ConsumerResult,
        of name: ExactText,
        holder: String?,
        at now: Timestamp
    ) {
        if case .remove = operation { return slots.remove(name) }
        if let counts = slots.update(name, { $0.record(operation, result, at: now) }) {
            return rates.add(counts, at: now)
        }
        switch operation {
        case .lease, .ack, .nack, .release: break
        default: return
        }
        var history = ConsumerHistory()
        rates.add(history.record(operation, result, at: now), at: now)
        // Otherwise the workers of empty queues would keep evicting each other.
        if !history.rates.isIdle(at: now) { evictIdle(at: now) }
        slots.insert(history, for: name, holder: holder)
    }

    /// Frees the slots of idle consumers if none is left, but looks for them at most once in each step.
    private mutating func evictIdle(at now: Timestamp) {
        let step = Rates.step(at: now)
        guard slots.isFull, lastEviction != step else { return }
        lastEviction = step
        slots.removeAll { $1.rates.isIdle(at: now) }
    }

    func add(to metrics: inout MetricsText, in snapshot: ConsumerSnapshot) {
        let all = rates.total
        metrics.begin("consumer_operations_total", .counter, "Messages leased, acked and nacked by this node.")
        for (operation, count) in [("lease", all.leased), ("ack", all.acknowledged), ("nack", all.rejected)] {
            metrics.add("consumer_operations_total", ["operation": operation], Double(count))
        }
        let metric = "consumer_attempts_total"
        let totals = slots.values.mapValues(\.rates.total).filter { !$1.isEmpty && snapshot[$0] != nil }
        metrics.begin(metric, .counter, "The consumer's attempts that ended while this node was the primary.")
        for (name, counts) in totals.sorted(by: { $0.key < $1.key }) {
            metrics.add(metric, ["consumer": name.text, "result": "success"], Double(counts.acknowledged))
            metrics.add(metric, ["consumer": name.text, "result": "failure"], Double(counts.failed))
        }
    }
}
