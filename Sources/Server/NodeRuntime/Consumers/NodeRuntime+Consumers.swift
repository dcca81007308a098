import Synchronization
package import TandemBroker
package import TandemConsumers
package import TandemMessageQueries
import TandemRaft
package import TandemReplica

extension NodeRuntime: ConsumerService {
    @discardableResult
    package func perform(
        _ request: ConsumerRequest,
        key: IdempotencyKey?,
        copies: Int,
        hold: Duration,
        next: NextLease?,
        forwarder: String?,
        completion: @escaping @Sendable (ConsumerOutcome) -> Void
    ) -> UInt64 {
        // Every call takes two ids. The second is for `next`.
        let id = lastConsumerCall.add(2, ordering: .relaxed).newValue
        let now = Clocks.monotonic()
        let call = ConsumerCall(
            id: id,
            request: request,
            key: key,
            copies: copies,
            now: now,
            hold: hold,
            next: next.map { NextLease($0.operation, completion: deferring($0.completion)) },
            forwarder: forwarder.map { NodeID($0) },
            completion: deferring(completion)
        )
        do {
            try request.validate()
            submit(call, at: now)
        } catch {
            call.completion(.failure(error))
        }
        return next == nil ? id : id + 1
    }

    /// A request without messages is never throttled, because it drains a queue.
    private func submit(_ call: ConsumerCall, at now: Instant) {
        guard call.messageCount > 0, isThrottled(at: now) else { return inbox.send(.replica(.consumers(.call(call)))) }
        throttle.delay(messages: call.messageCount, bytes: call.messageBytes, now: now) { [inbox] refusal in
            if let refusal { return call.completion(.notAccepted(refusal)) }
            inbox.send(.replica(.consumers(.call(call))))
        }
    }

    private func deferring(_ completion: @escaping @Sendable (ConsumerOutcome) -> Void)
        -> @Sendable (ConsumerOutcome) -> Void
    {
        { [answers] in answers.add($0, for: completion) }
    }

    package func cancelLease(_ call: UInt64) { inbox.send(.replica(.consumers(.cancelLease(call)))) }

    package func confirmDelivery(of leases: [Lease]) { deliveries.add(Set(leases.map(\.stamp)), of: self) }

    func receiveDeliveryReport(_ body: [UInt8], respond: @escaping @Sendable (PeerHTTPResponse) -> Void) {
        let report: DeliveryReport
        do {
            report = try WireJSON.decoded(DeliveryReport.self, from: body)
        } catch {
            return respond(.malformed("invalid request: \(error)"))
        }
        let success = PeerHTTPResponse.answer(Array("{}".utf8), sender: NodeID(report.from))
        inbox.send(.replica(.consumers(.delivered(report.stamps.map { HybridTimestamp(rawValue: $0) }))))
        guard let withdrawn = report.withdrawn else { return respond(success) }
        let input = ConsumerInput.withdrawn(withdrawn.map(\.leases)) { hasEnded in
            respond(hasEnded ? success : .unavailable("the release of the leases is not committed yet"))
        }
        inbox.send(.replica(.consumers(input)))
    }

    package func countWaitingLeases(of name: ExactText, completion: @escaping @Sendable (Int) -> Void) {
        inbox.send(.replica(.consumers(.countWaiters(name, completion))))
    }

    package func consumers(completion: @escaping @Sendable (ConsumerSnapshot?) -> Void) {
        inbox.send(.replica(.consumers(.inspect(completion))))
    }

    package var recentConsumers: ConsumerSnapshot { publishedConsumers.withLock { $0 } }

    package func readSchedules<Value: Sendable>(
        _ query: @escaping @Sendable (RecordLookup) throws -> Value,
        completion: @escaping @Sendable (Result<Value, ReadFailure>) -> Void
    ) {
        reader.read(completion) { [reader] in try query(reader.payloadLookup(in: reader.snapshot())) }
    }
}
