package import TandemBroker
package import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Reads stored messages, schedules and backlogs for a request.
package struct StoredReader: AttemptPart {
    let step: ConsumerAttempt

    /// Runs a query of a `ConsumerSnapshot` that reads the records of schedules, on a thread that may block.
    package func readSchedules<Value: Sendable>(_ query: @escaping @Sendable (RecordLookup) throws -> Value)
        async throws -> Value
    {
        try step.requireTimeLeft()
        return try await awaiting { replica.readSchedules(query, completion: $0) }.get()
    }

    /// Reads messages in order until they fill a page. Those that are deleted or expired are nil.
    package func messages(_ ids: [UInt64], bytesMax: Int = MessageQuery.usualBytesMax) async throws -> [Message?] {
        var found: [Message?] = []
        var bytes = 0
        for id in ids where bytes < bytesMax {
            let result = try await awaiting { replica.message(id: id, completion: $0) }
            let message: Message? =
                switch result {
                case .failure(.expired): nil
                // The job stays in its queue until a lease or compaction drops it.
                case .failure(.beyondLimit(let message)): message
                default: try result.get()
                }
            found.append(message)
            bytes += message?.contentBytes ?? 0
        }
        return found
    }

    /// Reads a queue's job in order to show it. Nil if it is deleted, expired or beyond a limit, or if the caller may
    /// not see it.
    func visibleJob(_ id: UInt64, of queue: ExactText) async throws -> Message? {
        let result = try await awaiting { replica.message(id: id, completion: $0) }
        switch result {
        case .failure(.expired), .failure(.beyondLimit): return nil
        default: return try result.get().flatMap { caller.mayView(job: $0, of: queue) ? $0 : nil }
        }
    }

    /// Reads a message, even if it is no longer live because of its expiry, a deletion or a limit.
    func storedMessage(_ id: UInt64) async throws -> (message: Message, isLive: Bool)? {
        let result = try await awaiting { replica.message(id: id, completion: $0) }
        if case .failure(.beyondLimit(let message)) = result { return (message, false) }
        guard case .failure(.expired) = result else { return try result.get().map { ($0, true) } }
        var query = MessageQuery(after: id - 1, through: id, limit: 1)
        query.withExpired = true
        return try await replica.page(query).messages.first.map { ($0, false) }
    }

    /// The last id before the messages that are at most this old.
    func lastID(olderThan age: Duration, in snapshot: ConsumerSnapshot) async throws -> UInt64 {
        let time = now.millisecondsSinceEpoch
        let moment = Timestamp(millisecondsSinceEpoch: time - min(UInt64(clamping: Int(age / .milliseconds(1))), time))
        return try await awaiting { replica.place(before: moment, through: snapshot.log.applied, completion: $0) }.get()
    }

    /// Measures the first consumer, and as many others as the request has time for.
    func backlogs(of consumers: [Consumer], in snapshot: ConsumerSnapshot) async throws -> [Backlog] {
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 4
        return try await BacklogReader(replica: replica, snapshot: snapshot).backlogs(of: consumers, until: deadline)
    }

    /// Counts a consumer's unread messages, and how many of them still wait for its `delay`.
    package func countUnread(of consumer: Consumer, in snapshot: ConsumerSnapshot) async throws
        -> (total: Int, delayed: Int)
    {
        let reader = BacklogReader(replica: replica, snapshot: snapshot)
        let total = try await reader.countUnread(of: consumer).backlog.unread
        guard let delay = consumer.settings.delay else { return (total, 0) }
        let due = try await lastID(olderThan: delay, in: snapshot)
        let recent = try await reader.count(reader.query(for: consumer, after: max(due, consumer.after)))
        return (total, min(recent.count, total))
    }
}

extension Caller {
    /// The scopes for a queue's current filter may not cover the recipient of a job from before a change.
    func mayView(job: Message, of queue: ExactText) -> Bool {
        mayView(queue, with: MessageFilter(recipient: job.recipient))
    }
}
