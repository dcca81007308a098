/// Leases as many messages as it has free slots, and runs a handler for each.
actor Worker {
    typealias Delivery = TandemConsumer.Delivery
    typealias Handler = @Sendable (Delivery) async throws -> [OutgoingMessage]

    private let consumer: TandemConsumer
    private let options: TandemConsumer.WorkOptions
    private let handler: Handler
    /// By lease. The tasks are unstructured so that they can finish after the caller is cancelled.
    private var jobs: [String: (handler: Task<[OutgoingMessage], any Error>, supervisor: Task<Void, Never>)] = [:]
    private let freedSlots = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    private var isGracePeriodOver = false

    private static let leasesMax = 1000
    /// A shorter lease could not be renewed in time.
    private static let leaseMin = Duration.seconds(1)

    init(consumer: TandemConsumer, options: TandemConsumer.WorkOptions, handler: @escaping Handler) {
        self.consumer = consumer
        self.options = options
        self.handler = handler
    }

    func run() async throws(TandemError) {
        var failure: TandemError?
        while !Task.isCancelled, failure == nil {
            do throws(TandemError) {
                try await leaseUntilDone()
                break
            } catch  where error.code == .unavailable {
                options.onError(error, nil)
                try? await Task.sleep(for: CallPlan.lastPause)
            } catch {
                if error.code != .cancelled { failure = error }
            }
        }
        let grace = Task {
            guard (try? await Task.sleep(for: options.gracePeriod)) != nil else { return }
            isGracePeriodOver = true
            for job in jobs.values { job.handler.cancel() }
        }
        for job in jobs.values { await job.supervisor.value }
        grace.cancel()
        if let failure { throw failure }
    }

    private func leaseUntilDone() async throws(TandemError) {
        // An explicit duration makes the renewals independent of the local clock.
        let duration = max(try await consumer.status().settings.lease ?? .zero, Self.leaseMin)
        var wait = Duration.zero
        while !Task.isCancelled {
            let free = min(options.concurrency - jobs.count, Self.leasesMax)
            guard free > 0 else {
                for await _ in freedSlots.stream { break }
                continue
            }
            let deliveries = try await consumer.lease(max: free, for: duration, wait: wait)
            for delivery in deliveries {
                let task = Task { @concurrent [handler] in try await handler(delivery) }
                jobs[delivery.lease] = (task, Task { await supervise(task, of: delivery, leasedFor: duration) })
            }
            wait = .seconds(!options.untilEmpty ? 10 : deliveries.isEmpty ? 1 : 0)
            if options.untilEmpty, deliveries.isEmpty {
                let status = try await consumer.status()
                if status.unread == 0, status.leased + status.waiting == 0 { return }
            }
        }
    }

    private func supervise(
        _ task: Task<[OutgoingMessage], any Error>,
        of delivery: Delivery,
        leasedFor duration: Duration
    ) async {
        let renewal = Task { if await renewUntilLost(delivery, for: duration) { task.cancel() } }
        let result = await task.result
        renewal.cancel()
        do {
            try await ack(delivery, sending: result.get())
        } catch {
            options.onError(error, delivery)
            let interrupted = isGracePeriodOver ? TandemConsumer.Failure("the worker stopped", delay: .zero) : nil
            await nack(delivery, interrupted ?? error as? TandemConsumer.Failure ?? .init("\(error)"))
        }
        jobs[delivery.lease] = nil
        freedSlots.continuation.yield()
    }

    /// Retries through an outage, so that a finished job does not run again. The cluster stores a lease's results once.
    ///
    /// - Throws: if the cluster rejects the results, which counts as the handler's failure.
    private func ack(_ delivery: Delivery, sending results: [OutgoingMessage]) async throws {
        while true {
            do throws(TandemError) {
                try await consumer.ack([delivery], sending: results)
                return
            } catch {
                guard error.code != .rejected || error.problem?.name == "lease-lost" else { throw error }
                options.onError(error, delivery)
                guard [.unavailable, .outcomeUnknown].contains(error.code), !isGracePeriodOver else { return }
                try await Task.sleep(for: CallPlan.lastPause)
            }
        }
    }

    private func nack(_ delivery: Delivery, _ failure: TandemConsumer.Failure) async {
        do throws(TandemError) {
            try await consumer.nack([delivery], reason: failure.description, delay: failure.delay, dead: failure.dead)
        } catch {
            options.onError(error, delivery)
        }
    }

    /// Returns true if the cluster rejects a renewal, and false once the task is cancelled.
    private func renewUntilLost(_ delivery: Delivery, for duration: Duration) async -> Bool {
        while (try? await Task.sleep(for: duration / 3)) != nil {
            do throws(TandemError) {
                try await consumer.extend([delivery], for: duration)
            } catch {
                guard !Task.isCancelled else { break }
                options.onError(error, delivery)
                if error.code == .rejected { return true }
            }
        }
        return false
    }
}
