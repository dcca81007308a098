import TandemBroker
import TandemConsumers
import TandemSharedAPI

/// Why an operator should look at a consumer. The most urgent reason is first.
enum Attention: String, CaseIterable, Sendable {
    /// A limit or a filling disk has recently removed unhandled messages.
    case dropped
    /// It gets no new messages, because too many are open.
    case blocked
    /// Failed messages wait for a retry, and at least half of the recent attempts failed.
    case failing
    /// A dead letter has recently expired, or its copy in `deadTo` was lost.
    case expired
    case dead
    /// Retention may have removed messages that `keep` should protect.
    case gap
    /// An attempt has run for `hungTime`, and no `timeout` will end it.
    case hung
    case growing
    /// Its oldest available message has waited for `stalledSeconds`.
    case stalled
    /// It is paused, and has a backlog.
    case paused

    /// The threshold of the alert TandemQueueStalled.
    static let stalledSeconds: UInt64 = 300

    /// The threshold of the alert TandemJobHung.
    static let hungTime = Duration.seconds(1800)
    /// How long a loss needs attention.
    static let lossTime = Duration.seconds(24 * 3600)

    /// Higher is more urgent, and the lowest is 1.
    var urgency: Int { Self.allCases.drop { $0 != self }.count }
}

extension Departures {
    /// The reasons for attention that recent losses give.
    func attention(at now: Timestamp) -> [Attention] {
        func isRecent(_ time: Timestamp?) -> Bool { time.map { now.duration(since: $0) < Attention.lossTime } ?? false }
        return (isRecent(lastDropped) ? [.dropped] : []) + (isRecent(lastDeadExpired) ? [.expired] : [])
    }
}

/// Decides which consumers need attention.
struct AttentionCheck {
    let snapshot: ConsumerSnapshot
    let table: BacklogTable
    let histories: ConsumerHistories
    let now: Timestamp
    private let knowsAttempts: Bool

    /// How many open messages of a consumer are searched for a failed attempt.
    private static let sampleSize = 10

    /// - Parameter recent: what the primary has seen. Without it, no consumer is `failing` or `growing`.
    init(
        _ snapshot: ConsumerSnapshot,
        of replica: any QueueReplica,
        recent: (table: BacklogTable, histories: ConsumerHistories)? = nil
    ) {
        self.snapshot = snapshot
        table = recent?.table ?? BacklogTable()
        histories = recent?.histories ?? ConsumerHistories()
        now = replica.time
        knowsAttempts = recent != nil
    }

    func reasons(for backlog: Backlog) -> [Attention] {
        let consumer = backlog.consumer
        let losses = snapshot.departures(of: consumer.name).attention(at: now)
        guard !backlog.isEmpty || consumer.counts.total > 0 || consumer.gap else { return losses }
        let isPaused = consumer.settings.paused
        return Attention.allCases.filter { reason in
            switch reason {
            case .dropped, .expired: losses.contains(reason)
            case .blocked: snapshot.isHeldBack(consumer.name)
            case .failing: !isPaused && isFailing(consumer)
            case .dead: consumer.counts.dead > 0
            case .gap: consumer.gap && consumer.settings.keep
            case .hung: hasHungJob(consumer)
            case .growing: !isPaused && table.isGrowing(backlog)
            case .stalled: !isPaused && backlog.ageSeconds >= Attention.stalledSeconds
            case .paused: isPaused && !backlog.isEmpty
            }
        }
    }

    /// Why the messages that cause a `failing` or `dead` have failed. Their own reasons survive a failover, so those
    /// come first.
    func failureReasons(of consumer: Consumer, attention: [Attention]) -> [(id: UInt64, reason: String)] {
        guard attention.contains(.failing) || attention.contains(.dead) else { return [] }
        let state: OpenMessage.State = attention.contains(.failing) ? .waiting : .dead
        let open = snapshot.open(consumer.name, state: state, limit: Self.sampleSize)
        let recent = (histories[consumer.name]?.failures(of: consumer) ?? []).prefix(Self.sampleSize)
        let all: [(UInt64, String?)] =
            open.reversed().map { ($0.id, $0.visibleReason) } + recent.map { ($0.lease.id, $0.reason) }
        return all.compactMap { id, reason in reason.map { (id: id, reason: $0) } }
    }

    private func hasHungJob(_ consumer: Consumer) -> Bool {
        guard consumer.settings.timeout == nil, let start = snapshot.earliestStart(in: consumer) else { return false }
        return now.duration(since: start) >= Attention.hungTime
    }

    private func isFailing(_ consumer: Consumer) -> Bool {
        guard knowsAttempts, consumer.counts.waiting > 0 else { return false }
        let recent = histories[consumer.name]?.rates.sum(ofLast: 60, at: now) ?? Rates.Counts()
        guard recent.failed >= recent.acknowledged else { return false }
        // Messages also wait after a release or a redrive, which are not failures.
        let waiting = snapshot.open(consumer.name, state: .waiting, limit: Self.sampleSize)
        return waiting.contains { $0.attempt > 0 || $0.reason != nil }
    }
}
