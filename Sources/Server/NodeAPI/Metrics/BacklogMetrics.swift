import Consumers
import HTTPAPI
import Messaging

/// The backlog metrics: per-consumer time series for selected consumers, and totals for all.
struct BacklogMetrics: Sendable {
    struct Totals: Sendable {
        var backlog = 0
        var consumersWithBacklog = 0
        var dead = 0

        mutating func add(_ measured: Backlog) {
            backlog += measured.count
            consumersWithBacklog += measured.isEmpty ? 0 : 1
            dead += measured.consumer.counts.dead
        }
    }

    /// How many consumers are selected by each ranking: backlog age, backlog size, and open messages.
    static let rankedMax = 100

    private(set) var backlogs: [ExactText: Backlog] = [:]
    private var workQueues: Set<ExactText> = []
    /// Nil until the first pass over all consumers is complete.
    var totals: Totals?

    /// - Parameter workQueues: consumers that keep their series even if they are idle.
    mutating func replace(with measured: [Backlog], workQueues: Set<ExactText>) {
        self.workQueues = workQueues
        backlogs = [:]
        consider(measured)
    }

    /// Selects any of these consumers that rank higher than the currently selected ones.
    mutating func consider(_ measured: [Backlog]) {
        let relevant = measured.filter { isPermanent($0) || !$0.isEmpty || $0.consumer.counts.total > 0 }
        guard !relevant.isEmpty else { return }
        for backlog in relevant { backlogs[backlog.consumer.name] = backlog }
        let others = backlogs.values.filter { !isPermanent($0) }
        guard others.count > Self.rankedMax else { return }
        // Rank paused consumers last. They raise no alert, so they must not displace one that does.
        let oldest = Self.leaders(of: others) { $0.consumer.settings.paused ? 0 : Int($0.ageSeconds) }
        let largest = Self.leaders(of: others) { $0.count }
        let mostOpen = Self.leaders(of: others) { $0.consumer.counts.total }
        let ranked = Set(oldest + largest + mostOpen)
        for backlog in others where !ranked.contains(backlog.consumer.name) { backlogs[backlog.consumer.name] = nil }
    }

    /// The consumers with the results of their last measurement.
    func lastKnown(of consumers: [Consumer]) -> [Backlog] {
        consumers.map { consumer in
            var last = backlogs[consumer.name] ?? Backlog(consumer: consumer)
            last.consumer = consumer
            return last
        }
    }

    private func isPermanent(_ backlog: Backlog) -> Bool {
        backlog.consumer.isMonitored || workQueues.contains(backlog.consumer.name)
    }

    /// The highest-scoring consumers. Ties are broken by name, so that the selection is stable.
    private static func leaders(of backlogs: [Backlog], by score: (Backlog) -> Int) -> [ExactText] {
        let scored = backlogs.map { (score: score($0), name: $0.consumer.name) }.filter { $0.score > 0 }
        return scored.sorted { ($1.score, $0.name) < ($0.score, $1.name) }.prefix(rankedMax).map { $0.name }
    }

    func write(to metrics: inout MetricsText) {
        let sorted = backlogs.values.sorted { $0.consumer.name < $1.consumer.name }
        func add(_ name: String, _ help: String, _ value: (Backlog) -> Double) {
            metrics.begin(name, .gauge, help)
            for backlog in sorted { metrics.add(name, ["consumer": backlog.consumer.name.text], value(backlog)) }
        }
        add("consumer_backlog_messages", "Unread messages and messages that wait for a retry.") { Double($0.count) }
        add("consumer_backlog_age_seconds", "How long the oldest message has been available.") { Double($0.ageSeconds) }
        add("consumer_paused", "Whether the consumer is paused.") { $0.consumer.settings.paused ? 1 : 0 }
        add("consumer_position", "The consumer's position.") { Double($0.consumer.after) }
        metrics.begin("consumer_messages", .gauge, "The consumer's open messages.")
        for consumer in sorted.map(\.consumer) {
            for (state, count) in consumer.counts.byState {
                metrics.add("consumer_messages", ["consumer": consumer.name.text, "state": state.name], Double(count))
            }
        }
        guard let totals else { return }
        metrics.add("backlog_messages", .gauge, "The backlogs of all consumers.", Double(totals.backlog))
        metrics.add("backlog_consumers", .gauge, "Consumers with a backlog.", Double(totals.consumersWithBacklog))
        metrics.add("dead_messages", .gauge, "The dead letters of all consumers.", Double(totals.dead))
    }
}
