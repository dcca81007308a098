import HTTPTypes
package import TandemBroker
package import TandemConsumers
package import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
package import TandemReplica
import TandemSecurity
package import TandemSharedAPI

/// An attempt at a request that reads or changes the consumer state, shared by the native API and protocol adapters.
package struct ConsumerAttempt: RequestAttempt {
    /// Every continuation captures the attempt, so a copy must retain only one object.
    private final class Values: Sendable {
        let queues: QueueContext
        let pending: PendingRequest
        let caller: Caller

        init(queues: QueueContext, pending: PendingRequest, caller: Caller) {
            self.queues = queues
            self.pending = pending
            self.caller = caller
        }
    }

    private var values: Values
    var copies: Int
    /// How long the request may wait for messages, from its arrival.
    package let wait: Duration
    /// See `RoutedRequest.settlesLease`.
    var settlesLease = false
    /// Whether the request has asked for this node's state, with or without a primary.
    var isStale = false

    init(queues: QueueContext, pending: PendingRequest, caller: Caller, copies: Int, wait: Duration) {
        values = Values(queues: queues, pending: pending, caller: caller)
        self.copies = copies
        self.wait = wait
    }

    var queues: QueueContext { values.queues }
    package var node: NodeContext { queues.node }
    package var pending: PendingRequest {
        get { values.pending }
        set { values = Values(queues: queues, pending: newValue, caller: caller) }
    }
    package var caller: Caller { values.caller }
    package var replica: any QueueReplica { queues.replica }
    package var request: Request { pending.exchange.request }
    package var now: Timestamp { replica.time }
    /// The first 64 bits of the cluster's id, which distinguish its message ids from those of other clusters.
    package var clusterPrefix: UInt64 { replica.status.clusterID?.high ?? 0 }
    package var messageLimits: MessageLimits { node.configuration.messageLimits }

    package var access: AccessCheck { AccessCheck(step: self) }
    package var reader: StoredReader { StoredReader(step: self) }
    package var writer: MessageWriter { MessageWriter(step: self) }
    package var leases: LeaseResponder { LeaseResponder(step: self) }
    var acks: AckResponder { AckResponder(step: self) }
    package var skipped: SkippedCounter { SkippedCounter(step: self) }

    package func respond(_ render: @escaping @Sendable () -> Response) { pending.exchange.respond(with: render) }

    /// Performs a request, and responds with its result and its durability.
    func respond<Value>(to request: TypedRequest<Value>, render: @escaping @Sendable (Value) -> Response) {
        perform(request) { value, copies in respond { render(value).stored(copies: copies) } }
    }

    /// Gets the consumer state after a read barrier, unless the request is stale.
    func read(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) {
        guard !isStale else { return readStale(next) }
        replica.read(hold: pending.hold) { outcome in
            if case .notAccepted(let reason) = outcome { return node.relay.settle(pending, after: reason) }
            readStale(next)
        }
    }

    func readStale(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) {
        replica.consumerSnapshot { snapshot in
            guard let snapshot else { return node.relay.settle(pending, after: .forming) }
            run {
                try node.requireSameHistory()
                try next(snapshot)
            }
        }
    }

    /// Gets a consumer's settings on the primary. This avoids the read barrier unless settings have just changed.
    package func settings(of name: ExactText, _ next: @escaping @Sendable (ConsumerSettings?) throws -> Void) {
        guard !queues.activity.hasRecentChange, let consumer = replica.recentConsumers[name] else {
            return read { try next($0[name]?.settings) }
        }
        run { try next(consumer.settings) }
    }

    /// Performs a request, and continues with the value of its result.
    func perform<Value>(
        _ request: TypedRequest<Value>,
        then next: @escaping @Sendable (Value, _ copies: Int) throws -> Void,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) },
        submitted: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) {
        perform(
            request.untyped,
            then: { result, copies in try next(request.value(of: result), copies) },
            otherwise: recover,
            submitted: submitted
        )
    }

    /// Continuations may run inside a replica turn, so they must not block.
    ///
    /// - Parameters:
    ///   - reservation: the share of the window for proposals that large messages have been granted.
    ///   - submitted: gets the identifier with which to cancel a lease request.
    package func perform(
        _ change: ConsumerRequest,
        key: IdempotencyKey? = nil,
        leasing lease: NextLease? = nil,
        reservation: MemoryReservation? = nil,
        then next: @escaping @Sendable (ConsumerResult, _ copies: Int) throws -> Void,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) },
        submitted: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) {
        let bytes = change.messageSizes.reduce(0, +)
        if reservation == nil, node.log.needsWindow(bytes: bytes) {
            return node.log.reserveWindow(bytes: bytes, of: pending) {
                perform(change, key: key, leasing: lease, reservation: $0, then: next, otherwise: recover)
            }
        }
        access.authorize(change, alsoLeases: lease != nil) { permitted, mayLease in
            if !mayLease { lease?.completion(.success(.leased([]), copies: 0)) }
            let allowed = mayLease ? lease : nil
            let id = replica.perform(
                permitted,
                key: key,
                copies: copies,
                hold: pending.hold,
                next: allowed,
                forwarder: request.header(.forwardedBy)
            ) { outcome in
                reservation?.correct(to: 0)
                queues.activity.record(change, outcome, holder: caller.token?.claims.slotHolder, at: now)
                switch outcome {
                case .success(let result, let copies): run { try next(result, copies) }
                case .failure(.stateFull): run { throw Problem(stateFull: replica.recentConsumers) }
                case .failure(.updateRejected(let rejection)): run { throw rejection.error }
                case .failure(let error): run { try recover(error) }
                case .notAccepted(let reason): node.relay.settle(pending, after: reason)
                }
            }
            submitted(id)
        }
    }
}

/// One job within a `ConsumerAttempt`.
protocol AttemptPart: Sendable {
    var step: ConsumerAttempt { get }
}

extension AttemptPart {
    var queues: QueueContext { step.queues }
    var node: NodeContext { step.node }
    var replica: any QueueReplica { step.replica }
    var caller: Caller { step.caller }
    var pending: PendingRequest { step.pending }
    var request: Request { step.request }
    var now: Timestamp { step.now }
}
