import Synchronization
import TandemBroker
import TandemSharedAPI

/// The jobs that keep handled ones in a partition that lacks space. NATS purges a recipient only from the start.
final class RemovalBlockers: Sendable {
    struct Blocker: Sendable {
        let job: UInt64
        /// An estimate of the handled jobs after it.
        let heldJobs: UInt64
        let explanation: String
    }

    private struct Checks {
        var previous: [Blocker] = []
        var latest: [Blocker] = []
    }

    /// The limit for each partition.
    private static let reportedMax: Int = 3

    private let checks = Mutex([Partition: Checks]())

    func record(_ blockers: [Blocker], in partition: Partition) {
        checks.withLock { $0[partition] = Checks(previous: $0[partition]?.latest ?? [], latest: blockers) }
    }

    /// Names only the jobs that two checks in a row have found, because any busy queue has an oldest running job.
    func explanations(in partition: Partition) -> [String] {
        let checks = checks.withLock { $0[partition] } ?? Checks()
        let earlier = Set(checks.previous.map(\.job))
        let lasting = checks.latest.filter { earlier.contains($0.job) }.sorted { $0.heldJobs > $1.heldJobs }
        return lasting.prefix(Self.reportedMax).map(\.explanation)
    }
}

extension JetStreamLog {
    /// The job that keeps `removeHandled` from removing handled jobs of this mailbox, if any.
    ///
    /// - Parameters:
    ///   - queues: the mailbox's queues with `removeHandled`.
    ///   - slowest: the mailbox's consumer that needs the oldest message. It may be of another application.
    func removalBlocker(in mailbox: Mailbox, of queues: [Queue], slowest: ConsumerInfo) async throws(Problem)
        -> RemovalBlockers.Blocker?
    {
        let stream = streams[mailbox.partition.number]
        let isAnyAhead = queues.contains { $0.info.delivered.streamSeq > slowest.handledThrough }
        guard isAnyAhead, let oldest = try await stream.message(slowest.handledThrough + 1, orNextOf: mailbox.subject)
        else { return nil }
        let stored = try await stream.messageCount(of: mailbox)
        let heldJobs = queues.map { $0.info.handledJobs(after: oldest.sequence, among: stored) }.max() ?? 0
        guard heldJobs > 0 else { return nil }
        let job = mailbox.partition.id(of: oldest.sequence)
        let (consumer, remedy) = describe(slowest, isJobOpen: oldest.sequence <= slowest.delivered.streamSeq)
        let explanation =
            "Job \(job) of \(consumer) keeps later, handled jobs in \(mailbox.partition.stream). \(remedy)"
        return RemovalBlockers.Blocker(job: job, heldJobs: heldJobs, explanation: explanation)
    }

    private func describe(_ consumer: ConsumerInfo, isJobOpen: Bool) -> (consumer: String, remedy: String) {
        guard let queue = Queue(consumer, partitions: streams.count) else {
            return ("the NATS consumer \"\(consumer.name)\"", "Run that consumer, or delete it with the NATS tools.")
        }
        let remedy =
            isJobOpen
            ? "It is running or waits for a retry. To make it a dead letter, use tandem queue cancel."
            : "It is unread. Run the queue's workers, or remove the queue."
        return ("the queue \"\(queue.name.text)\"", remedy)
    }
}

extension ConsumerInfo {
    /// An upper bound, given the number of stored messages of the consumer's mailbox.
    fileprivate func handledJobs(after sequence: UInt64, among stored: UInt64) -> UInt64 {
        guard delivered.streamSeq > sequence else { return 0 }
        let handled = stored - min(stored, numPending + numAckPending)
        guard handledThrough < sequence else { return handled }
        // The handled jobs before the consumer's own oldest open one are not held.
        let (floor, last) = (ackFloor.consumerSeq ?? 0, delivered.consumerSeq ?? 0)
        return min(handled, last - min(last, floor + numAckPending))
    }
}
