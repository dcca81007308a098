package import Consumers
import HTTPAPI
package import HTTPServer
import MessageQueries
import Messaging
import Node
import Security
import TandemThreads

/// The steps as `async` functions, for every route but sends, leases and acks, which can't afford a task.
extension ConsumerAttempt {
    /// Runs `steps` in a task, which starts on this thread. An error that they throw becomes the response.
    package func runAsync(_ steps: @escaping @Sendable () async throws -> Void) {
        Task.immediate {
            do {
                try await steps()
            } catch {
                if !(error is CallbackDropped) { fail(with: error) }
            }
        }
    }

    package func respondAsync(_ steps: @escaping @Sendable () async throws -> Response) {
        runAsync { pending.exchange.respond(try await steps()) }
    }

    /// Stops a multi-step request after its deadline, because the client has already been told to retry.
    private func requireTimeLeft() throws(Problem) { if pending.answerBy <= .now { throw .timedOut } }

    func requirePrimary() async throws { try await awaiting { done in onPrimary { done(()) } } }

    /// The consumer state after a read barrier.
    package func snapshot() async throws -> ConsumerSnapshot { try await awaiting { read($0) } }

    /// The state that this node has applied.
    func staleSnapshot() async throws -> ConsumerSnapshot { try await awaiting { readStale($0) } }

    /// Like `snapshot`, for a request that also needs what only the primary has.
    func snapshotOnPrimary() async throws -> ConsumerSnapshot {
        try await requirePrimary()
        return try await snapshot()
    }

    @discardableResult
    package func commit<Value>(
        _ request: TypedRequest<Value>,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) }
    ) async throws -> (value: Value, copies: Int) {
        try await awaiting { done in perform(request, then: { done((value: $0, copies: $1)) }, otherwise: recover) }
    }

    /// Runs a query of a `ConsumerSnapshot` that reads the records of schedules, on a thread that may block.
    package func readSchedules<Value: Sendable>(_ query: @escaping @Sendable (RecordLookup) throws -> Value)
        async throws -> Value
    {
        try requireTimeLeft()
        return try await awaiting { replica.readSchedules(query, completion: $0) }.get()
    }

    /// Reads messages in order until they fill a page. Those that are deleted or expired are nil.
    func messages(_ ids: [UInt64], bytesMax: Int = MessageQuery.usualBytesMax) async throws -> [Message?] {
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

    /// Reads a message, even if it is no longer live because of its expiry, a deletion or a limit.
    func storedMessage(_ id: UInt64) async throws -> (message: Message, isLive: Bool)? {
        let result = try await awaiting { replica.message(id: id, completion: $0) }
        if case .failure(.beyondLimit(let message)) = result { return (message, false) }
        guard case .failure(.expired) = result else { return try result.get().map { ($0, true) } }
        var query = MessageQuery(after: id - 1, through: id, limit: 1)
        query.withExpired = true
        return try await replica.page(query).messages.first.map { ($0, false) }
    }

    /// Reads one page of the messages that the snapshot knows.
    func page(of filter: MessageFilter, after: UInt64, in snapshot: ConsumerSnapshot) async throws -> QueryResult {
        var query = MessageQuery(filter, after: after, through: snapshot.log.applied, limit: ConsumerLimits.batchMax)
        query.bytesMax = CandidateRead.bytesMax
        return try await replica.page(query)
    }

    /// Waits until the memory budget has space for a response.
    func reserve(responseBytes bytes: Int = MessageQuery.usualBytesMax) async throws -> MemoryReservation {
        let (memory, share) = (node.configuration.server.memory, caller.memoryShare)
        if let reservation = memory.reserve(bytes, for: .responses, share: share) { return reservation }
        let timeout = (pending.answerBy - .now) / 2
        let reservation = try await awaiting {
            memory.reserve(bytes, for: .responses, share: share, within: timeout, completion: $0)
        }
        guard let reservation else { throw Problem(Refusal.overloaded) }
        return reservation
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
        let start = Timestamp(millisecondsSinceEpoch: now.millisecondsSinceEpoch - UInt64(delay / .milliseconds(1)))
        let place = try await awaiting { replica.place(before: start, through: snapshot.log.applied, completion: $0) }
        let recent = try await reader.count(reader.query(for: consumer, after: max(place.get(), consumer.after)))
        return (total, min(recent.count, total))
    }

    /// Starts a move task within the caller's scopes, prefix and daily allowance.
    package func startMove(_ definition: MoveTask.Definition, of consumer: Consumer, in snapshot: ConsumerSnapshot)
        async throws -> MoveTask
    {
        var confined = definition
        confined.prefix = caller.prefix ?? ""
        // A second task is rejected, so don't charge for it.
        let isRunning = snapshot.moveTasks(of: consumer.name).first?.status == .running
        if caller.isLimited, !isRunning { try await chargeCopies(of: consumer, in: snapshot) }
        return try await commit(.consumer(consumer.name, .startMove(confined), visible: caller.visibleFilters)).value
    }

    /// Takes the unhandled messages from the allowance `stored`, one page at a time. Otherwise one request could copy
    /// a whole queue for free, again and again.
    private func chargeCopies(of consumer: Consumer, in snapshot: ConsumerSnapshot) async throws {
        let firstOpen = snapshot.open(consumer.name, after: 0, limit: 1).first?.id ?? .max
        var after = min(consumer.after, firstOpen - 1)
        while true {
            try requireTimeLeft()
            let page = try await page(of: consumer.settings.filter, after: after, in: snapshot)
            let unhandled = page.messages.filter { !snapshot.isHandled($0, by: consumer) }
            let bytes = unhandled.reduce(0) { $0 + $1.contentBytes + Authorizer.messageOverheadBytes }
            try node.authorizer?.take(bytes, of: .stored, from: caller)
            guard page.more else { return }
            after = page.scannedThrough
        }
    }
}
