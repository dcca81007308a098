import TandemBroker
import TandemConsumers
import TandemSharedAPI

extension Queue {
    fileprivate var lastDeliveredID: UInt64 { mailbox.partition.id(of: info.delivered.streamSeq) }
}

extension QueueBroker {
    /// Moves open jobs to `deadTo`, and returns their number.
    ///
    /// NATS does not list open jobs, and reveals only the oldest one. Any later job may be handled already, so it can
    /// be cancelled only after the open ones before it.
    ///
    /// - Parameter find: returns the consumer with its current state.
    func cancel(_ ids: [UInt64], reason: String?, from find: () async throws(Problem) -> Queue) async throws(Problem)
        -> Int
    {
        let reason = ["cancelled", reason ?? ""].filter { !$0.isEmpty }.joined(separator: ": ")
        var remaining = Set(ids)
        var count = 0
        do throws(Problem) {
            while !remaining.isEmpty {
                let queue = try await find()
                guard queue.info.numAckPending > 0, let oldest = try await log.oldestOpenJob(in: queue),
                    oldest <= queue.lastDeliveredID
                else { break }
                guard remaining.remove(oldest) != nil else {
                    if count == 0 { try requireNoneMayBeOpen(among: remaining, in: queue, oldest: oldest) }
                    break
                }
                try await moveOldestJob(oldest, of: queue, reason: reason)
                count += 1
            }
        } catch {
            // Any other problem would claim that nothing has changed.
            throw count == 0 ? error : Problem(.timedOut, "Only \(count) of the jobs were cancelled. \(error.detail)")
        }
        return count
    }

    private func moveOldestJob(_ id: UInt64, of queue: Queue, reason: String) async throws(Problem) {
        // NATS finds the job of an ack by its sequence number, and does not report how often it was delivered.
        let delivery = Delivery(
            sequence: queue.mailbox.partition.sequence(through: id),
            number: (queue.info.ackFloor.consumerSeq ?? 0) + 1,
            count: 1
        )
        try await moveToDeadLetters([AttemptLog.Attempt(delivery, after: nil)], of: queue) { _ in (0, reason) }
    }

    private func requireNoneMayBeOpen(among ids: Set<UInt64>, in queue: Queue, oldest: UInt64) throws(Problem) {
        let partition = queue.mailbox.partition
        let lastDelivered = queue.lastDeliveredID
        let hasUnknownState = ids.contains { Partition(holding: $0) == partition && $0 > oldest && $0 <= lastDelivered }
        guard hasUnknownState, queue.info.numAckPending > 1 else { return }
        throw .notOnThisEngine(
            "Cancelling a job other than the oldest open one",
            .init(field: "ids"),
            advice: "That is job \(oldest). Cancel it too, or wait until it has ended."
        )
    }
}
