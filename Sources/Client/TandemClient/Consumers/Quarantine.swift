/// Keeps a job that crashes the process from making dead letters of the jobs beside it.
///
/// A suspect is a job on its last attempt whose previous lease expired. It starts alone. It never waits for that with a
/// lease, because another crash would use up the attempt.
struct Quarantine {
    typealias Delivery = TandemConsumer.Delivery

    /// The queue's setting, or 0 if no job can crash another.
    var attempts = 0
    /// Whether the worker leases one job at a time.
    private(set) var isActive = false

    func isLastRetry(_ delivery: Delivery) -> Bool { attempts > 1 && delivery.attempt >= attempts }

    /// The leases of the suspects among these last retries.
    static func suspects(among deliveries: [Delivery], of consumer: TandemConsumer) async -> Set<String> {
        await withTaskGroup(of: String?.self) { group in
            for delivery in deliveries {
                group.addTask {
                    // A gateway can't tell. The job then runs like any other.
                    guard let job = try? await consumer.job(id: delivery.message.id) else { return nil }
                    // A release clears the cause of the last failure, unlike a failed handler.
                    return job.leaseExpired == false ? nil : delivery.lease
                }
            }
            var leases: Set<String> = []
            for await case let lease? in group { leases.insert(lease) }
            return leases
        }
    }

    /// Whether leasing must wait. It waits at most one lease for a job, so that a hung one can't stop the worker.
    func waits(for jobs: some Sequence<WorkerJob>, lease: Duration) -> Bool {
        isActive && jobs.contains { .now < $0.accepted + lease }
    }

    /// Records a response with deliveries, and returns how to release its suspects; nil if they may start.
    ///
    /// - Parameter isAlone: whether its request began during the quarantine.
    mutating func judge(_ suspects: [Delivery], isAlone: Bool, beside jobs: some Sequence<WorkerJob>, lease: Duration)
        -> TandemConsumer.Release?
    {
        if isAlone { isActive = false }
        guard !suspects.isEmpty else { return nil }
        let reason = "the job may have crashed a worker, so its last attempt must start alone"
        guard !jobs.contains(where: \.isSuspect) else { return .init(reason, delay: lease) }
        isActive = true
        return isAlone ? nil : .init(reason)
    }
}
