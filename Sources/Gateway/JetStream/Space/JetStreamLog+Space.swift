import Consumers
import HTTPAPI
import Messaging

extension JetStreamLog {
    /// A result has a longer envelope than its job, and a marker would have that too.
    private static let resultEnvelopeBytes: Int = 128

    /// Admits a result to the reserve, or returns false if a marker must replace it.
    ///
    /// Waiting for space helps only if the removal of a job frees about as much as its result takes.
    func admit(_ publication: Publication, of result: JobResult, key: String?) async throws(Problem) -> Bool {
        if (try? space.admit(publication, as: .largeResult)) != nil { return true }
        // A worker with a random key does not expect `keyReused`, and would run the job again.
        let mayOmit = key?.hasSuffix(".results.\(result.job)") == true
        if mayOmit, let queue = try await QueueDirectory(log: self).current(result.queue) {
            let partition = queue.mailbox.partition
            let job = try await streams[partition.number].message(partition.sequence(through: result.job))
            let freedBytes = job?.data.count ?? 0
            guard publication.messages[0].data.count <= freedBytes + Self.resultEnvelopeBytes else { return false }
        }
        try await requireSpace(for: publication, ofJob: result.job, in: result.queue)
        return true
    }

    /// Admits the result or the dead letter of a job to the reserve.
    func requireSpace(for outcome: Publication, ofJob id: UInt64, in name: ExactText) async throws(Problem) {
        do throws(Problem) {
            try space.admit(outcome, as: .outcome)
        } catch {
            guard try await oldestOpenJob(in: name) == id else { throw error }
            try space.admit(outcome, as: .oldestOutcome)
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
        let partition = queue.mailbox.partition
        let stream = streams[partition.number]
        let oldest = try await stream.message(queue.info.handledThrough + 1, orNextOf: queue.mailbox.subject)
        return oldest.map { partition.id(of: $0.sequence) }
    }
}
