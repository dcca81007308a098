import TandemBroker
import TandemConsumers
import TandemSharedAPI

extension JetStreamLog {
    /// By how much a result may exceed its job and still count as small. It covers the longer envelope.
    private static let resultAllowanceBytes: Int = 256

    /// Allocates space for a result in the reserve.
    ///
    /// Removing a job frees the space of a small result. Large ones accumulate until they expire, so they must leave
    /// the end of the reserve to other queues.
    func requireSpace(for publication: Publication, of result: JobResult) async throws(Problem) {
        do throws(Problem) {
            try space.allocate(publication, as: .outcome)
        } catch {
            guard let queue = try await QueueDirectory(log: self).current(result.queue) else { throw error }
            let partition = queue.mailbox.partition
            let job = try await streams[partition.number].message(partition.sequence(through: result.job))
            let isSmall = publication.messages[0].data.count <= (job?.data.count ?? 0) + Self.resultAllowanceBytes
            if try await oldestOpenJob(in: queue) == result.job {
                return try space.allocate(publication, as: isSmall ? .oldestOutcome : .oldestLargeResult)
            }
            guard isSmall else { throw error }
            try space.allocate(publication, as: .smallResult)
        }
    }

    /// Allocates space for the dead letter of a job in the reserve.
    func requireSpace(for outcome: Publication, ofJob id: UInt64, in name: ExactText) async throws(Problem) {
        do throws(Problem) {
            try space.allocate(outcome, as: .outcome)
        } catch {
            guard try await oldestOpenJob(in: name) == id else { throw error }
            try space.allocate(outcome, as: .oldestOutcome)
        }
    }

    /// The jobs that must not start yet, because their results may not fit.
    ///
    /// A worker waits until it can store a result. If all workers did, none would retry the queue's oldest job, and so
    /// no space would ever be freed.
    func jobsWithoutSpace(among jobs: [LeasedMessage], in name: ExactText) async -> Set<Lease> {
        // Without that stream, giving a job back would cost it an attempt.
        guard !space.hasSpace(for: .firstAttempt), hasAttemptStream else { return [] }
        let allowsRetries = space.hasSpace(for: .retry)
        let candidates = jobs.filter { job in
            job.message.attributes[JobResult.requestAttribute] != nil && (job.attempt == 1 || !allowsRetries)
        }
        guard !candidates.isEmpty else { return [] }
        // If NATS does not name the oldest job, it waits for the next request too.
        let oldest = try? await oldestOpenJob(in: name)
        return Set(candidates.filter { $0.message.id != oldest }.map(\.lease))
    }

    private func oldestOpenJob(in name: ExactText) async throws(Problem) -> UInt64? {
        guard let queue = try await QueueDirectory(log: self).current(name) else { return nil }
        return try await oldestOpenJob(in: queue)
    }

    func oldestOpenJob(in queue: Queue) async throws(Problem) -> UInt64? {
        let partition = queue.mailbox.partition
        let stream = streams[partition.number]
        let oldest = try await stream.message(queue.info.handledThrough + 1, orNextOf: queue.mailbox.subject)
        return oldest.map { partition.id(of: $0.sequence) }
    }
}
