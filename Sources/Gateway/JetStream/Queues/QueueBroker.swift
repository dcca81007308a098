import Logging
import TandemBroker
import TandemConsumers
import TandemSharedAPI
import TandemThreads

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
    let attemptLog: AttemptLog
    let throttle = PullThrottle()

    init(log: JetStreamLog) {
        self.log = log
        directory = QueueDirectory(log: log)
        puller = Puller(client: log.client)
        attemptLog = AttemptLog(log: log)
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

    /// The leases whose job was leased again, or became a dead letter after they ran out.
    ///
    /// NATS finds the job of a signal by its sequence number alone, so it would apply their signals to the new lease.
    func lostLeases(among leases: [Lease], in queue: Queue) async -> [Lease] {
        let partition = queue.mailbox.partition
        let deliveries = leases.compactMap { Delivery($0, in: partition) }
        return await attemptLog.superseded(among: deliveries, in: queue).map { $0.lease(in: partition) }
    }

    func requireHeld(_ leases: [Lease], in queue: Queue) async throws(Problem) {
        let lost = await lostLeases(among: leases, in: queue)
        guard lost.isEmpty else { throw Problem(ConsumerError.leaseLost(lost)) }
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

    /// NATS ignores acks for deliveries that it does not know, so the worker must learn that repeating them is useless.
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

    /// Ends deliveries without counting an attempt.
    func release(_ leases: [Lease], of queue: Queue, delay: Duration) async throws(Problem) {
        let deliveries = try deliveries(of: leases, in: queue)
        try await log.unlessFull("record a release, so it counts as an attempt") { () throws(Problem) in
            try await attemptLog.recordRelease(of: deliveries, in: queue)
        }
        try await send(.redeliver(after: delay), for: deliveries, of: queue)
    }

    /// Ends failed attempts: each job is retried later, or moved to `deadTo`.
    func reject(_ deliveries: [Delivery], of queue: Queue, delay: Duration?, reason: String?, areDead: Bool)
        async throws(Problem)
    {
        let settings = queue.settings
        let attempts = await attemptLog.attempts(of: deliveries, in: queue)
        func isDead(_ attempt: AttemptLog.Attempt) -> Bool { areDead || settings.isLast(attempt: attempt.number) }
        let dead = attempts.filter(isDead)
        if !dead.isEmpty {
            // Skip jobs that are known to be handled or moved, in case this nack is late or repeated.
            let settled = try await directory.current(queue.name)?.info.ackFloor.streamSeq ?? .max
            let open = dead.filter { $0.delivery.sequence > settled }
            let reason = reason.flatMap { $0.isEmpty ? nil : $0 }
            do throws(Problem) {
                try await moveToDeadLetters(open, of: queue) { ($0.number, reason) }
            } catch {
                // The next delivery then repeats the move, and not the job.
                recordLastAttempts(among: open, of: queue)
                throw error
            }
        }
        let retries: Signals = attempts.filter { !isDead($0) }.map {
            ($0.delivery, .redeliver(after: delay ?? settings.backoff(after: $0.number)))
        }
        try await send(retries, to: queue)
    }

    /// Nothing waits for the records, so that a failing gateway rather loses them than the response to the worker.
    func recordLastAttempts(among attempts: [AttemptLog.Attempt], of queue: Queue) {
        let last = attempts.filter { queue.settings.isLast(attempt: $0.number) }
        guard !last.isEmpty else { return }
        Task {
            await attempt("record the last attempt of jobs", on: queue) { () throws(Problem) in
                try await attemptLog.recordLast(last, in: queue)
            }
        }
    }

    /// Runs a step that no request waits for. If it fails, the leases expire and NATS delivers the messages again.
    func attempt(_ action: String, on queue: Queue, _ step: () async throws(Problem) -> Void) async {
        do { try await step() } catch {
            let details: Logger.Metadata = ["consumer": "\(queue.address)", "reason": "\(error.detail)"]
            log.logger.warning("failed to \(action); NATS will deliver them again", metadata: details)
        }
    }
}
