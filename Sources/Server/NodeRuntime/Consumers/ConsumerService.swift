package import TandemBroker
package import TandemConsumers
package import TandemMessageQueries
package import TandemReplica

/// What the HTTP API needs for consumers, scheduled messages and deletions. Completions must not block.
package protocol ConsumerService: Sendable {
    /// Validates and performs a request, if this node is the primary.
    ///
    /// - Parameters:
    ///   - key: applies to a schedule, or to an ack with messages, whose first payload must have the same key.
    ///   - hold: how long to wait for a primary if none is known.
    ///   - next: a lease request to decide together with this request.
    ///   - forwarder: the name of the node that has forwarded the request.
    ///   - completion: not called if the outcome is unknown, so the caller needs a deadline.
    /// - Returns: an identifier for `cancelLease`, which refers to `next` if there is one.
    @discardableResult
    func perform(
        _ request: ConsumerRequest,
        key: IdempotencyKey?,
        copies: Int,
        hold: Duration,
        next: NextLease?,
        forwarder: String?,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) -> UInt64

    /// Completes a lease request with no messages, and withdraws leases whose response has not been sent yet.
    func cancelLease(_ call: UInt64)

    /// Tells the primary that this node has sent the leases of a forwarded request to their worker.
    func confirmDelivery(of leases: [Lease])

    /// How many lease requests of a consumer wait for messages on this node.
    func countWaitingLeases(of name: ExactText, completion: @escaping @Sendable (Int) -> Void)

    /// The state applied on this node, which is linearizable after a read barrier. Nil if the replica is not running.
    func consumers(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void)

    /// The applied state, at most about 50 ms old, for status, metrics and push.
    var recentConsumers: ConsumerSnapshot { get }

    /// Runs a query that reads the records of schedules, on a thread that may block. It may run more than once.
    func readSchedules<Value: Sendable>(
        _ query: @escaping @Sendable (RecordLookup) throws -> Value,
        completion: @escaping @Sendable (Result<Value, ReadFailure>) -> Void
    )
}

extension ConsumerService {
    /// Performs a request of this node itself.
    @discardableResult
    package func perform(
        _ request: ConsumerRequest,
        key: IdempotencyKey?,
        copies: Int,
        hold: Duration,
        next: NextLease?,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) -> UInt64 {
        perform(request, key: key, copies: copies, hold: hold, next: next, forwarder: nil, completion: completion)
    }

    /// Reads schedules from the log, even if they were delivered or cancelled. Other entries are skipped.
    package func schedules(
        _ numbers: ClosedRange<UInt64>,
        completion: @escaping @Sendable (Result<[ScheduledDraft], ReadFailure>) -> Void
    ) {
        let query: @Sendable (RecordLookup) throws -> [ScheduledDraft] = { record in
            try numbers.compactMap { try record($0).flatMap(Schedule.init(record:))?.decoded(number: $0) }
        }
        readSchedules(query, completion: completion)
    }

    package func hasSchedules(
        in ids: ClosedRange<UInt64>,
        completion: @escaping @Sendable (Result<Bool, ReadFailure>) -> Void
    ) {
        schedules(ids) { result in completion(result.map { !$0.isEmpty }) }
    }

    package var isStateHalfFull: Bool { recentConsumers.state.encodedSize >= ConsumerLimits.stateBytesMax / 2 }
}
