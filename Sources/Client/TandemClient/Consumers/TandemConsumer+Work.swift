public import Logging
import Messaging

extension TandemConsumer {
    /// Settings for `work`.
    public struct WorkOptions: Sendable {
        /// The maximum number of handlers that run at the same time.
        public var concurrency: Int
        /// Returns once the consumer has no unread, leased or waiting message, instead of waiting for new ones.
        public var untilEmpty: Bool
        /// How long running handlers may continue after the worker stops, before they are cancelled.
        public var gracePeriod: Duration
        /// Receives the errors that don't stop the worker: failed handlers, released and lost leases, and outages.
        public var onError: @Sendable (any Error, Delivery?) -> Void
        /// Logs the same errors, with the queue, the job and the attempt. Nil turns logging off.
        public var logger: Logger? = Logger(label: "tandem.worker")
        /// Whether handlers return only the results of typed jobs. One that is too large makes its job a dead letter
        /// at once, and one that is stored twice does no harm.
        var sendsJobResults = false
        /// False if each handler starts a process, whose crash harms no other job.
        package var jobsShareProcess = true

        /// Creates options.
        public init(
            concurrency: Int = 1,
            untilEmpty: Bool = false,
            gracePeriod: Duration = .seconds(20),
            onError: @escaping @Sendable (any Error, Delivery?) -> Void = { _, _ in }
        ) {
            self.concurrency = concurrency
            self.untilEmpty = untilEmpty
            self.gracePeriod = gracePeriod
            self.onError = onError
        }
    }

    /// A handler throws this error to control how its message is retried.
    public struct Failure: Error, Hashable, Sendable, CustomStringConvertible {
        /// The reason that the cluster stores.
        public let description: String
        /// Replaces the backoff.
        public let delay: Duration?
        /// Makes the message a dead letter immediately.
        public let dead: Bool
        /// A longer text for the job's page, such as a backtrace.
        public let detail: String?

        package static let detailBytesMax = 8192

        /// Creates a failure.
        public init(_ reason: String, delay: Duration? = nil, dead: Bool = false) {
            self.init(reason, detail: nil, delay: delay, dead: dead)
        }

        /// Creates a failure with up to 8 KiB of detail.
        public init(_ reason: String, detail: String?, delay: Duration? = nil, dead: Bool = false) {
            description = reason
            self.detail = detail
            self.delay = delay
            self.dead = dead
        }
    }

    /// A handler throws this error to give its message back when the job is not at fault. The attempt does not count.
    public struct Release: Error, Hashable, Sendable, CustomStringConvertible {
        /// The reason, for `onError`.
        public let description: String
        /// How long the message stays unavailable. Without a delay, a worker can get it again at once.
        public let delay: Duration?

        /// Creates a release.
        public init(_ reason: String, delay: Duration? = nil) {
            description = reason
            self.delay = delay
        }
    }

    /// A handler throws this error if a stop or a lost output ended it. It counts only if the queue has one attempt.
    package struct Interruption: Error {
        let reason: String

        package init(_ reason: String) { self.reason = reason }
    }

    /// Handles messages until the task is cancelled, through failovers and outages. With the package trait
    /// `ServiceLifecycle`, it also stops when its `ServiceGroup` shuts down.
    ///
    /// The worker extends each lease while its handler runs. It acks if the handler returns, nacks if it throws, and
    /// cancels it if the lease is lost. If the worker stops before the handler finishes, it releases the message, and
    /// the attempt does not count. If the consumer has only one attempt, the message becomes a dead letter instead.
    /// A handler can run more than once for the same message. On an ordered consumer, the messages of one group are
    /// handled one after another.
    ///
    /// A cancelled handler's job is never acknowledged. If that handler does not end within 7 seconds, the worker
    /// continues without it, for up to `concurrency` such handlers.
    ///
    /// - Throws: If leasing fails permanently, for example because the consumer was removed or the token revoked.
    public func work(
        _ options: WorkOptions = WorkOptions(),
        handler: @escaping @Sendable (Delivery) async throws -> Void
    ) async throws(TandemError) {
        try await workAndSend(options) { delivery in
            try await handler(delivery)
            return []
        }
    }

    /// Like `work`, but stores the handler's results atomically with the ack, so only one attempt's results are stored.
    public func workAndSend(
        _ options: WorkOptions = WorkOptions(),
        handler: @escaping @Sendable (Delivery) async throws -> [OutgoingMessage]
    ) async throws(TandemError) {
        try await worker(options, handler: handler).runUntilShutdown()
    }

    /// Creates a worker that logs its errors and continues the senders' traces.
    func worker(_ options: WorkOptions, handler: @escaping Worker.Handler) throws(TandemError) -> Worker {
        guard options.concurrency > 0 else { throw TandemError(.rejected, "concurrency must be at least 1") }
        let log = WorkerLog(options.logger, queue: name)
        var logging = options
        logging.onError = { error, delivery in
            log.report(error, of: delivery)
            options.onError(error, delivery)
        }
        return Worker(consumer: self, options: logging) { delivery in
            try await delivery.message.continueTrace { try await handler(delivery) }
        }
    }
}
