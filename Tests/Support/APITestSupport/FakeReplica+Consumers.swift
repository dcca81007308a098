package import TandemBroker
import TandemCollections
package import TandemMessageQueries
import TandemNodeRuntime
package import TandemReplica

@testable package import TandemConsumers

/// The consumers of a `FakeReplica`.
package struct FakeConsumers: Sendable {
    var state = ConsumerState()
    /// The outcomes of the next requests. Later ones get no response.
    package var outcomes: [ConsumerOutcome] = []
    package var requests: [ConsumerRequest] = []
    /// The completions of the requests that got no response.
    package var unanswered: [@Sendable (ConsumerOutcome) -> Void] = []
    package var cancelled: [UInt64] = []
    package var confirmed: [Lease] = []
    /// The schedules that only the log has in full. They repeat in this order.
    var logged: [Schedule] = []

    package mutating func apply(_ change: ConsumerChange) { state.apply(ConsumerRecord([change]), at: 1) }

    /// Adds the schedules 1 to `count`, for these recipients, in turns.
    package mutating func logSchedules(count: Int, for recipients: [String], from sender: String? = nil) {
        logged = recipients.map { Schedule(Draft(sender: sender ?? $0, recipient: $0, content: "x"), due: .latest) }
        for number in 1...count {
            state.apply(.schedule(logged[number % logged.count], isLogged: true), at: UInt64(number))
        }
    }

    package mutating func addDeadLetter(_ id: UInt64, to name: ExactText) { open(id...id, of: name, as: .dead) }

    package mutating func open(
        _ ids: ClosedRange<UInt64>,
        of name: ExactText,
        as state: OpenMessage.State,
        until time: Timestamp = Timestamp(millisecondsSinceEpoch: 0)
    ) {
        let messages = ids.map { OpenMessage(id: $0, state: state, attempt: 1, stamp: .zero, since: time, until: time) }
        apply(.open(name, messages))
    }
}

extension ConsumerOutcome {
    package static func leased(_ message: Message, until: Timestamp = .latest) -> Self {
        let lease = Lease(id: message.id, stamp: message.hlc)
        return .success(
            .leased([.init(lease: lease, attempt: 1, until: until, message: message)]),
            copies: 2
        )
    }
}

extension FakeReplica {
    package var recentConsumers: ConsumerSnapshot {
        var log = LogExtent()
        log.applied = status.appliedIndex
        log.lastMessage = read { $0.messages.last?.id ?? 0 }
        return ConsumerSnapshot(read(\.consumers.state), log: log)
    }

    package func consumers(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void) { completion(recentConsumers) }

    package func consumerSnapshot(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void) {
        completion(recentConsumers)
    }

    package func perform(
        _ request: ConsumerRequest,
        key: IdempotencyKey?,
        copies: Int,
        hold: Duration,
        next: NextLease?,
        forwarder: String?,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) -> UInt64 {
        var outcome: ConsumerOutcome?
        update { state in
            state.consumers.requests.append(request)
            guard !state.consumers.outcomes.isEmpty else { return state.consumers.unanswered.append(completion) }
            outcome = state.consumers.outcomes.removeFirst()
        }
        if let outcome { completion(outcome) }
        if let next, case .consumer(let name, _, _) = request {
            let lease = ConsumerRequest.consumer(name, next.operation)
            return perform(lease, key: nil, copies: copies, hold: hold, next: nil, completion: next.completion)
        }
        return UInt64(read(\.consumers.requests.count))
    }

    package func cancelLease(_ call: UInt64) { update { $0.consumers.cancelled.append(call) } }

    package func confirmDelivery(of leases: [Lease]) { update { $0.consumers.confirmed += leases } }

    package func countWaitingLeases(of name: ExactText, completion: @escaping @Sendable (Int) -> Void) {
        completion(read(\.consumers.unanswered.count))
    }

    package func readSchedules<Value: Sendable>(
        _ query: @escaping @Sendable (RecordLookup) throws -> Value,
        completion: @escaping @Sendable (Result<Value, ReadFailure>) -> Void
    ) {
        if let failure = read(\.readFailure) { return completion(.failure(failure)) }
        let inline = read(\.consumers.state).schedules.inline
        let logged: [Schedule] = read(\.consumers.logged)
        let record: RecordLookup = { number in
            let schedule: Schedule? = logged.isEmpty ? inline[number] : logged[Int(number) % logged.count]
            return schedule.map { RecordPayload.unstamped(ConsumerRecord([.schedule($0)]).body) }
        }
        completion(Result { try query(record) }.mapError { .storage("\($0)") })
    }

    package func count(
        _ query: MessageQuery,
        completion: @escaping @Sendable (Result<MessageCount, ReadFailure>) -> Void
    ) {
        if let failure = read(\.readFailure) { return completion(.failure(failure)) }
        if read(\.countsEveryID) {
            let count = min(query.limit, Int(query.through - query.after))
            return completion(.success(MessageCount(count, emptyThrough: query.after)))
        }
        let stop = read(\.countBudget).map { query.after + $0 }.flatMap { $0 < query.through ? $0 : nil }
        let last = stop ?? query.through
        let page = PageBuilder(query: query, now: query.time ?? time)
        let messages = read { $0.candidates(for: query) }
        let count = messages.count { query.after < $0.id && $0.id <= last && page.wants($0) }
        update { if !$0.timesAfterCounts.isEmpty { $0.time = $0.timesAfterCounts.removeFirst() } }
        update { if !$0.messagesAfterCounts.isEmpty { $0.messages = $0.messagesAfterCounts.removeFirst() } }
        completion(.success(MessageCount(min(count, query.limit), emptyThrough: query.after, stoppedAt: stop)))
    }
}
