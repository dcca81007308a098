import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// Selects the consumers that have their own backlog metrics, so that the size of a scrape is bounded.
///
/// Only job queues qualify. A mailbox is named after a person, and no erasure reaches the systems that store metrics.
struct BacklogSeries: Sendable {
    /// How many consumers are selected by each ranking: backlog age, backlog size, and open messages.
    static let rankedMax = 100
    /// How many of the consumers with `keep`, `push` or a recent loss are always selected. The others are ranked.
    static let monitoredMax = 1000

    /// The consumers that keep their series even if they are idle.
    private var permanent: Set<ExactText> = []
    /// The other consumers with series. The two sets are disjoint.
    private(set) var ranked: Set<ExactText> = []

    var names: Set<ExactText> { permanent.union(ranked) }

    func contains(_ name: ExactText) -> Bool { permanent.contains(name) || ranked.contains(name) }

    /// A consumer that is no longer permanent competes in the next ranking.
    mutating func setPermanent(_ new: Set<ExactText>) {
        ranked = names.subtracting(new)
        permanent = new
    }

    /// Replaces `ranked` with the worst of these backlogs, none of which may be of a permanent consumer.
    mutating func rank(_ backlogs: [Backlog]) {
        let candidates = backlogs.filter { $0.consumer.isJobQueue && (!$0.isEmpty || $0.consumer.counts.total > 0) }
        ranked = Set(candidates.map(\.consumer.name))
        guard candidates.count > Self.rankedMax else { return }
        // Rank paused consumers last. They raise no alert, so they must not displace one that does.
        let oldest = Self.leaders(of: candidates) { $0.consumer.settings.paused ? 0 : Int($0.ageSeconds) }
        let largest = Self.leaders(of: candidates) { $0.count }
        let mostOpen = Self.leaders(of: candidates) { $0.consumer.counts.total }
        ranked = Set(oldest + largest + mostOpen)
    }

    /// The highest-scoring consumers. Ties are broken by name, so that the selection is stable.
    private static func leaders(of backlogs: [Backlog], by score: (Backlog) -> Int) -> [ExactText] {
        let scored = backlogs.map { (score: score($0), name: $0.consumer.name) }.filter { $0.score > 0 }
        return scored.sorted { ($1.score, $0.name) < ($0.score, $1.name) }.prefix(rankedMax).map { $0.name }
    }
}

extension Consumer {
    /// Only a lease opens a message, so open messages reveal workers that the state has not recorded.
    var isJobQueue: Bool { isWatched || counts.total > 0 }
}

extension MetricsText {
    /// Writes the series of the selected consumers, and the totals of all.
    init(_ table: BacklogTable, in snapshot: ConsumerSnapshot, at now: Timestamp) {
        var metrics = MetricsText()
        let backlogs = table.backlogs(of: table.series.names.sorted(), in: snapshot)
        func add(_ name: String, _ help: String, _ value: (Backlog) -> Double) {
            metrics.begin(name, .gauge, help)
            for backlog in backlogs { metrics.add(name, ["consumer": backlog.consumer.name.text], value(backlog)) }
        }
        add("consumer_backlog_messages", "Unread messages and messages that wait for a retry.") { Double($0.count) }
        add("consumer_backlog_age_seconds", "How long the oldest message has been available.") { Double($0.ageSeconds) }
        add("consumer_oldest_running_seconds", "How long the oldest running attempt has taken.") {
            now.duration(since: snapshot.earliestStart(in: $0.consumer) ?? now) / .seconds(1)
        }
        add("consumer_paused", "Whether the consumer is paused.") { $0.consumer.settings.paused ? 1 : 0 }
        add("consumer_position", "The consumer's position.") { Double($0.consumer.after) }
        metrics.begin("consumer_messages", .gauge, "The consumer's open messages.")
        for consumer in backlogs.map(\.consumer) {
            for (state, count) in consumer.counts.byState {
                metrics.add("consumer_messages", ["consumer": consumer.name.text, "state": state.name], Double(count))
            }
        }
        metrics.addDepartures(of: backlogs.map(\.consumer), in: snapshot)
        metrics.addMoves(of: backlogs.map(\.consumer), in: snapshot)
        if let totals = table.totals {
            metrics.add("backlog_messages", .gauge, "The backlogs of all consumers.", Double(totals.backlog))
            metrics.add("backlog_consumers", .gauge, "Consumers with a backlog.", Double(totals.consumersWithBacklog))
            metrics.add("dead_messages", .gauge, "The dead letters of all consumers.", Double(totals.dead))
        }
        self = metrics
    }

    private mutating func addMoves(of consumers: [Consumer], in snapshot: ConsumerSnapshot) {
        let moving = consumers.filter { $0.settings.deadTo != nil || snapshot.departures(of: $0.name).moved > 0 }
        func addTotal(_ metric: String, _ help: String, _ count: (Departures) -> UInt64) {
            begin(metric, .counter, help)
            for name in moving.map(\.name) {
                add(metric, ["consumer": name.text], Double(count(snapshot.departures(of: name))))
            }
        }
        addTotal("consumer_moved_total", "Messages that the consumer moved to another recipient.", \.moved)
        addTotal("consumer_moved_lost_total", "Moved dead letters that expired or were removed unhandled.", \.movedLost)
    }

    /// Writes only the stored totals, which never decrease. Unlike in JSON, the reasons don't overlap.
    private mutating func addDepartures(of consumers: [Consumer], in snapshot: ConsumerSnapshot) {
        let metric = "consumer_unacknowledged_total"
        begin(metric, .counter, "Messages that left the consumer without an ack.")
        for consumer in consumers {
            let totals = snapshot.departures(of: consumer.name)
            let counts: KeyValuePairs<String, UInt64> = [
                "dropped": totals.dropped, "expired": totals.expired - min(totals.expiredDead, totals.expired),
                "expired-dead": totals.expiredDead, "deleted": totals.deleted, "discarded": totals.discarded,
                "skipped": totals.skipped, "collapsed": totals.collapsed,
            ]
            // Write zeros too, so that an alert sees the first increase.
            let settings = consumer.settings
            for (reason, count) in counts {
                let mayIncrease = reason == "collapsed" ? settings.collapse : consumer.isWatched || reason == "dropped"
                guard mayIncrease || count > 0 else { continue }
                add(metric, ["consumer": consumer.name.text, "reason": reason], Double(count))
            }
        }
    }
}
