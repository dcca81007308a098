/// Leases as many messages as it has free slots, and runs a handler for each.
///
/// An ack also leases the next message for its job's slot, so a busy worker makes no lease requests. Jobs that finish
/// during an ack share the next one.
///
/// An attempt counts only if the handler failed, so the worker releases every lease that it ends for another reason.
/// The exception is a queue with one attempt, whose jobs must not start twice.
actor Worker {
    typealias Delivery = TandemConsumer.Delivery
    typealias Failure = TandemConsumer.Failure
    typealias Release = TandemConsumer.Release
    typealias Handler = @Sendable (Delivery) async throws -> [OutgoingMessage]

    private typealias Job = WorkerJob
    private typealias Outcome = WorkerJob.Outcome
    private typealias Request = Task<Result<Int, TandemError>, Never>

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    private nonisolated let executor = WorkerExecutor()
    private let consumer: TandemConsumer
    private let options: TandemConsumer.WorkOptions
    private let handler: Handler
    /// The latest job for each message id. A job starts only after the previous job for that id has ended.
    private var jobs: [UInt64: Job] = [:]
    /// The latest lease request. It ends once its deliveries are in `jobs`, and returns their number.
    private var leaseRequest: Request?
    /// The acks in flight. Each ends like a lease request.
    private var acks: Set<Request> = []
    /// The latest combined ack, and its deliveries until it is sent.
    private var combinedAck: Task<Result<Void, TandemError>, Never>?
    private var unsentAcks: [Delivery] = []
    private var settings = WorkerSettings()
    /// Set after a read of the settings. A longer poll makes up for it, so that an idle worker makes no more requests.
    private var pollsLonger = false
    private let freedSlots = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    private nonisolated let end = AsyncStream<Void>.makeStream()
    /// Renew the leases, and follow the settings. Empty until the worker has reached the cluster.
    private var upkeep: [Task<Void, Never>] = []
    /// The cancelled handlers that still run, but have lost their slots.
    private var abandonedCount = 0
    private var quarantine = Quarantine()
    private var isStopping = false
    private var isGracePeriodOver = false

    private static let leasesMax = 1000
    /// The long-poll time. It is short because a stopping worker must wait for the response. Otherwise, the leases in
    /// that response would count as attempts.
    private static let leaseWait = Duration.seconds(1)
    /// How long a stopping worker waits for the response to its last lease request.
    private static let lastResponseTimeout = Duration.seconds(3)

    init(consumer: TandemConsumer, options: TandemConsumer.WorkOptions, handler: @escaping Handler) {
        self.consumer = consumer
        self.options = options
        self.handler = handler
    }

    /// Starts the grace period, as a cancellation of `run` does.
    nonisolated func stop() { end.continuation.finish() }

    func run() async throws(TandemError) {
        let leasing = Task {
            defer { stop() }
            return await leaseThroughOutages()
        }
        // This loop also ends if the caller is cancelled.
        await withTaskExecutorPreference(executor.tasks) { for await _ in end.stream {} }
        isStopping = true
        leasing.cancel()
        let responseTimer = Task {
            guard (try? await Task.sleep(for: Self.lastResponseTimeout)) != nil else { return }
            leaseRequest?.cancel()
        }
        let graceTimer = executor.start(after: options.gracePeriod) { await self.endGracePeriod() }
        let failure = await leasing.value
        // An ack in flight may still add jobs, which release their messages.
        while let supervisor = jobs.values.first?.supervisor { await supervisor.value }
        responseTimer.cancel()
        graceTimer.cancel()
        for task in upkeep { task.cancel() }
        if let failure { throw failure }
    }

    private func endGracePeriod() {
        isGracePeriodOver = true
        for job in jobs.values { job.cancel(as: .interrupted) }
    }

    // MARK: Leasing

    /// Returns the permanent error that ended the leasing, if there was one.
    private func leaseThroughOutages() async -> TandemError? {
        while !Task.isCancelled {
            do throws(TandemError) {
                try await leaseUntilDone()
                break
            } catch {
                // At the start, a foreign response more likely means that the URL is wrong.
                let isOutage = error.code == .unavailable || (error.mayBeFromProxy && !upkeep.isEmpty)
                guard isOutage else { return error.code == .cancelled ? nil : error }
                options.onError(error, nil)
                try? await Task.sleep(for: error.pauseBeforeLease)
                // Extensions and acks don't wait for this, because their leases could expire meanwhile.
                await consumer.client.configuration.tokenProvider?.waitForBackoff()
            }
        }
        return nil
    }

    private func readSettings() async throws(TandemError) {
        let latest = try await consumer.status().settings
        settings.adopt(latest)
        if options.jobsShareProcess, options.concurrency > 1 { quarantine.attempts = latest.attempts ?? 0 }
    }

    private func followSettings() async {
        while await executor.sleep(for: WorkerSettings.refreshInterval) {
            // The requests for leases report an outage.
            try? await readSettings()
            pollsLonger = true
        }
    }

    private func leaseUntilDone() async throws(TandemError) {
        try await readSettings()
        if upkeep.isEmpty {
            upkeep = [executor.start { await self.renewLeases() }, executor.start { await self.followSettings() }]
        }
        var wait = Duration.zero
        while !Task.isCancelled {
            let isAlone = quarantine.isActive
            if quarantine.waits(for: jobs.values, lease: settings.lease) || (isAlone && !acks.isEmpty) {
                _ = await executor.sleep(for: CallPlan.firstPause)
                continue
            }
            let free = min(options.concurrency - jobs.count, settings.leasesSingly || isAlone ? 1 : Self.leasesMax)
            guard free > 0 else {
                for await _ in freedSlots.stream { break }
                continue
            }
            let request = executor.start { [wait] in await self.lease(max: free, wait: wait, isAlone: isAlone) }
            leaseRequest = request
            let count = try await request.value.get()
            wait = options.untilEmpty && count > 0 ? .zero : Self.leaseWait * (pollsLonger ? 2 : 1)
            pollsLonger = false
            if options.untilEmpty, count == 0 {
                let status = try await consumer.status()
                if status.unread == 0, status.unreadIsLowerBound != true, status.leased + status.waiting == 0 { return }
            }
        }
    }

    private func lease(max: Int, wait: Duration, isAlone: Bool) async -> Result<Int, TandemError> {
        do throws(TandemError) {
            let duration = settings.lease
            let deliveries = try await consumer.lease(max: max, for: duration, wait: wait)
            await admit(deliveries, leasedFor: duration, isAlone: isAlone)
            return .success(deliveries.count)
        } catch {
            return .failure(error)
        }
    }

    private func admit(_ deliveries: [Delivery], leasedFor duration: Duration, isAlone: Bool) async {
        let lastRetries = deliveries.filter { quarantine.isLastRetry($0) && jobs[$0.message.id]?.needsLease != true }
        let leases = lastRetries.isEmpty ? [] : await Quarantine.suspects(among: lastRetries, of: consumer)
        let suspects = lastRetries.filter { leases.contains($0.lease) }
        let release = quarantine.judge(suspects, isAlone: isAlone, beside: jobs.values, lease: duration)
        for delivery in suspects {
            accept(delivery, release: release)
            jobs[delivery.message.id]?.isSuspect = release == nil
        }
        // Any other job could crash the process before the suspects are released.
        let releases = release == nil ? [] : suspects.compactMap { jobs[$0.message.id]?.supervisor }
        for supervisor in releases { await supervisor.value }
        for delivery in deliveries where !leases.contains(delivery.lease) { accept(delivery) }
        settings.noteLease(for: duration)
    }

    private func accept(_ delivery: Delivery, release: Release? = nil) {
        let id = delivery.message.id
        if delivery.restart == true, let job = jobs[id], job.state == .running {
            let error = TandemError(.rejected, "stopping the job, because it timed out, or an operator restarted it")
            options.onError(error, job.delivery)
            job.cancel(as: .leaseLost)
        }
        // Adopt the new lease. After an outage, the cluster may deliver a message that this worker is still handling.
        if let job = jobs[id], job.needsLease {
            job.delivery = delivery
            return
        }
        let previous = jobs[id]?.supervisor
        let job = Job(delivery, executor: executor) { [self, handler] in
            await previous?.value
            if let release { throw release }
            try await noteStart(of: id)
            return try await handler(delivery)
        }
        jobs[id] = job
        job.supervisor = Task {
            await withTaskExecutorPreference(executor.tasks) { await report(outcome(of: job), of: job) }
            if jobs[id] === job { jobs[id] = nil }
            freedSlots.continuation.yield()
        }
    }

    // MARK: Running jobs

    private func noteStart(of id: UInt64) throws {
        guard !isStopping else { throw Release("the worker stopped before the job started") }
        // The lease may have ended while the previous handler was stopping.
        try Task.checkCancellation()
        jobs[id]?.hasStarted = true
    }

    /// Extends all leases together, through outages.
    private func renewLeases() async {
        while await executor.sleep(for: settings.pauseBeforeRenewal) {
            guard let duration = settings.beginRenewalIfDue() else { continue }
            var remaining = jobs.values.filter { $0.needsLease || $0.state == .interrupted }.map(\.delivery)
            while !remaining.isEmpty, !Task.isCancelled {
                var batch = Array(remaining.prefix(Self.leasesMax))
                do throws(TandemError) {
                    try await consumer.extend(batch, for: duration)
                } catch {
                    // An extension is atomic, so the leases that are not lost need another request.
                    let lost = Set(error.problem?.leases ?? [])
                    if batch.contains(where: { lost.contains($0.lease) }) {
                        batch.removeAll { !lost.contains($0.lease) }
                    }
                    if !error.isLeaseLost { settings.renewalFailed() }
                    for delivery in batch { Task { await handleFailedExtension(of: delivery, error) } }
                }
                let settled = Set(batch.map(\.lease))
                remaining.removeAll { settled.contains($0.lease) }
            }
        }
    }

    private func handleFailedExtension(of delivery: Delivery, _ error: TandemError) async {
        guard let job = jobs[delivery.message.id] else { return }
        if error.isLeaseLost, await hasNewLease(job, after: delivery) { return }
        // Once the handler has ended, `report` handles errors instead.
        guard job.state == .running else { return }
        guard error.isLeaseLost || (error.code == .rejected && !error.isTemporary) else {
            return options.onError(error.explained("can't extend the lease yet; the job continues"), delivery)
        }
        options.onError(error.explained("stopping the job, because its lease can't be extended"), delivery)
        job.cancel(as: .leaseLost)
    }

    /// Waits for the handler, unless it ignores its cancellation. Too many such handlers keep their slots.
    private func results(of job: Job) async throws -> [OutgoingMessage] {
        for await _ in job.overruns where abandonedCount < options.concurrency || isStopping {
            abandonedCount += 1
            Task { [handler = job.handler] in
                _ = await handler.result
                abandonedCount -= 1
            }
            options.onError(TandemError(.cancelled, "abandoning a handler that ignores its cancellation"), job.delivery)
            throw CancellationError()
        }
        return try await job.handler.value
    }

    /// Whether this worker itself leased the message again. The new lease may arrive after the old one is rejected.
    private func hasNewLease(_ job: Job, after lost: Delivery) async -> Bool {
        for request in [leaseRequest] + acks.map(Optional.some) where job.needsLease && job.delivery.lease == lost.lease
        {
            _ = await request?.value
        }
        return job.delivery.lease != lost.lease
    }

    /// Waits for the handler. Returns nil if there is no lease left to end.
    private func outcome(of job: Job) async -> Outcome? {
        do {
            let results = try await results(of: job)
            job.state = .succeeded
            return .ack(results)
        } catch {
            guard job.state != .leaseLost else { return nil }
            let cause = job.cause(ofEndWith: error, hasOneAttempt: settings.hasOneAttempt)
            job.state = .ended
            options.onError(cause, job.delivery)
            if let release = cause as? Release { return .release(release) }
            return .nack(cause as? Failure ?? Failure("\(cause)", detail: String(reflecting: cause)))
        }
    }

    // MARK: Reporting

    /// Retries through an outage until the grace period ends, so that a finished job does not run again.
    private func report(_ first: Outcome?, of job: Job) async {
        var next = first
        // A failed job must not hold its slot until a full disk has space, because other jobs may free that space.
        let patienceEnd = ContinuousClock.now + settings.lease + Self.lastResponseTimeout
        while let outcome = next {
            let delivery = job.delivery
            do throws(TandemError) {
                try await send(outcome, for: delivery)
                job.state = .ended
                // If a seek delivered the message again before the ack's response arrived, release the new lease.
                next = job.delivery.lease == delivery.lease ? nil : .release(Release("the job had ended"))
            } catch {
                if error.isLeaseLost, await hasNewLease(job, after: delivery) { continue }
                let blocksFullQueue = error.problem?.status == 507 && !outcome.isAck && .now > patienceEnd
                if error.isTemporary, !isGracePeriodOver, !blocksFullQueue {
                    options.onError(error.explained("can't report the job's result yet; retrying"), delivery)
                    _ = await executor.sleep(for: CallPlan.lastPause)
                    continue
                }
                job.state = .ended
                let (explanation, replacement) = outcome.fallback(after: error, hasJobResult: options.sendsJobResults)
                options.onError(error.explained(explanation), delivery)
                next = replacement
            }
        }
    }

    private func send(_ outcome: Outcome, for delivery: Delivery) async throws(TandemError) {
        switch outcome {
        // A combined ack leases as many messages as it acknowledges.
        case .ack(let results) where results.isEmpty && !settings.leasesSingly:
            try await acknowledgeWithOthers(delivery)
        case .ack(let results):
            guard case .failure(let error) = await acknowledge([delivery], sending: results) else { return }
            guard options.sendsJobResults, error.problem?.name == "not-on-this-engine" else { throw error }
            // A gateway can't send with an ack.
            for result in results { _ = try await consumer.client.send(result) }
            try await acknowledge([delivery]).get()
        case .nack(let failure):
            try await consumer.nack(
                [delivery],
                reason: failure.description,
                detail: failure.detail,
                delay: failure.delay,
                dead: failure.dead
            )
        case .release(let release):
            try await consumer.release([delivery], delay: release.delay)
        }
    }

    /// Adds the delivery to the next combined ack. One is in flight at a time, so no timer is needed.
    private func acknowledgeWithOthers(_ delivery: Delivery) async throws(TandemError) {
        guard unsentAcks.count < Self.leasesMax else { return try await acknowledge([delivery]).get() }
        if unsentAcks.isEmpty {
            combinedAck = Task { [previous = combinedAck] in
                _ = await previous?.value
                let deliveries = unsentAcks
                unsentAcks = []
                return await acknowledge(deliveries)
            }
        }
        unsentAcks.append(delivery)
        guard case .failure(let error)? = await combinedAck?.value else { return }
        // An ack is atomic, so the lost lease of another job makes it fail too.
        guard error.isLeaseLost, error.problem?.leases?.contains(delivery.lease) == false else { throw error }
        try await acknowledgeWithOthers(delivery)
    }

    private func acknowledge(_ deliveries: [Delivery], sending results: [OutgoingMessage] = []) async
        -> Result<Void, TandemError>
    {
        let request = executor.start { await self.acknowledgeAndLease(deliveries, sending: results) }
        acks.insert(request)
        defer { acks.remove(request) }
        return await request.value.map { _ in }
    }

    /// Acknowledges deliveries, and leases as many to replace them.
    private func acknowledgeAndLease(_ deliveries: [Delivery], sending results: [OutgoingMessage]) async
        -> Result<Int, TandemError>
    {
        // Use the lease as the idempotency key, so that a retried ack succeeds instead of reporting a lost lease.
        let key = deliveries[0].lease
        do throws(TandemError) {
            guard !isStopping, !quarantine.isActive else {
                try await consumer.ack(deliveries, sending: results, key: key)
                return .success(0)
            }
            let (count, duration) = (deliveries.count, settings.lease)
            let next = try await consumer.ackAndLease(deliveries, sending: results, key: key, max: count, for: duration)
            await admit(next, leasedFor: duration, isAlone: false)
            return .success(next.count)
        } catch {
            return .failure(error)
        }
    }
}
