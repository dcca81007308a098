package import TandemBroker
import TandemCoding
package import TandemConsumers

/// The recent work of one consumer, as this node saw it while it was the primary.
package struct ConsumerHistory: Sendable {
    struct Failure: Sendable {
        let lease: Lease
        /// Nil if the lease is not known, for example because an earlier primary granted it.
        let attempt: Int?
        let time: Timestamp
        var reason: String?
        /// Whether a later attempt of the message has succeeded.
        var isOvercome = false
    }

    static let failuresMax = 100
    private static let runningMax = 1000
    private static let workersMax = 5

    private(set) var rates = Rates()
    /// The workers that have most recently asked for a lease with their name.
    package private(set) var workers: [(name: String, time: Timestamp)] = []
    /// The leases without a result, by message id. A worker's ack or nack does not say which attempt it ends.
    private var running: [UInt64: (attempt: Int, until: Timestamp)] = [:]
    private var lastPruning: UInt64 = 0
    private var failures: [Failure] = []
    private var lastCall = Timestamp(millisecondsSinceEpoch: 0)

    /// Records a successful operation, and returns what it added to the rates.
    mutating func record(_ operation: ConsumerOperation, _ result: ConsumerResult, at now: Timestamp) -> Rates.Counts {
        lastCall = now
        var counts = Rates.Counts()
        switch operation {
        case .lease(_, _, _, let worker):
            if let worker { remember(worker, at: now) }
            guard case .leased(let deliveries) = result else { break }
            counts.leased = deliveries.count
            begin(deliveries, at: now)
        case .ack(let leases, _):
            counts.acknowledged = leases.count
            for lease in leases where (end(lease) ?? 1) > 1 { overcome(lease.id) }
        case .nack(let leases, _, let reason, _, _):
            counts.rejected = leases.count
            counts.failed = fail(leases, reason: reason, at: now)
        // A webhook that holds its consumer releases its message with a reason.
        case .release(let leases, _, .some(let reason)):
            counts.failed = fail(leases, reason: reason, at: now)
        case .release(let leases, _, .none): for lease in leases { running[lease.id] = nil }
        default: break
        }
        rates.add(counts, at: now)
        return counts
    }

    /// Returns what the timeout added to the rates.
    mutating func record(_ timeout: LeaseTimeouts.Timeout) -> Rates.Counts {
        guard !hasFailed(timeout.lease) else { return Rates.Counts() }
        append(Failure(lease: timeout.lease, attempt: timeout.attempt, time: timeout.time, reason: timeout.reason))
        let counts = Rates.Counts(failed: 1)
        rates.add(counts, at: timeout.time)
        return counts
    }

    /// When a worker's last request ended.
    package func lastSeen(of consumer: Consumer) -> Timestamp? {
        let hasCalled = lastCall.millisecondsSinceEpoch > 0 && lastCall >= consumer.created.timestamp
        return hasCalled ? lastCall : nil
    }

    /// The latest failures, newest first.
    func failures(of consumer: Consumer) -> [Failure] {
        // Earlier failures belong to a consumer of the same name that another primary has removed.
        failures.filter { $0.time >= consumer.created.timestamp }.sorted { $0.time < $1.time }.reversed()
    }

    private mutating func remember(_ worker: String, at now: Timestamp) {
        if let index = workers.firstIndex(where: { $0.name == worker }) {
            workers.remove(at: index)
        } else if workers.count == Self.workersMax {
            workers.removeFirst()
        }
        workers.append((worker, now))
    }

    private mutating func begin(_ deliveries: [LeasedMessage], at now: Timestamp) {
        // The leases of deleted and dead messages never get a result. Look for them at most once in each step.
        if running.count == Self.runningMax, lastPruning != Rates.step(at: now) {
            lastPruning = Rates.step(at: now)
            running = running.filter { $0.value.until > now }
        }
        for delivery in deliveries where running.count < Self.runningMax || running[delivery.lease.id] != nil {
            running[delivery.lease.id] = (delivery.attempt, delivery.until)
        }
    }

    /// Returns the lease's attempt, if it is known.
    private mutating func end(_ lease: Lease) -> Int? { running.removeValue(forKey: lease.id)?.attempt }

    /// Returns the number of failures.
    private mutating func fail(_ leases: [Lease], reason: String?, at now: Timestamp) -> Int {
        let reason = reason?.truncatedInTheMiddle(toBytes: ConsumerLimits.reasonBytesMax)
        let ended = leases.map { Failure(lease: $0, attempt: end($0), time: now, reason: reason) }
        let new = ended.filter { !hasFailed($0.lease) }
        for failure in new.suffix(Self.failuresMax) { append(failure) }
        return new.count
    }

    /// A slow worker may nack a lease that has timed out, which is still one failed attempt.
    private func hasFailed(_ lease: Lease) -> Bool { failures.contains { $0.lease == lease } }

    private mutating func overcome(_ id: UInt64) {
        for index in failures.indices where failures[index].lease.id == id { failures[index].isOvercome = true }
    }

    private mutating func append(_ failure: Failure) {
        if failures.count == Self.failuresMax {
            // In a busy queue, passing errors would soon displace the attempts of the dead letters.
            let older = failures.prefix(Self.failuresMax / 2)
            failures.remove(at: older.firstIndex(where: \.isOvercome) ?? 0)
        }
        failures.append(failure)
    }
}
