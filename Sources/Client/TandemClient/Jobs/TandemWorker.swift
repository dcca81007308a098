public import Logging
public import Messaging

#if ServiceLifecycle
    public import ServiceLifecycle

    extension TandemWorker: Service {}
#endif

/// Runs the typed jobs of one queue.
///
/// ```swift
/// var worker = TandemWorker(queue: emails, options: .init(concurrency: 4))
/// worker.register(Welcome.self) { job, context in try await mailer.welcome(job.user) }
/// try await worker.runUntilSignal()
/// ```
///
/// Leases, retries and cancellation are those of ``TandemConsumer/work(_:handler:)``, so a handler must be safe to run
/// twice. With the package trait `ServiceLifecycle`, the worker is a `Service`.
public struct TandemWorker: Sendable {
    /// What a handler knows besides its arguments.
    public struct Context: Sendable {
        /// The id of the job's handle. It is the same in every attempt.
        public var id: UInt64 { message.jobID }
        /// The number of the attempt, from 1.
        public let attempt: Int
        /// The job's message, with its group and attributes.
        public let message: Message
        /// The worker's logger, with the queue, the job and the attempt as metadata.
        public let logger: Logger

        /// Creates a context, to call a handler in a unit test.
        public init(attempt: Int = 1, message: Message, logger: Logger = Logger(label: "tandem.worker")) {
            self.attempt = attempt
            self.message = message
            self.logger = logger
        }
    }

    /// The concurrency, the grace period and the logger.
    public var options: TandemConsumer.WorkOptions
    private let queue: TandemConsumer
    private var handlers: JobCall.Handlers = [:]

    /// Creates a worker without handlers. The queue must exist by the time that the worker runs.
    public init(queue: TandemConsumer, options: TandemConsumer.WorkOptions = .init()) {
        self.queue = queue
        self.options = options
    }

    /// Sets the handler for a kind of job. The cluster stores its value atomically with the ack.
    ///
    /// - Precondition: No other registered job has the same name.
    public mutating func register<Job: TandemJob>(
        _ type: Job.Type,
        handler: @escaping @Sendable (Job, Context) async throws -> Job.Output
    ) where Job.Output: Encodable {
        add(type) { try await handler($0, $1) }
    }

    /// Sets the handler for a kind of job that has no output.
    ///
    /// - Precondition: No other registered job has the same name.
    public mutating func register<Job: TandemJob>(
        _ type: Job.Type,
        handler: @escaping @Sendable (Job, Context) async throws -> Void
    ) where Job.Output == Void {
        add(type) { job, context -> String? in
            try await handler(job, context)
            return nil
        }
    }

    /// Runs jobs until the task is cancelled, or its `ServiceGroup` shuts down. Running jobs then have the grace period
    /// to finish. After that, they return to the queue, and their attempts don't count. If the queue has
    /// only one attempt, they become dead letters.
    ///
    /// - Throws: If leasing fails permanently, for example because the queue was removed or the token revoked.
    public func run() async throws(TandemError) {
        try await makeWorker().runUntilShutdown()
    }

    /// Like ``run()``, but also stops on SIGTERM and SIGINT. Signals within a second of the first count as one. A
    /// later one ends the process at once.
    ///
    /// Use it only if no other part of the program, such as a `ServiceGroup`, handles these signals.
    public func runUntilSignal() async throws(TandemError) {
        let worker = try makeWorker()
        let signals = SignalWatch { worker.stop() }
        defer { signals.cancel() }
        try await worker.runUntilShutdown()
    }

    private mutating func add<Job: TandemJob>(
        _ type: Job.Type,
        handler: @escaping @Sendable (Job, Context) async throws -> some Encodable & Sendable
    ) {
        precondition(handlers[Job.jobName] == nil, "two jobs are named \(Job.jobName); give one another jobName")
        handlers[Job.jobName] = { [name = queue.name] arguments in
            let job = try arguments.decode(type)
            return { try JobResult.messages(for: await handler(job, $0), of: $0.message, queue: name) }
        }
    }

    private func makeWorker() throws(TandemError) -> Worker {
        guard !handlers.isEmpty else { throw TandemError(.rejected, "the worker has no handlers; call register first") }
        var options = options
        options.sendsJobResults = true
        let log = WorkerLog(options.logger, queue: queue.name)
        return try queue.worker(options) { [handlers] delivery in
            let call = try JobCall(content: delivery.message.content, handlers: handlers)
            let logger = log.logger(for: delivery, named: call.name)
            let context = Context(attempt: delivery.attempt, message: delivery.message, logger: logger)
            return try await withLogger(logger) { _ in try await call.run(context) }
        }
    }
}
