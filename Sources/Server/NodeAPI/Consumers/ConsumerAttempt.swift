package import Consumers
package import HTTPAPI
package import HTTPServer
import HTTPTypes
import MessageQueries
package import Messaging
import Node
import Raft
package import Replica
import Security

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

    init(node: NodeContext, pending: PendingRequest, caller: Caller, copies: Int, wait: Duration) {
        values = Values(node: node, pending: pending, caller: caller)
        self.copies = copies
        self.wait = wait
    }

    var node: NodeContext { values.node }
    var pending: PendingRequest {
        get { values.pending }
        set { values = Values(node: node, pending: newValue, caller: caller) }
    }
    package var caller: Caller { values.caller }
    var replica: any ReplicaService { node.replica }
    package var request: Request { pending.exchange.request }
    package var now: Timestamp { replica.time }
    /// The first 64 bits of the cluster's id, which distinguish its message ids from those of other clusters.
    package var clusterPrefix: UInt64 { replica.status.clusterID?.high ?? 0 }
    package var allowsRemoveHandled: Bool { replica.status.format?.allows(.safeQueues) == true }
    package var contentBytesMax: Int { node.configuration.contentBytesMax }

    package func respond(_ render: @escaping @Sendable () -> Response) { pending.exchange.respond(with: render) }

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

    /// Takes from the caller's daily allowance. Only the primary does this, so the allowance is for the whole cluster.
    func charge(_ amount: Int, of quota: Quota, then next: @escaping @Sendable () throws -> Void) {
        guard caller.isLimited else { return run(next) }
        onPrimary {
            try node.authorizer?.take(amount, of: quota, from: caller, mayOverdraw: settlesLease)
            try next()
        }
    }

    /// Gets the consumer state after a read barrier.
    func read(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) {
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

    /// Continuations may run inside a replica turn, so they must not block.
    ///
    /// - Parameters:
    ///   - admission: the share of the window for proposals that large messages have been granted.
    ///   - submitted: gets the identifier with which to cancel a lease request.
    package func perform<Value>(
        _ change: TypedRequest<Value>,
        key: IdempotencyKey? = nil,
        leasing lease: NextLease? = nil,
        admission: MemoryReservation? = nil,
        then next: @escaping @Sendable (Value, _ copies: Int) throws -> Void,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) },
        submitted: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) {
        let bytes = change.untyped.messageSizes.reduce(0, +)
        if admission == nil, node.log.needsWindow(bytes: bytes) {
            return node.log.admit(bytes: bytes, of: pending) {
                perform(change, key: key, leasing: lease, admission: $0, then: next, otherwise: recover)
            }
        }
        authorize(change.untyped, alsoLeases: lease != nil) { permitted, mayLease in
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
                node.activity.record(change.untyped, outcome, holder: caller.token?.claims.slotHolder, at: now)
                switch outcome {
                case .success(let result, let copies): run { try next(change.value(of: result), copies) }
                case .failure(.stateFull): run { throw Problem(stateFull: replica.recentConsumers) }
                case .failure(.updateRejected(let rejection)): run { throw rejection.error }
                case .failure(let error): run { try recover(error) }
                case .notAccepted(let reason): node.relay.settle(pending, after: reason)
                }
            }
            submitted(id)
        }
    }

    /// Checks the scopes and limits that depend on the consumer's settings. The replica checks the recipient itself.
    ///
    /// - Parameter next: gets what is within the limits. An ack can lose its `next`, and a nack its reason, because
    ///   refusing them would make the job run again.
    private func authorize(
        _ change: ConsumerRequest,
        alsoLeases: Bool,
        then next: @escaping @Sendable (ConsumerRequest, _ mayLease: Bool) -> Void
    ) {
        guard case .consumer(let name, let operation, let visible) = change, caller.isLimited || !caller.has(.admin)
        else {
            return next(change, true)
        }
        switch operation {
        // These are checked by `updateRequest` and `storeOnce`.
        case .set, .change, .sendOnce: return next(change, true)
        default: break
        }
        settings(of: name) { settings in
            guard let settings, caller.mayView(settings.filter) else { return next(change, true) }
            try caller.requireConsume(settings.filter)
            try caller.require(operation, on: settings)
            if case .lease = operation { try requireLease(from: name, settings) }
            let permitted = ConsumerRequest.consumer(name, limitingText(of: operation, on: name), visible: visible)
            next(permitted, !alsoLeases || (try? requireLease(from: name, settings)) != nil)
        }
    }

    /// Drops the reason and the detail that exceed the caller's share or allowance.
    private func limitingText(of operation: ConsumerOperation, on name: ExactText) -> ConsumerOperation {
        switch operation {
        case .cancel(let ids, _?) where !hasSpaceForReasons(of: name): return .cancel(ids: ids)
        case .nack(let leases, let delay, let reason, let dead, let detail) where reason != nil || detail != nil:
            guard hasSpaceForReasons(of: name) else { return .nack(leases, delay: delay, dead: dead) }
            guard let detail, let authorizer = node.authorizer else { return operation }
            let bytes = min(detail.utf8.count, ConsumerLimits.detailBytesMax)
            let isPaid = (try? authorizer.take(bytes, of: .stored, from: caller)) != nil
            return isPaid ? operation : .nack(leases, delay: delay, reason: reason, dead: dead)
        default: return operation
        }
    }

    private func hasSpaceForReasons(of name: ExactText) -> Bool {
        guard caller.prefix != nil else { return true }
        let snapshot = replica.recentConsumers
        return (try? caller.requireShareOfProgress(for: name, in: snapshot, meter: node.progressMeter)) != nil
    }

    /// Checks the caller's debts and its shares of open messages.
    private func requireLease(from name: ExactText, _ settings: ConsumerSettings) throws(Problem) {
        guard caller.isLimited, let authorizer = node.authorizer else { return }
        if settings.deadTo != nil {
            for (payer, bytes) in node.copyMeter.collect(from: replica, leasing: name, by: caller) {
                try authorizer.charge(copiedBytes: bytes, to: payer)
            }
        }
        try authorizer.requireNoDebt(caller)
        guard caller.isTenant else { return }
        let snapshot = replica.recentConsumers
        try caller.requireShareOfOpenMessages(for: name, in: snapshot)
        try caller.requireShareOfProgress(for: name, in: snapshot, meter: node.progressMeter)
    }

    /// Atomically replaces a consumer's settings, or creates it, if the caller's scopes allow the change.
    ///
    /// - Parameter skipped: the unread messages that a new filter leaves out. With nil, the filter must not change.
    package func updateRequest(
        for name: ExactText,
        start: ConsumerOperation.Position,
        skipping skipped: Departures? = nil,
        _ change: @escaping @Sendable (ConsumerSettings?) throws -> ConsumerSettings
    ) -> TypedRequest<(Consumer, isNew: Bool)> {
        let recent = caller.isTenant ? replica.recentConsumers : nil
        let operation = TypedOperation.set(start: start, skipping: skipped) { current in
            do {
                let settings = try change(current)
                try caller.requireChange(of: name, from: current, to: settings)
                if let recent { try caller.requireShare(for: name, from: current, to: settings, in: recent) }
                return .success(settings)
            } catch {
                return .failure(.updateRejected(UpdateRejection(error)))
            }
        }
        return .consumer(name, operation)
    }
}
