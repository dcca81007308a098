import TandemBroker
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
    /// Whether the scenario has a lasting fault. Then no node crashes until the faults end.
    private let hasLastingFault: Bool
    /// The running leases, and the term of the primary that granted each.
    private var running: [Job: (message: OpenMessage, term: Term)] = [:]

    static func check(_ history: ConsumerHistory, in oracle: Oracle, scenario: Scenario) {
        // Tolerance: sent and unsent leases are not checked after a clock fault, because these checks compare the
        // nodes' timestamps with the true time.
        guard !scenario.has(.clockJump), !scenario.has(.clockRate) else { return }
        var checker = DeliveryChecker(history: history, oracle: oracle, hasLastingFault: scenario.knobs.liveFrom > 0)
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

    private init(history: ConsumerHistory, oracle: Oracle, hasLastingFault: Bool) {
        self.history = history
        self.oracle = oracle
        self.hasLastingFault = hasLastingFault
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
        if hasLastingFault, held > Self.holdMax, !hasPrimaryCrashed(of: term, before: entry.index) {
            oracle.violation(.jobWithheld, "the unsent lease \(lease) held a job of \(queue) for \(held)")
        }
    }

    /// Only the primary that granted a lease knows whether it was sent, so no node can withdraw it after that crash.
    private func hasPrimaryCrashed(of term: Term, before index: LogIndex) -> Bool {
        guard let primary = oracle.leaders[term], let committed = oracle.committedAtFirstCrash[primary] else {
            return false
        }
        return committed < index
    }
}
