import Consumers
import HTTPAPI
import Messaging

extension JetStreamLog {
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
