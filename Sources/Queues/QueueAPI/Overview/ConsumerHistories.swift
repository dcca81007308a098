import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// The histories of the consumers that workers have called, and the rates of all consumers together.
struct ConsumerHistories: Sendable {
    private var slots = MonitoringSlots<ConsumerHistory>()
    /// Includes the consumers that have no history.
    private var rates = Rates()
    private var lastEviction: UInt64 = 0
    private var lastTimeout: LeaseTimeouts.Timeout?

    /// The consumers that have a history. The replicated state does not distinguish them from mailboxes.
    var workQueues: Set<ExactText> { Set(slots.values.keys) }

    subscript(name: ExactText) -> ConsumerHistory? { slots.values[name] }

    /// The rates of the consumers that the caller can see. For a confined caller, they lack those without a history.
    func rates(for caller: Caller, in snapshot: ConsumerSnapshot) -> Rates {
        guard caller.prefix != nil else { return rates }
        let visible = slots.values.filter { (try? caller.viewedConsumer($0.key, in: snapshot)) != nil }
        return Rates(sumOf: visible.map(\.value.rates))
    }

    mutating func record(
        _ operation: ConsumerOperation,
        _ result: ConsumerResult,
        of name: ExactText,
        holder: String?,
        at now: Timestamp
    ) {
        switch operation {
        case .lease, .ack, .nack, .release: break
        case .remove, .retire: return slots.remove(name)
        default: return
        }
        if let counts = slots.update(name, { $0.record(operation, result, at: now) }) {
            return rates.add(counts, at: now)
        }
        var history = ConsumerHistory()
        rates.add(history.record(operation, result, at: now), at: now)
        // Otherwise the workers of empty queues would keep evicting each other.
        if !history.rates.isIdle(at: now) { evictIdle(at: now) }
        slots.insert(history, for: name, holder: holder)
    }

    /// Records those of the replica's timeouts that are new.
    mutating func record(_ timeouts: LeaseTimeouts) {
        for timeout in timeouts.after(lastTimeout) {
            let counts = slots.update(timeout.consumer) { $0.record(timeout) }
            rates.add(counts ?? Rates.Counts(failed: 1), at: timeout.time)
            lastTimeout = timeout
        }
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
