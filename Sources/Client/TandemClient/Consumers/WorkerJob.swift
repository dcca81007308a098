/// One run of a handler, from the lease until its outcome is reported. Only its `Worker` uses it.
final class WorkerJob {
    enum State {
        case running
        /// The handler returned, and the ack is not confirmed yet.
        case succeeded
        /// The handler is cancelled because the grace period ended.
        case interrupted
        /// The handler is cancelled because the lease can't be extended.
        case leaseLost
        /// The handler threw, or the ack has completed.
        case ended
    }

    enum Outcome {
        case ack([OutgoingMessage])
        case nack(TandemConsumer.Failure)
        case release(TandemConsumer.Release)

        var isAck: Bool { if case .ack = self { true } else { false } }

        /// Chooses another way to end the lease, after this outcome could not be reported.
        ///
        /// - Parameter hasJobResult: whether the messages of an ack are a `JobResult`.
        func fallback(after error: TandemError, hasJobResult: Bool) -> (explanation: String, Outcome?) {
            guard case .ack(let results) = self, error.code == .rejected, !error.isLeaseLost, !error.isTemporary else {
                return ("can't report the job's result, so the job may run again", nil)
            }
            // A retry would repeat the handler's effects, only to be rejected again.
            let lacksScope = !results.isEmpty && error.problem?.name == "scope-missing"
            let failure = TandemConsumer.Failure("\(error)", dead: hasJobResult && (error.isTooLarge || lacksScope))
            return ("the job failed, because the cluster rejected its result", .nack(failure))
        }
    }

    /// How long a cancelled handler may take to end. `tandem work` kills its command sooner.
    private static let patience = Duration.seconds(7)

    /// The latest lease of the message.
    var delivery: TandemConsumer.Delivery
    var state = State.running
    /// Whether the application's handler was called.
    var hasStarted = false
    let accepted = ContinuousClock.now
    /// See `Quarantine`.
    var isSuspect = false
    /// The tasks are unstructured so that they can finish after the caller is cancelled.
    let handler: Task<[OutgoingMessage], any Error>
    var supervisor: Task<Void, Never>?
    /// Finishes when the handler ends. It yields a value before that if the handler ignores its cancellation.
    let overruns: AsyncStream<Void>
    private let overrun: AsyncStream<Void>.Continuation
    private let executor: WorkerExecutor

    init(
        _ delivery: TandemConsumer.Delivery,
        executor: WorkerExecutor,
        run: @escaping @Sendable () async throws -> [OutgoingMessage]
    ) {
        let (stream, continuation) = AsyncStream<Void>.makeStream()
        self.delivery = delivery
        self.executor = executor
        overruns = stream
        overrun = continuation
        handler = Task {
            defer { continuation.finish() }
            let results = try await run()
            // A handler that returns after its cancellation may not have finished.
            try Task.checkCancellation()
            return results
        }
    }

    /// Whether the job still needs its lease. If not, another delivery of the message is a retry.
    var needsLease: Bool { state == .running || state == .succeeded }

    /// The error that decides how the lease ends, after the handler has thrown this one.
    func cause(ofEndWith error: any Error, hasOneAttempt: Bool) -> any Error {
        let graceEnd = "the grace period ended before the job finished"
        let interruption = state == .interrupted ? graceEnd : (error as? TandemConsumer.Interruption)?.reason
        guard let interruption else { return error }
        return hasStarted && hasOneAttempt ? TandemConsumer.Failure(interruption) : TandemConsumer.Release(interruption)
    }

    func cancel(as reason: State) {
        // A job that has lost its lease is cancelled again when the worker stops.
        guard state == .running || state == .leaseLost else { return }
        if state == .running { state = reason }
        handler.cancel()
        executor.start(after: Self.patience) { [overrun] in overrun.yield() }
    }
}

extension TandemError {
    var isLeaseLost: Bool { problem?.name == "lease-lost" }

    var isTemporary: Bool { !isLeaseLost && (code == .unavailable || code == .outcomeUnknown || mayBeFromProxy) }

    /// A proxy that restarts can answer with any status. A size limit, however, stays.
    var mayBeFromProxy: Bool { !isTooLarge && (lacksProblem || code == .invalidResponse) }

    /// How long a worker waits after this error, before it asks for jobs again.
    var pauseBeforeLease: Duration {
        min(max(hints.isRateLimit ? hints.pause : .zero, CallPlan.lastPause), .seconds(60))
    }

    /// Prefixes the error with what it means for the job. For a lost lease, it lists the possible causes instead of
    /// the server's message.
    func explained(_ consequence: String) -> TandemError {
        let lostLease =
            "the lease ran out, the job timed out or was cancelled, the message was deleted or expired, or the "
            + "consumer was moved"
        return TandemError(code, "\(consequence): \(isLeaseLost ? lostLease : message)", problem: problem)
    }
}
