import TandemBroker
import TandemConsumers
package import TandemSharedAPI
import TandemThreads

extension JetStreamLog {
    private static let concurrentCountsMax: Int = 32

    package func queueCounts() async -> [QueueCounts] {
        let directory = QueueDirectory(log: self)
        let used = streams.filter { ($0.knownInfo?.state.consumerCount ?? 0) > 0 }
        // A partition that does not respond has no series, and must not hide those of the others.
        let lists = try? await used.concurrentMap { stream async throws(Problem) -> [ConsumerInfo] in
            (try? await directory.consumers(in: stream.partition).existing) ?? []
        }
        let queues: [Queue] = (lists ?? []).joined().compactMap { Queue($0, partitions: streams.count) }
        let dead = await deadLetterCounts(of: queues)
        return queues.sorted { $0.name < $1.name }.map { ($0.name.text, $0.info.numPending, dead[$0.name]) }
    }

    /// It omits the counts that NATS does not report in time, because a queue must work without their partition.
    func deadLetterCounts(of queues: [Queue]) async -> [ExactText: UInt64] {
        let deadline: MonotonicInstant = .now + StreamReader.replyTimeout
        var counts: [ExactText: UInt64] = [:]
        for start in stride(from: 0, to: queues.count, by: Self.concurrentCountsMax) where .now < deadline {
            let step = Array(queues[start...].prefix(Self.concurrentCountsMax))
            let found = try? await step.concurrentMap { [self] queue async throws(Problem) -> (ExactText, UInt64?) in
                (queue.name, try? await deadLetterCount(of: queue))
            }
            for (name, count) in found ?? [] { counts[name] = count }
        }
        return counts
    }

    /// The messages of `NAME.dead` that no queue of that name has handled. As in a cluster, those that went to another
    /// recipient no longer belong to the queue.
    private func deadLetterCount(of queue: Queue) async throws(Problem) -> UInt64 {
        let settings = queue.settings.withoutDefaultDeadTo(of: queue.name)
        guard settings.deadTo == nil, let recipient = settings.defaultDeadTo(of: queue.name) else { return 0 }
        let mailbox = Mailbox(of: recipient.text, partitions: streams.count)
        let stream = streams[mailbox.partition.number]
        guard stream.knownInfo != nil else { throw stream.unavailable }
        let stored = try await stream.messageCount(of: mailbox)
        guard stored > 0, let handler = try await QueueDirectory(log: self).find(recipient, in: mailbox.partition),
            handler.mailbox == mailbox
        else { return stored }
        return handler.info.numPending + handler.info.numAckPending
    }
}
