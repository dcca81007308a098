import TandemBroker
import TandemCoding
import TandemConsumers
import TandemSharedAPI
import TandemThreads

extension QueueBroker {
    /// Copies jobs to `deadTo`, and acknowledges them only then.
    ///
    /// After a failure between the two steps, NATS delivers the job again. It has no attempts left, so the gateway that
    /// gets it repeats the move, and the copy's key keeps NATS from storing a second one.
    func moveToDeadLetters(
        _ jobs: [AttemptLog.Attempt],
        of queue: Queue,
        cause: @escaping @Sendable (AttemptLog.Attempt) -> (attempts: Int, reason: String?)
    ) async throws(Problem) {
        // Small steps bound the memory for large messages.
        for start in stride(from: 0, to: jobs.count, by: 16) {
            let step = Array(jobs[start...].prefix(16))
            do throws(Problem) {
                _ = try await step.concurrentMap { [self] job throws(Problem) in
                    try await copy(job.delivery, of: queue, cause: cause(job))
                }
            } catch {
                // A 503 would claim that no copy was stored.
                let mayHaveEffect = jobs.count > 1 && error.type == .engineUnavailable
                throw mayHaveEffect ? Problem(.timedOut, error.detail) : error
            }
            try await send(.handled, for: step.map(\.delivery), of: queue)
        }
    }

    private func copy(_ delivery: Delivery, of queue: Queue, cause: (attempts: Int, reason: String?))
        async throws(Problem)
    {
        let deadTo = try queue.settings.deadLetterRecipient(of: queue.name)
        let partition = queue.mailbox.partition
        let stream = log.streams[partition.number]
        // A job that has expired or was deleted needs no copy.
        guard let stored = try await stream.messageUnlessDeleted(delivery.sequence) else { return }
        // A client can make up a lease, so check that the message is one of this consumer's.
        guard stored.due == nil, let message = stored.message(in: partition), queue.settings.filter.matches(message)
        else {
            throw Problem(ConsumerError.leaseLost([delivery.lease(in: partition)]))
        }
        var draft = Draft(copying: message)
        draft.recipient = deadTo.text
        // A sender's key has only one dot, so it can't equal this one.
        let key = "dead.\(queue.address).\(queue.info.created).\(delivery.sequence)"
        func publication(reason: String?) -> Publication {
            draft.dead = DeadLetter(
                consumer: queue.name.text,
                id: message.id,
                recipient: message.recipient,
                attempts: cause.attempts,
                reason: reason
            )
            return Publication([draft], key: key, streams: log.streams, begun: .now)
        }
        // A sender leaves `Publication.reservedBytes` for the origin, which a long reason can exceed.
        var copy = publication(reason: cause.reason?.truncatedInTheMiddle(toBytes: ConsumerLimits.reasonBytesMax))
        for limit in [64, nil] where copy.largestBytes > log.bytesMax(in: copy.partition) {
            copy = publication(reason: limit.flatMap { cause.reason?.truncatedInTheMiddle(toBytes: $0) })
        }
        try await log.requireSpace(for: copy, ofJob: message.id, in: queue.name)
        try await log.prepare(copy)
        let result = await withCheckedContinuation { continuation in
            log.publish(copy) { continuation.resume(returning: $0) }
        }
        _ = try result.get()
    }
}
