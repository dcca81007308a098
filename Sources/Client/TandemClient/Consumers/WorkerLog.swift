import Logging
import Messaging

/// Logs the errors that a worker survives.
struct WorkerLog {
    private var base: Logger

    init(_ logger: Logger?, queue: String) {
        base = logger ?? Logger(label: "") { _ in SwiftLogNoOpLogHandler() }
        base[metadataKey: "tandem.queue"] = "\(queue)"
    }

    func logger(for delivery: TandemConsumer.Delivery, named name: String?) -> Logger {
        var logger = base
        logger[metadataKey: "tandem.job.id"] = "\(delivery.message.jobID)"
        logger[metadataKey: "tandem.job.name"] = name.map { .string($0) }
        logger[metadataKey: "tandem.job.attempt"] = "\(delivery.attempt)"
        return logger
    }

    func report(_ error: any Error, of delivery: TandemConsumer.Delivery?) {
        let metadata: Logger.Metadata = ["error": "\(error)"]
        guard let delivery else { return base.warning("Can't lease jobs; retrying", metadata: metadata) }
        let logger = logger(for: delivery, named: delivery.message.jobName)
        if error is TandemConsumer.Release {
            logger.info("Releasing a job", metadata: metadata)
        } else {
            logger.warning("Job error", metadata: metadata)
        }
    }
}
