import Messaging
import TandemConsumers
import TandemRaft

/// Compares the leases in a committed log with those that were sent to workers. A worker gets no expired lease, and a
/// lease that no worker got costs no attempt and holds no job.
struct DeliveryChecker {
    private struct Job: Hashable {
        let queue: ExactText
        let id: UInt64
    }

    /// The lease time while a fault lasts. It is long enough to tell a release from an expiry.
    static let lastingLease = Duration.seconds(3)
    /// Enough to replace a primary whose disk hangs.
    private static let holdMax = Duration.milliseconds(2500)

    private let history: ConsumerHistory
    private let oracle: Oracle
    /// Whether every node keeps running, so that the one that granted a lease can withdraw it.
    private let isEveryNodeAlive: Bool
    /// The running leases, and the term of the primary that granted each.
    private var running: [Job: (message: OpenMessage, term: Term)] = [:]

    static func check(_ history: ConsumerHistory, in oracle: Oracle, scenario: Scenario) {
        guard !scenario.has(.clockJump), !scenario.has(.clockRate) else { return }
        var checker = DeliveryChecker(history: history, oracle: oracle, isEveryNodeAlive: scenario.knobs.liveFrom > 0)
        for entry in oracle.applied {
            for case .open(let queue, let messages) in entry.consumerChanges {
                for message in messages { checker.check(message, of: queue, in: entry) }
            }
        }
        let expired = history.sent.filter { $0.value.until <= $0.value.time }
        if let (lease, sent) = expired.min(by: { ($0.key.stamp, $0.key.id) < ($1.key.stamp, $1.key.id) }) {
            oracle.violation(.expiredLeaseSent, "lease \(lease) ended at \(sent.until), and was sent at \(sent.time)")
        }
    }

    private init(history: ConsumerHistory, oracle: Oracle, isEveryNodeAlive: Bool) {
        self.history = history
        self.oracle = oracle
        self.isEveryNodeAlive = isEveryNodeAlive
    }

    private mutating func check(_ message: OpenMessage, of queue: ExactText, in entry: Entry) {
        let job = Job(queue: queue, id: message.id)
        guard message.state != .leased else {
            if running[job]?.message.stamp != message.stamp { running[job] = (message, entry.term) }
            return
        }
        guard let (granted, term) = running.removeValue(forKey: job) else { return }
        let lease = Lease(id: granted.id, stamp: granted.stamp)
        let end = message.since
        if let sent = history.sent[lease], sent.time <= end { return }
        // `AttemptLedger` checks the leases that outlive their primary.
        let isCounted = message.attempt == granted.attempt && !history.cancelledJobs.contains(message.id)
        if isCounted, term == entry.term {
            oracle.violation(.attemptMiscounted, "at entry \(entry.index), the unsent lease \(lease) counts")
        }
        let held = end.duration(since: granted.since)
        if isEveryNodeAlive, held > Self.holdMax {
            oracle.violation(.jobWithheld, "the unsent lease \(lease) held a job of \(queue) for \(held)")
        }
    }
}
