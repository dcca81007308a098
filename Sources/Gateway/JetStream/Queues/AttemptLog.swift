import TandemConsumers
import TandemSharedAPI
import TandemThreads

/// Tells attempts from deliveries. NATS counts every delivery, also one that is released or that reaches no worker.
///
/// A stream of its own has up to three records for a job. Most jobs have none.
/// - Its latest release.
/// - The delivery with which a worker got its last attempt. Only this lets an expired lease make the job dead.
/// - Its latest delivery after the first, which has ended all earlier leases.
struct AttemptLog: Sendable {
    struct Record: Codable, Sendable {
        /// The `count` of the delivery.
        let count: Int
        let attempt: Int
    }

    /// What is known about one delivery.
    struct Attempt: Sendable {
        let delivery: Delivery
        /// The `count` of the latest delivery that was released; nil if NATS did not respond.
        let released: Int?
        let number: Int

        init(_ delivery: Delivery, after release: Record?) {
            self.delivery = delivery
            released = release?.count
            number = release.map { $0.attempt + max(0, delivery.count - $0.count - 1) } ?? delivery.count
        }
    }

    private enum Kind: String { case released, last, redelivered }

    static let stream: String = "TANDEM_ATTEMPTS"
    static let subjectPrefix: String = "tandem.attempts."
    static let missingStreamWarning: String =
        "The stream \(stream) is missing, so every delivery counts as an attempt, even if no worker ran the job, "
        + "and lost leases get no 409. Raise the NATS account's stream limit by one, and restart the gateways."
    private static let missing = Record(count: 0, attempt: 1)
    private static let readTimeout: Duration = .seconds(1)

    let log: JetStreamLog

    /// The result has the order of `deliveries`.
    func attempts(of deliveries: [Delivery], in queue: Queue) async -> [Attempt] {
        let repeated = deliveries.filter { $0.count > 1 }
        let releases = await read(.released, of: repeated, in: queue)
        return deliveries.map { Attempt($0, after: $0.count > 1 ? releases[$0.sequence] : Self.missing) }
    }

    /// The sequence numbers of the jobs that have no attempt left. If in doubt, a job gets another one.
    func exhausted(among attempts: [Attempt], in queue: Queue) async -> Set<UInt64> {
        let beyond = attempts.filter { queue.settings.isLast(attempt: $0.number - 1) }
        guard log.hasAttemptStream else { return Set(beyond.map(\.delivery.sequence)) }
        let grants = await read(.last, of: beyond.map(\.delivery), in: queue)
        let exhausted = beyond.filter { (grants[$0.delivery.sequence]?.count ?? 0) > $0.released ?? .max }
        return await withTaskGroup(of: UInt64?.self) { group in
            for attempt in exhausted {
                group.addTask { await isReleaseKnown(of: attempt, in: queue) ? attempt.delivery.sequence : nil }
            }
            return await group.reduce(into: []) { if let sequence = $1 { $0.insert(sequence) } }
        }
    }

    /// The deliveries whose job was delivered again. If in doubt, a delivery is the latest.
    func superseded(among deliveries: [Delivery], in queue: Queue) async -> [Delivery] {
        let latest = await read(.redelivered, of: deliveries, in: queue)
        return deliveries.filter { $0.count < latest[$0.sequence]?.count ?? 0 }
    }

    /// The new leases are running meanwhile, so this does not retry, nor wait again for a stream that did not respond.
    func recordRedeliveries(among attempts: [Attempt], in queue: Queue) async throws(Problem) {
        let repeated = attempts.filter { $0.delivery.count > 1 && $0.released != nil }
        try await write(.redelivered, of: repeated, in: queue, retryingFor: .zero)
    }

    func recordLast(_ attempts: [Attempt], in queue: Queue) async throws(Problem) {
        try await write(.last, of: attempts, in: queue, retryingFor: log.hold)
    }

    func recordRelease(of deliveries: [Delivery], in queue: Queue) async throws(Problem) {
        // A late or repeated release must not replace a newer one.
        let new = await attempts(of: deliveries, in: queue).filter { $0.delivery.count > $0.released ?? 0 }
        try await write(.released, of: new, in: queue, retryingFor: log.hold)
    }

    /// The consumer's creation time keeps a successor with the same name from using its records.
    private func subject(_ kind: Kind, of delivery: Delivery, in queue: Queue) -> String {
        "\(Self.subjectPrefix)\(queue.address).\(queue.info.created.filter(\.isNumber)).\(delivery.sequence).\(kind)"
    }

    /// By sequence number. It lacks the jobs for which the stream's leader did not respond.
    private func read(_ kind: Kind, of deliveries: [Delivery], in queue: Queue) async -> [UInt64: Record] {
        guard !deliveries.isEmpty else { return [:] }
        return await withTaskGroup(of: (UInt64, Record?).self) { group in
            for delivery in deliveries {
                group.addTask { (delivery.sequence, await read(subject(kind, of: delivery, in: queue))) }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    private func read(_ subject: String) async -> Record? {
        guard log.hasAttemptStream else { return Self.missing }
        let body: [UInt8] = .object { $0.add("last_by_subj", subject) }
        let operation = "$JS.API.STREAM.MSG.GET.\(Self.stream)"
        let result = await log.client.data(from: operation, body, until: .now + Self.readTimeout)
        guard case .success(let data) = result, let found = APIReply(apiJSON: data)?.stored else { return nil }
        return found.flatMap { Record(apiJSON: $0.data) } ?? Self.missing
    }

    /// NATS reports a record that it fails to load as missing, so only its count shows that there was no release.
    private func isReleaseKnown(of attempt: Attempt, in queue: Queue) async -> Bool {
        guard attempt.released == Self.missing.count else { return true }
        let body: [UInt8] = .object { $0.add("subjects_filter", subject(.released, of: attempt.delivery, in: queue)) }
        let operation = "$JS.API.STREAM.INFO.\(Self.stream)"
        let result = await log.client.data(from: operation, body, until: .now + Self.readTimeout)
        guard case .success(let data) = result, let info = APIReply(apiJSON: data)?.info else { return false }
        return info.state.subjects?.isEmpty ?? true
    }

    private func write(_ kind: Kind, of attempts: [Attempt], in queue: Queue, retryingFor time: Duration)
        async throws(Problem)
    {
        guard log.hasAttemptStream, !attempts.isEmpty else { return }
        let deadline: MonotonicInstant = .now + time
        _ = try await attempts.concurrentMap { attempt throws(Problem) in
            let record: [UInt8] = .object { json in
                json.add("count", attempt.delivery.count)
                json.add("attempt", attempt.number)
            }
            try await log.store(record, under: subject(kind, of: attempt.delivery, in: queue), until: deadline)
        }
    }
}
