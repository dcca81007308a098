import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemHTTPTransport
import TandemSharedAPI
import TandemThreads

extension QueueBroker {
    struct LeaseRequest: Sendable {
        let count: Int
        let duration: Duration?
        var hangUp: CancellationToken?
    }

    private enum Outcome {
        case jobs([LeasedMessage])
        case empty
        /// Only messages that no worker gets were available. More may follow.
        case skipped
        case interrupted
    }

    /// The expiry of a pull that is not meant to wait. An empty queue takes this long to respond.
    private static let briefExpiry: Duration = .milliseconds(100)
    private static let nextExpiry: Duration = .milliseconds(10)
    /// A long poll is a series of pulls, so that it notices a new leader, changed settings and a shutdown.
    private static let waitingExpiry: Duration = .seconds(1)
    /// A batch that is likely to be larger needs a permit.
    private static let largeBatchBytes: UInt64 = 256 << 10

    /// Leases the available jobs, or waits for one.
    ///
    /// - Parameter find: returns the consumer with its latest settings.
    func lease(_ request: LeaseRequest, wait: Duration, from find: () async throws(Problem) -> Queue)
        async throws(Problem) -> (Queue, [LeasedMessage])
    {
        let begun = MonotonicInstant.now
        var lastReply = begun
        var isWaiting = false
        while true {
            let queue = try await find()
            // Wait for a single message. At `max_ack_pending`, NATS would hold a partial batch until the pull expires.
            let expiry =
                isWaiting ? min(max(begun + wait - .now, Self.nextExpiry), Self.waitingExpiry) : Self.briefExpiry
            let outcome = try await take(isWaiting ? 1 : request.count, from: queue, expiry: expiry, request)
            let isOver = request.hangUp?.isCancelled == true || log.isLeaving.load(ordering: .acquiring)
            switch outcome {
            case .jobs(let jobs): return (queue, jobs)
            case _ where isOver: return (queue, [])
            case .empty, .skipped:
                lastReply = .now
                if case .empty = outcome { isWaiting = true } else { isWaiting = false }
                guard lastReply < begun + (isWaiting ? wait : max(wait, Self.waitingExpiry)) else { return (queue, []) }
                // In these cases, no pull may have waited.
                if queue.settings.paused || !log.space.hasSpace(for: .firstAttempt) { await NATSClient.pause() }
            case .interrupted:
                directory.forget(queue.name)
                guard .now < lastReply + log.hold else { throw log.consumerUnavailability }
                await NATSClient.pause()
            }
        }
    }

    /// The `next` of an ack. The ack alone decides the response's status, so a failure only leaves it without jobs.
    func next(_ request: LeaseRequest, from queue: Queue) async -> [LeasedMessage] {
        guard case .jobs(let jobs)? = try? await take(request.count, from: queue, expiry: Self.nextExpiry, request)
        else {
            return []
        }
        return jobs
    }

    private func take(_ count: Int, from queue: Queue, expiry: Duration, _ request: LeaseRequest) async throws(Problem)
        -> Outcome
    {
        let stream = log.streams[queue.mailbox.partition.number]
        // A consumer reads from any replica, so the leader's being right is not enough.
        if let fault = stream.fault ?? stream.divergence ?? queue.fault { throw Problem(.engineUnavailable, fault) }
        guard !queue.settings.paused else { return .empty }
        let isThrottled = !log.space.hasSpace(for: .firstAttempt)
        guard !isThrottled || throttle.begin(queue) else { return .empty }
        var hasWithheld = false
        defer { if isThrottled { throttle.end(queue, hasWithheld: hasWithheld) } }
        let count = isThrottled ? 1 : count
        let release =
            expiry > Self.briefExpiry ? nil : try await permit(for: count, of: stream)
        let onLate: Puller.LateHandler = { [self] item in Task { await releaseLate(item, of: queue) } }
        var (items, end) = await puller.pull(count, from: queue, expiry: expiry, onLate: onLate)
        if items.isEmpty, end == .tooLarge {
            (items, end) = await puller.pull(1, from: queue, expiry: expiry, onLate: onLate)
        }
        release?(items.reduce(0) { $0 + $1.data.count })
        guard !items.isEmpty else { return end == .interrupted ? .interrupted : .empty }
        guard items.allSatisfy({ $0.subject == queue.mailbox.subject }) else {
            // The consumer was created again for another recipient, whom the caller may not read.
            for item in items { puller.giveBack(item) }
            return .interrupted
        }
        let duration = request.duration ?? queue.settings.lease
        var pulled = await Batch(items, of: queue, leasedFor: duration, attemptLog: attemptLog)
        if isThrottled { hasWithheld = await withholdJobsWithoutSpace(from: &pulled, of: queue) }
        let batch = pulled
        await endEarlierLeases(of: batch, in: queue)
        guard !batch.jobs.isEmpty else {
            await settleSkipped(batch, of: queue)
            return hasWithheld ? .empty : .skipped
        }
        if batch.jobs.count < items.count { Task { await settleSkipped(batch, of: queue) } }
        if duration != queue.ackWait {
            let deliveries = try deliveries(of: batch.jobs.map(\.lease), in: queue)
            // A lease request has no leases to report as lost, so it starts again.
            do { try await send(.redeliver(after: duration), for: deliveries, of: queue) } catch { return .interrupted }
        }
        recordLastAttempts(among: batch.granted, of: queue)
        return .jobs(batch.jobs)
    }

    /// Precedes the response, so that an earlier worker is refused once a new one has the job.
    private func endEarlierLeases(of batch: Batch, in queue: Queue) async {
        do { try await attemptLog.recordRedeliveries(among: batch.granted + batch.dead, in: queue) } catch {
            let details: Logger.Metadata = ["consumer": "\(queue.address)", "reason": "\(error.detail)"]
            log.logger.warning("failed to record redeliveries, so earlier leases still work", metadata: details)
        }
    }

    /// The delay outlasts other pulls that have timed out, which would otherwise get the job in turn.
    private func releaseLate(_ item: Puller.Item, of queue: Queue) async {
        guard let (delivery, _) = Delivery.parse(ackSubject: item.ackSubject) else { return puller.giveBack(item) }
        await attempt("release late jobs without counting an attempt", on: queue) { () throws(Problem) in
            try await attemptLog.recordRelease(of: [delivery], in: queue)
        }
        log.client.publish(Signal.redeliver(after: Self.waitingExpiry).body, to: item.ackSubject)
    }

    /// Returns whether there were any.
    private func withholdJobsWithoutSpace(from batch: inout Batch, of queue: Queue) async -> Bool {
        let leases = await log.jobsWithoutSpace(among: batch.jobs, in: queue.name)
        guard !leases.isEmpty else { return false }
        batch.jobs.removeAll { leases.contains($0.lease) }
        batch.granted.removeAll { leases.contains($0.delivery.lease(in: queue.mailbox.partition)) }
        await attempt("release jobs whose results may not fit", on: queue) { () throws(Problem) in
            try await release(Array(leases), of: queue, delay: PullThrottle.releaseDelay)
        }
        return true
    }

    /// Nil if the stream's messages are small on average.
    private func permit(for count: Int, of stream: StreamReader) async throws(Problem) -> LargeReplyLimit.Release? {
        guard let state = stream.knownInfo?.state,
            state.bytes / max(1, state.messages) * UInt64(count) >= Self.largeBatchBytes
        else { return nil }
        let release = await withCheckedContinuation { continuation in
            stream.acquirePermit { continuation.resume(returning: $0) }
        }
        guard let release else { throw .tooManyNATSRequests }
        return release
    }

    private func settleSkipped(_ batch: Batch, of queue: Queue) async {
        await attempt("skip expired or invalid messages", on: queue) { () throws(Problem) in
            try await send(.handled, for: batch.void, of: queue)
        }
        await attempt("move dead jobs to deadTo", on: queue) { () throws(Problem) in
            try await moveToDeadLetters(batch.dead, of: queue) { ($0.number - 1, "lease expired") }
        }
    }
}

/// Pulled messages, sorted by what becomes of them.
private struct Batch: Sendable {
    var jobs: [LeasedMessage] = []
    /// Messages that have expired, or that are not valid.
    var void: [Delivery] = []
    /// Jobs whose last attempt has ended without an ack.
    var dead: [AttemptLog.Attempt] = []
    /// The attempts of `jobs`.
    var granted: [AttemptLog.Attempt] = []

    init(_ items: [Puller.Item], of queue: Queue, leasedFor duration: Duration, attemptLog: AttemptLog) async {
        let logger = attemptLog.log.logger
        let partition = queue.mailbox.partition
        let now: Timestamp = .wallClock
        let until = Expiry.after(duration).moment(since: now)
        var valid: [(delivery: Delivery, message: Message)] = []
        valid.reserveCapacity(items.count)
        for item in items {
            guard let (delivery, time) = Delivery.parse(ackSubject: item.ackSubject) else {
                logger.error("NATS delivered a message in an unknown form", metadata: ["reply": "\(item.ackSubject)"])
                continue
            }
            let (milliseconds, fraction) = time.quotientAndRemainder(dividingBy: 1_000_000)
            let stored = StoredMessage(
                sequence: delivery.sequence,
                milliseconds: milliseconds,
                nanoseconds: fraction,
                data: item.data
            )
            guard let message = stored.message(in: partition), queue.settings.filter.matches(message) else {
                logger.logInvalidMessage(delivery.sequence, in: partition)
                void.append(delivery)
                continue
            }
            if message.hasExpired(at: now) { void.append(delivery) } else { valid.append((delivery, message)) }
        }
        let attempts = await attemptLog.attempts(of: valid.map(\.delivery), in: queue)
        let exhausted = await attemptLog.exhausted(among: attempts, in: queue)
        jobs.reserveCapacity(valid.count)
        for ((delivery, message), attempt) in zip(valid, attempts) {
            guard !exhausted.contains(delivery.sequence) else {
                dead.append(attempt)
                continue
            }
            granted.append(attempt)
            let lease = delivery.lease(in: partition)
            jobs.append(LeasedMessage(lease: lease, attempt: attempt.number, until: until, message: message))
        }
    }
}
