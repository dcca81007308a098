import Dispatch

/// Runs a `Worker` and its requests on a thread of their own. Handlers can occupy every thread of the shared pool, and
/// their leases must still be extended.
final class WorkerExecutor: SerialExecutor {
    /// Runs the parts of a request that are not isolated to the worker.
    private final class RequestExecutor: TaskExecutor {
        let queue = DispatchQueue(label: "tandem.worker")

        func enqueue(_ job: consuming ExecutorJob) {
            let job = UnownedJob(job)
            queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        }
    }

    private let requests = RequestExecutor()

    /// For `withTaskExecutorPreference`. Even waiting for a stream needs the shared pool otherwise.
    var tasks: any TaskExecutor { requests }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        requests.queue.async { job.runSynchronously(on: self.asUnownedSerialExecutor()) }
    }

    /// Starts a task that does not use the shared pool.
    func start<Value: Sendable>(_ operation: @escaping @Sendable () async -> Value) -> Task<Value, Never> {
        Task(executorPreference: requests) { await operation() }
    }

    /// Runs an operation after a delay, unless the returned task is cancelled.
    @discardableResult
    func start(after delay: Duration, _ operation: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
        start { if await self.sleep(for: delay) { await operation() } }
    }

    /// Like `Task.sleep`, whose timer needs the shared pool. Returns false if the task is cancelled.
    func sleep(for duration: Duration) async -> Bool {
        let (stream, continuation) = AsyncStream<Void>.makeStream()
        let seconds: Double = duration.clamped / .seconds(1)
        requests.queue.asyncAfter(deadline: .now() + seconds) { continuation.finish() }
        for await _ in stream {}
        return !Task.isCancelled
    }
}
