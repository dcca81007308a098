import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// Selects the errors of one consumer that a response may show. An error can quote its job, so it goes with the job.
struct WorkerErrors {
    let consumer: Consumer
    let step: ConsumerAttempt

    private var areReadable: Bool { step.caller.mayReadErrors(of: consumer) }

    /// The failures of the jobs that are still readable, newest first.
    func failures(in history: ConsumerHistory?) async throws -> [ConsumerHistory.Failure] {
        var failures = history?.failures(of: consumer) ?? []
        for id in Set(failures.map(\.lease.id)).sorted() {
            if try await !isReadable(job: id) { failures.removeAll { $0.lease.id == id } }
        }
        if !areReadable { for index in failures.indices { failures[index].reason = nil } }
        return failures
    }

    /// The first reason whose job is still readable. It only illustrates a row, so a slow or failed read omits it.
    func firstReason(among candidates: [(id: UInt64, reason: String)], until deadline: MonotonicInstant) async throws
        -> String?
    {
        guard areReadable else { return nil }
        for (id, reason) in candidates where .now < deadline {
            do {
                if try await isReadable(job: id) { return reason }
            } catch is ReadFailure {
                return nil
            }
        }
        return nil
    }

    /// The latest pushes. A receiver's response can quote the job too.
    func pushes(in history: PushHistory) async throws -> PushHistory.Latest? {
        guard var latest = history[consumer] else { return nil }
        latest.success = try await view(of: latest.success)
        latest.failure = try await view(of: latest.failure)
        return latest
    }

    private func view(of attempt: PushAttempt?) async throws -> PushAttempt? {
        guard var attempt else { return nil }
        if !areReadable { attempt.failure = nil }
        if attempt.excerpt != nil, try await !isReadable(job: attempt.messageID) { attempt.excerpt = nil }
        return attempt
    }

    private func isReadable(job id: UInt64) async throws -> Bool {
        try await step.reader.visibleJob(id, of: consumer.name) != nil
    }
}
