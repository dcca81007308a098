import HTTPTypes
package import TandemBroker
package import TandemConsumers
import TandemFormat
package import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
package import TandemReplica
import TandemSecurity
package import TandemSharedAPI

/// One attempt at a request that may need the primary, shared by the native API and protocol adapters.
///
/// Each step calls its continuation on success. Otherwise it responds with the error, or forwards the whole request to
/// the primary, and drops the continuation. An error that a continuation throws becomes the response.
package struct ConsumerAttempt: Sendable {
    /// Every continuation captures the attempt, so a copy must retain only one object.
    private final class Values: Sendable {
        let node: NodeContext
        let pending: PendingRequest
        let caller: Caller

        init(node: NodeContext, pending: PendingRequest, caller: Caller) {
            self.node = node
            self.pending = pending
            self.caller = caller
        }
    }

    private var values: Values
    let copies: Int
    /// How long the request may wait for messages, from its arrival.
    package let wait: Duration
    /// See `RoutedRequest.settlesLease`.
    var settlesLease = false
    /// Whether the request has asked for this node's state, with or without a primary.
    var isStale = false

    init(node: NodeContext, pending: PendingRequest, caller: Caller, copies: Int, wait: Duration) {
        values = Values(node: node, pending: pending, caller: caller)
        self.copies = copies
        self.wait = wait
    }

    package var node: NodeContext { values.node }
    var pending: PendingRequest {
        get { values.pending }
        set { values = Values(node: node, pending: newValue, caller: caller) }
    }
    package var caller: Caller { values.caller }
    package var replica: any ReplicaService { node.replica }
    package var request: Request { pending.exchange.request }
    package var now: Timestamp { replica.time }
    /// The first 64 bits of the cluster's id, which distinguish its message ids from those of other clusters.
    package var clusterPrefix: UInt64 { replica.status.clusterID?.high ?? 0 }
    package var allowsRemoveHandled: Bool { replica.status.format?.allows(.safeQueues) == true }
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

    func run(_ step: () throws -> Void) {
        do { try step() } catch { fail(with: error) }
    }

    func fail(with error: any Error) {
        if let reason = error as? NotAccepted { return node.relay.settle(pending, after: reason) }
        guard let error = error as? any ResponseError else {
            return node.refuse(pending.exchange, error as? ReadFailure ?? .storage("\(error)"))
        }
        // Report an unknown outcome if an earlier attempt may have succeeded, because that could cause this error.
        pending.isInDoubt ? pending.refuse(.timedOut) : respond { error.response(to: request) }
    }

    func onPrimary(_ next: @escaping @Sendable () throws -> Void) {
        node.relay.onPrimary(pending) { run(next) }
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
        guard !node.activity.hasRecentChange, let consumer = replica.recentConsumers[name] else {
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
    ///   - admission: the share of the window for proposals that large messages have been granted.
    ///   - submitted: gets the identifier with which to cancel a lease request.
    package func perform(
        _ change: ConsumerRequest,
        key: IdempotencyKey? = nil,
        leasing lease: NextLease? = nil,
        admission: MemoryReservation? = nil,
        then next: @escaping @Sendable (ConsumerResult, _ copies: Int) throws -> Void,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) },
        submitted: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) {
        let bytes = change.messageSizes.reduce(0, +)
        if admission == nil, node.log.needsWindow(bytes: bytes) {
            return node.log.admit(bytes: bytes, of: pending) {
                perform(change, key: key, leasing: lease, admission: $0, then: next, otherwise: recover)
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
                admission?.correct(to: 0)
                node.activity.record(change, outcome, holder: caller.token?.claims.slotHolder, at: now)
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
    var node: NodeContext { step.node }
    var replica: any ReplicaService { step.replica }
    var caller: Caller { step.caller }
    var pending: PendingRequest { step.pending }
    var request: Request { step.request }
    var now: Timestamp { step.now }
}
