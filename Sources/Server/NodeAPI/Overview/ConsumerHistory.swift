import Coding
import Consumers
import Messaging

/// The recent work of one consumer, as this node saw it while it was the primary.
struct ConsumerHistory: Sendable {
    struct Failure: Sendable {
        let id: UInt64
        /// Nil if the lease is not known, for example because an earlier primary granted it.
        let attempt: Int?
        let time: Timestamp
        let reason: String?
        /// Whether a later attempt of the message has succeeded.
        var isOvercome: Bool = false
    }

    private struct RunningAttempt {
        let number: Int
        var until: Timestamp

        func timeout(of id: UInt64) -> Failure {
            Failure(id: id, attempt: number, time: until, reason: "lease expired")
        }
    }

    static let failuresMax = 100
    private static let runningMax = 1000

    private(set) var rates = Rates()
    /// The leases without a result, by message id. No request reports that a lease has expired.
    private var running: [UInt64: RunningAttempt] = [:]
    private var failures: [Failure] = []

    /// Records a successful operation, and returns what it added to the rates.
    mutating func record(_ operation: ConsumerOperation, _ result: ConsumerResult, at now: Timestamp) -> Rates.Counts {
        var counts = Rates.Counts()
        switch operation {
        case .ack(let leases, _):
            counts.acknowledged = leases.count
            for lease in leases where running[lease.id].map({ $0.number > 1 }) == true { overcome(lease.id) }
            end(leases)
        case .nack(let leases, _, let reason, _):
            counts.rejected = leases.count
            counts.failed = fail(leases, reason: reason, at: now)
        // A webhook that holds its consumer releases its message with a reason.
        case .release(let leases, _, .some(let reason)):
            counts.failed = fail(leases, reason: reason, at: now)
        case .release(let leases, _, .none): end(leases)
        case .extend(let leases, _):
            guard case .extended(let until) = result else { break }
            for lease in leases { running[lease.id]?.until = until }
        case .seek, .purge: running = [:]
        default: break
        }
        if case .leased(let deliveries) = result {
            counts.leased = deliveries.count
            counts.failed += begin(deliveries, at: now)
        }
        rates.add(counts, at: now)
        return counts
    }

    /// The latest failures, newest first.
    func failures(of consumer: Consumer, in snapshot: ConsumerSnapshot, at now: Timestamp) -> [Failure] {
        let timeouts: [Failure] = running.compactMap { id, attempt in
            guard attempt.until <= now, let open = snapshot.open(consumer.name, after: id - 1, limit: 1).first,
                open.id == id, open.state != .leased
            else { return nil }
            return attempt.timeout(of: id)
        }
        // Earlier failures belong to a consumer of the same name that another primary has removed.
        let own = (failures + timeouts).filter { $0.time >= consumer.created.timestamp }
        return Array(own.sorted { $0.time < $1.time }.suffix(Self.failuresMax).reversed())
    }

    /// Returns how many of the messages are delivered again because their lease has expired.
    private mutating func begin(_ deliveries: [LeasedMessage], at now: Timestamp) -> Int {
        var timeouts = 0
        for delivery in deliveries {
            let id = delivery.lease.id
            if let previous = running.removeValue(forKey: id), previous.until <= now {
                append(previous.timeout(of: id))
                timeouts += 1
            }
            guard running.count < Self.runningMax else { continue }
            running[id] = RunningAttempt(number: delivery.attempt, until: delivery.until)
        }
        // The leases of deleted and dead messages never get a result. Look for them at most once in each step.
        if running.count == Self.runningMax, rates.lastStep != Rates.step(at: now) {
            running = running.filter { $0.value.until > now }
        }
        return timeouts
    }

    private mutating func end(_ leases: [Lease]) {
        for lease in leases { running[lease.id] = nil }
    }

    /// Returns the number of failures.
    private mutating func fail(_ leases: [Lease], reason: String?, at now: Timestamp) -> Int {
        let reason = reason?.truncatedInTheMiddle(toBytes: ConsumerLimits.reasonBytesMax)
        for lease in leases.suffix(Self.failuresMax) {
            append(Failure(id: lease.id, attempt: running[lease.id]?.number, time: now, reason: reason))
        }
        end(leases)
        return leases.count
    }

    private mutating func overcome(_ id: UInt64) {
        for index in failures.indices where failures[index].id == id { failures[index].isOvercome = true }
    }

    private mutating func append(_ failure: Failure) {
        if failures.count == Self.failuresMax {
            // In a busy queue, passing errors would soon displace the attempts of the dead letters.
            let older: ArraySlice<Failure> = failures.prefix(Self.failuresMax / 2)
            failures.remove(at: older.firstIndex(where: \.isOvercome) ?? 0)
        }
        failures.append(failure)
    }
}
