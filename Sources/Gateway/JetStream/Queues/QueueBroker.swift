import Coding
import Consumers
import HTTPAPI
import Logging
import Messaging
import Threads

/// Grants and ends leases through NATS consumers.
///
/// No job is lost, because NATS redelivers a message until it is acknowledged, and the gateway acknowledges only a job
/// that is handled, has expired, or has a stored copy in `deadTo`.
final class QueueBroker: Sendable {
    /// What to tell NATS about a delivery.
    enum Signal: Sendable {
        case handled
        /// Sets the time of the next delivery. It is also the only way to give one lease its own duration.
        case redeliver(after: Duration)

        var body: [UInt8] {
            guard case .redeliver(let delay) = self else { return [] }
            return Array((delay > .zero ? #"-NAK {"delay":\#(delay.wholeNanoseconds)}"# : "-NAK").utf8)
        }
    }

    typealias Signals = [(delivery: Delivery, signal: Signal)]

    /// How long to wait for the confirmation of a signal before looking for the cause.
    private static let signalTimeout: Duration = .seconds(1)

    let log: JetStreamLog
    let directory: QueueDirectory
    let puller: Puller

    init(log: JetStreamLog) {
        self.log = log
        directory = QueueDirectory(log: log)
        puller = Puller(client: log.client)
    }

    /// The deliveries of these leases, without repetitions. NATS confirms only one of two acks for the same message.
    func deliveries(of leases: [Lease], in queue: Queue) throws(Problem) -> [Delivery] {
        let partition = queue.mailbox.partition
        let deliveries = leases.compactMap { Delivery($0, in: partition) }
        guard deliveries.count == leases.count else {
            throw Problem(ConsumerError.leaseLost(leases.filter { Delivery($0, in: partition) == nil }))
        }
        var seen: Set<UInt64> = []
        return deliveries.filter { seen.insert($0.sequence).inserted }
    }

    func send(_ signal: Signal, for deliveries: [Delivery], of queue: Queue) async throws(Problem) {
        try await send(deliveries.map { ($0, signal) }, to: queue)
    }

    /// Repeats the signals until NATS has confirmed them all.
    func send(_ signals: Signals, to queue: Queue) async throws(Problem) {
        let deadline: MonotonicInstant = .now + log.hold
        var pending = signals
        var mayHaveEffect = false
        while true {
            let requests = pending.map { (subject: $0.delivery.ackSubject(of: queue), body: $0.signal.body) }
            let failures = await log.client.failures(of: requests, until: .now + Self.signalTimeout)
            guard !failures.isEmpty else { return }
            mayHaveEffect = mayHaveEffect || failures.count < pending.count || failures.values.contains(.noReply)
            pending = failures.keys.sorted().map { pending[$0] }
            try await requireKnown(pending.map(\.delivery), to: queue)
            guard .now < deadline else {
                let unconfirmed = Problem(.timedOut, "NATS did not confirm the request for all leases. Repeat it.")
                throw mayHaveEffect ? unconfirmed : log.consumerUnavailability
            }
            await NATSClient.pause()
        }
    }

    /// NATS delivers a message before it replicates that fact. A new leader ignores acks for deliveries that it does
    /// not know, so the worker must learn that repeating them is useless.
    private func requireKnown(_ deliveries: [Delivery], to queue: Queue) async throws(Problem) {
        let current: Queue?
        // Without an answer, the caller keeps trying, and reports its own failure.
        do { current = try await directory.current(queue.name) } catch { return }
        guard let current else {
            directory.forget(queue.name)
            throw Problem(ConsumerError.noSuchConsumer)
        }
        let hasMoved = current.mailbox != queue.mailbox
        let lost = deliveries.filter { hasMoved || $0.sequence > current.info.delivered.streamSeq }
        guard lost.isEmpty else {
            throw Problem(ConsumerError.leaseLost(lost.map { $0.lease(in: queue.mailbox.partition) }))
        }
    }

    /// Ends failed attempts: each job is retried later, or moved to `deadTo`.
    func reject(_ deliveries: [Delivery], of queue: Queue, delay: Duration?, reason: String?, areDead: Bool)
        async throws(Problem)
    {
        let settings = queue.settings
        if areDead { try settings.requireDeadTo() }
        func isDead(_ delivery: Delivery) -> Bool { areDead || settings.isLast(attempt: delivery.attempt) }
        let dead = deliveries.filter(isDead)
        if !dead.isEmpty {
            // Skip jobs that are known to be handled or moved, in case this nack is late or repeated.
            let settled = try await directory.current(queue.name)?.info.ackFloor.streamSeq ?? .max
            let open = dead.filter { $0.sequence > settled }
            let reason = reason.flatMap { $0.isEmpty ? nil : $0 }
            try await moveToDeadLetters(open, of: queue) { ($0.attempt, reason) }
        }
        let retried = deliveries.filter { !isDead($0) }
        try await send(retried.map { ($0, .redeliver(after: delay ?? settings.backoff(after: $0.attempt))) }, to: queue)
    }

    /// Copies jobs to `deadTo`, and acknowledges them only then.
    ///
    /// After a failure between the two steps, NATS delivers the job again. It has no attempts left, so the gateway that
    /// gets it repeats the move, and the copy's key keeps NATS from storing a second one.
    func moveToDeadLetters(
        _ deliveries: [Delivery],
        of queue: Queue,
        cause: @escaping @Sendable (Delivery) -> (attempts: Int, reason: String?)
    ) async throws(Problem) {
        // Small steps bound the memory for large messages.
        for start in stride(from: 0, to: deliveries.count, by: 16) {
            let step = Array(deliveries[start...].prefix(16))
            do throws(Problem) {
                _ = try await step.concurrentMap { [self] delivery throws(Problem) in
                    try await copy(delivery, of: queue, cause: cause(delivery))
                }
            } catch {
                // A 503 would claim that no copy was stored.
                let mayHaveEffect = deliveries.count > 1 && error.type == .engineUnavailable
                throw mayHaveEffect ? Problem(.timedOut, error.detail) : error
            }
            try await send(.handled, for: step, of: queue)
        }
    }

    private func copy(_ delivery: Delivery, of queue: Queue, cause: (attempts: Int, reason: String?))
        async throws(Problem)
    {
        guard let deadTo = queue.settings.deadTo else { preconditionFailure("only a queue with deadTo has dead jobs") }
        let partition = queue.mailbox.partition
        let read = await withCheckedContinuation { continuation in
            log.streams[partition.number].message(delivery.sequence) { continuation.resume(returning: $0) }
        }
        let unreadable = Problem(.engineUnavailable, log.streams[partition.number].unavailability)
        guard case .success(let stored) = read else { throw unreadable }
        guard let stored else {
            // A new leader reports an unapplied message as missing. Only a deleted one may go without a copy.
            let state = log.streams[partition.number].knownInfo?.state
            if delivery.sequence <= (state?.deletedThrough ?? 0) { return } else { throw unreadable }
        }
        // A client can make up a lease, so check that the message is one of this consumer's.
        guard let message = stored.message(in: partition), queue.settings.filter.matches(message) else {
            throw Problem(ConsumerError.leaseLost([delivery.lease(in: partition)]))
        }
        var draft = Draft(copying: message)
        draft.recipient = deadTo.text
        draft.dead = DeadLetter(
            consumer: queue.name.text,
            id: message.id,
            recipient: message.recipient,
            attempts: cause.attempts,
            reason: cause.reason?.truncatedInTheMiddle(toBytes: ConsumerLimits.reasonBytesMax)
        )
        // A sender's key has only one dot, so it can't equal this one.
        let key = "dead.\(queue.address).\(queue.info.created).\(delivery.sequence)"
        let copy = JetStreamLog.Publication(draft, key: key, partitions: log.streams.count, begun: .now)
        let result = await withCheckedContinuation { continuation in
            log.publish(copy) { continuation.resume(returning: $0) }
        }
        _ = try result.get()
    }

    /// Runs a step that no request waits for. If it fails, the leases expire and NATS delivers the messages again.
    func attempt(_ action: String, on queue: Queue, _ step: () async throws(Problem) -> Void) async {
        do { try await step() } catch {
            let details: Logger.Metadata = ["consumer": "\(queue.address)", "reason": "\(error.detail)"]
            log.logger.warning("failed to \(action); NATS will deliver them again", metadata: details)
        }
    }
}
