import HTTPTypes
import Messaging
import TandemAPI

/// A job, as its sender sees it.
public struct TandemJobHandle<Job: TandemJob>: Identifiable, Sendable, CustomStringConvertible {
    /// The job's id. It stays valid when a delayed job becomes due.
    public let id: UInt64
    private let queue: TandemConsumer
    private let isFromEnqueue: Bool

    /// Creates the handle of a job that was enqueued elsewhere, without contacting the cluster.
    public init(id: UInt64, queue: TandemConsumer) {
        self.id = id
        self.queue = queue
        isFromEnqueue = false
    }

    init(enqueued id: UInt64, queue: TandemConsumer) {
        self.id = id
        self.queue = queue
        isFromEnqueue = true
    }

    /// The id and the queue.
    public var description: String { "job \(id) of \(queue.name)" }

    /// Returns the job's state, its attempts, and the reason of its last failure.
    public func status() async throws(TandemError) -> TandemConsumer.Job {
        try await queue.locateJob(id: id).job
    }

    /// Cancels the job in any state. After an error, calling it again is safe.
    ///
    /// The job is deleted for every queue of its recipient, even if it is a dead letter. If it runs, its worker stops
    /// it at the next lease extension. `result()` then throws `.jobFailed`.
    ///
    /// - Parameter reason: Ignored, because nothing of a deleted job is kept.
    /// - Returns: False if the job had already left the queue.
    /// - Throws: `.rejected` if another queue has yet to handle the job, unless the handle is from `enqueue`, or its
    ///   queue's name is the job's recipient.
    @discardableResult
    public func cancel(reason: String? = nil) async throws(TandemError) -> Bool {
        let places: [TandemConsumer.LocatedJob]
        do throws(TandemError) {
            places = try await queue.locateJobInAllQueues(id: id)
        } catch {
            // The token can't list the recipient's queues.
            guard let isShared = error.problem?.shared else { throw error }
            guard isShared else { return false }
            return try await deleteForOtherQueues()
        }
        if places.count > 1, !isFromEnqueue {
            guard isQueueName(try await queue.recipientOfJobs()) else { throw queue.ambiguity(of: id, among: places) }
        }
        for place in places where try await cancel(at: place) { return true }
        return false
    }

    private func isQueueName(_ name: String) -> Bool { name.utf8.elementsEqual(queue.name.utf8) }

    private func mayDeleteShared(_ job: TandemConsumer.Job) -> Bool {
        isFromEnqueue || job.recipient.map(isQueueName) == true
    }

    private func refusal(ofShared job: TandemConsumer.Job) -> TandemError {
        let recipient = (job.recipient ?? "").debugDescription
        let handle = "TandemJobHandle<\(Job.self)>(id: \(id), queue: client.consumer(\(recipient)))"
        return TandemError(
            .rejected,
            "can't cancel \(self), because another queue would lose it too; to delete it for all queues, call "
                + "\(handle).cancel(); to stop it in one queue once it has started, use tandem queue cancel"
        )
    }

    private func deleteForOtherQueues() async throws(TandemError) -> Bool {
        do throws(TandemError) {
            try await queue.client.deleteMessage(id: id)
            return true
        } catch {
            throw error.problem?.name == "no-such-message" ? lackOfScope(error) : error
        }
    }

    private func lackOfScope(_ error: TandemError) -> TandemError {
        error.explained("can't cancel \(self); the token needs the scope send for the job's sender")
    }

    /// Deletes the message, unless this queue has finished the job.
    private func cancel(at place: TandemConsumer.LocatedJob) async throws(TandemError) -> Bool {
        // The search ends at the queue that last had a job, but other queues may have this one too.
        if place.job.state == .done, place.job.shared == true, !isQueueName(place.queue.name) {
            return mayDeleteShared(place.job) ? try await deleteForOtherQueues() : false
        }
        var hasTriedToDelete = false
        var failure = TandemError(.unavailable, "can't cancel \(self), because its state keeps changing; retry later")
        // The job can move to its next state between two requests: from delayed to unread, to leased, to done.
        for _ in 1...6 {
            let job = hasTriedToDelete ? try await place.queue.locateJob(id: id).job : place.job
            if job.state == .done { return hasTriedToDelete && job.outcome == "deleted" }
            if job.shared == true, !mayDeleteShared(job) { throw refusal(ofShared: job) }
            hasTriedToDelete = true
            do throws(TandemError) {
                try await delete(job)
                // No worker of this queue has a delayed or moved job, so its deletion is proof enough.
                if job.due != nil || job.state == .moved { return true }
            } catch {
                guard error.problem?.name == "no-such-message" else { throw error }
                // A moved job has no attempt once its copy is gone.
                if job.state == .moved, job.attempt == nil { return false }
                failure = lackOfScope(error)
            }
        }
        throw failure
    }

    private func delete(_ job: TandemConsumer.Job) async throws(TandemError) {
        if job.due == nil {
            try await queue.client.deleteMessage(id: job.id)
        } else {
            try await queue.client.cancelScheduled(id: job.id)
        }
    }

    /// Waits for the handler's value, through retries and outages. The last request can exceed `timeout` by 2 seconds.
    ///
    /// - Throws: `.jobFailed`, `.noResult`, `.undecodable`, or `.resultTimeout`, after which you can wait again.
    public func result(timeout: Duration = .seconds(30)) async throws(TandemError) -> Job.Output
    where Job.Output: Decodable {
        guard let message = try await waitForSuccess(timeout: timeout) else {
            throw TandemError(.noResult, "\(self) succeeded, but its result has expired or was not requested")
        }
        do {
            return try message.decodeContent(as: JobResult.Content<Job.Output>.self).value
        } catch {
            throw TandemError(.undecodable, "can't decode the result of \(self): \(ContentError(error))")
        }
    }

    /// Waits until a job without output has succeeded.
    ///
    /// - Throws: `.jobFailed`, `.noResult`, or `.resultTimeout`, after which you can wait again.
    public func result(timeout: Duration = .seconds(30)) async throws(TandemError) where Job.Output == Void {
        _ = try await waitForSuccess(timeout: timeout)
    }

    private var mayHaveResult: Bool { Job.resultLifetime != nil || Job.Output.self != Void.self }

    /// Returns the result's message, or nil if the job succeeded without one.
    private func waitForSuccess(timeout: Duration) async throws(TandemError) -> Message? {
        let timeout = timeout.clamped
        let first = await withTaskGroup(of: Result<Message?, TandemError>?.self) { group in
            group.addTask { await poll(until: .now + timeout) }
            group.addTask {
                // In an outage, a request would otherwise continue for the client's entire timeout.
                try? await Task.sleep(for: timeout + .seconds(2))
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        if let first { return try first.get() }
        if Task.isCancelled { throw TandemError(.cancelled, "the task was cancelled while waiting for \(self)") }
        throw timedOut("the cluster did not respond")
    }

    private func poll(until deadline: ContinuousClock.Instant) async -> Result<Message?, TandemError> {
        var cause = "check that a worker runs"
        repeat {
            do throws(TandemError) {
                // Short waits reveal a node that hangs.
                let wait = min(deadline - .now, .seconds(10))
                let (job, owner) = try await state(wait: wait)
                if let result = try await storedResult(of: owner, wait: job == nil ? wait : .zero) {
                    return .success(result)
                }
                if let job {
                    if try hasSucceeded(job) { return .success(nil) }
                    cause = "its state is \(job.state)"
                    if let waitsFor = job.waitsFor { cause += "; it waits for: \(waitsFor)" }
                    if let reason = job.reason { cause += "; its last failure: \(reason)" }
                }
            } catch {
                guard error.isTemporary else { return .failure(error) }
                cause = error.message
            }
            // After a cancellation, the next request fails.
            try? await Task.sleep(for: CallPlan.firstPause)
        } while .now < deadline
        return .failure(timedOut(cause))
    }

    /// The job is nil on a gateway, which reports no states of jobs, so that only the result can be awaited.
    private func state(wait: Duration) async throws(TandemError) -> (job: TandemConsumer.Job?, queue: TandemConsumer) {
        do throws(TandemError) {
            let (job, owner) = try await queue.locateJob(id: id, wait: wait)
            return (job, owner)
        } catch {
            guard error.problem?.name == "not-on-this-engine" else { throw error }
            guard mayHaveResult else { throw error.explained("to await \(self) here, set \(Job.self).resultLifetime") }
            return (nil, queue)
        }
    }

    private func storedResult(of queue: TandemConsumer, wait: Duration) async throws(TandemError) -> Message? {
        guard mayHaveResult else { return nil }
        var call = Call(.get, "/messages", isWrite: false)
        call.query("recipient", JobResult.recipient(queue: queue.name, job: id))
        call.query("sender", queue.name)
        call.query("limit", 1)
        let results: [Message] = try await queue.client.firstItems(call, wait: wait)
        return results.first
    }

    /// Returns false for an unfinished job, and throws for one that finished without evidence of success.
    private func hasSucceeded(_ job: TandemConsumer.Job) throws(TandemError) -> Bool {
        guard job.state.isFinal else { return false }
        guard job.state == .done else {
            let reason = job.reason ?? "the reason is no longer kept, or the token may not read it"
            throw TandemError(.jobFailed, "\(self) is a dead letter: \(reason)")
        }
        switch job.outcome {
        case "acked": return true
        case "unknown", nil: throw TandemError(.noResult, "\(self) has ended, but the queue no longer knows how")
        case let outcome?: throw TandemError(.jobFailed, "\(self) left the queue without an ack: \(outcome)")
        }
    }

    private func timedOut(_ cause: String) -> TandemError {
        TandemError(.resultTimeout, "\(self) has no result yet: \(cause)")
    }
}
