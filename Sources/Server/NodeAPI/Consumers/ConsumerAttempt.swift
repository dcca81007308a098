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
import Threads

/// One attempt at a request about consumers, shared by the native API and protocol adapters.
///
/// Each step calls its continuation on success. Otherwise it responds with the error, or forwards the whole request to
/// the primary. An error that a continuation throws becomes the response.
package struct ConsumerAttempt: Sendable {
    /// Every continuation captures the attempt, so a copy must retain only one object.
    private final class Values: Sendable {
        let handler: ClientHandler
        let pending: PendingRequest
        let caller: Caller

        init(handler: ClientHandler, pending: PendingRequest, caller: Caller) {
            self.handler = handler
            self.pending = pending
            self.caller = caller
        }
    }

    private var values: Values
    let copies: Int
    /// How long the request may wait for messages, from its arrival.
    package let wait: Duration
    /// See `RoutedRequest.settlesLease`.
    fileprivate(set) var settlesLease = false

    init(handler: ClientHandler, pending: PendingRequest, caller: Caller, copies: Int, wait: Duration) {
        values = Values(handler: handler, pending: pending, caller: caller)
        self.copies = copies
        self.wait = wait
    }

    var handler: ClientHandler { values.handler }
    var pending: PendingRequest {
        get { values.pending }
        set { values = Values(handler: handler, pending: newValue, caller: caller) }
    }
    package var caller: Caller { values.caller }
    var replica: any ReplicaService { handler.replica }
    package var request: Request { pending.exchange.request }
    package var now: Timestamp { replica.time }
    /// The first 64 bits of the cluster's id, which distinguish its message ids from those of other clusters.
    package var clusterPrefix: UInt64 { replica.status.clusterID?.high ?? 0 }
    package var contentBytesMax: Int { handler.configuration.contentBytesMax }

    package func respond(_ render: @escaping @Sendable () -> Response) { pending.exchange.respond(with: render) }

    func run(_ step: () throws -> Void) {
        do {
            try step()
        } catch let error as any ResponseError {
            // Report an unknown outcome if an earlier attempt may have succeeded, because that could cause this error.
            pending.isInDoubt ? pending.refuse(.timedOut) : respond { error.response(to: request) }
        } catch {
            handler.refuse(pending.exchange, error as? ReadFailure ?? .storage("\(error)"))
        }
    }

    func onPrimary(_ next: @escaping @Sendable () throws -> Void) {
        handler.relay.onPrimary(pending) { run(next) }
    }

    /// Takes from the caller's daily allowance. Only the primary does this, so the allowance is for the whole cluster.
    func charge(_ amount: Int, of quota: Quota, then next: @escaping @Sendable () throws -> Void) {
        guard caller.isLimited else { return run(next) }
        onPrimary {
            try handler.authorizer?.take(amount, of: quota, from: caller, mayOverdraw: settlesLease)
            try next()
        }
    }

    /// Gets the consumer state after a read barrier.
    package func read(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) {
        replica.read(hold: pending.hold) { outcome in
            if case .notAccepted(let reason) = outcome { return handler.relay.settle(pending, after: reason) }
            readStale(next)
        }
    }

    /// Like `read`, for a request that also needs what only the primary has in memory.
    func readOnPrimary(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) { onPrimary { read(next) } }

    func readStale(_ next: @escaping @Sendable (ConsumerSnapshot) throws -> Void) {
        replica.consumerSnapshot { snapshot in
            guard let snapshot else { return handler.relay.settle(pending, after: .forming) }
            run {
                try handler.requireSameHistory()
                try next(snapshot)
            }
        }
    }

    /// Gets a consumer's settings on the primary. This avoids the read barrier unless settings have just changed.
    package func settings(of name: ExactText, _ next: @escaping @Sendable (ConsumerSettings?) throws -> Void) {
        guard !handler.activity.hasRecentChange, let consumer = replica.recentConsumers[name] else {
            return read { try next($0[name]?.settings) }
        }
        run { try next(consumer.settings) }
    }

    package func countUnread(
        of consumer: Consumer,
        in snapshot: ConsumerSnapshot,
        _ next: @escaping @Sendable (Int) -> Void
    ) {
        let reader = BacklogReader(replica: replica, snapshot: snapshot)
        reader.countUnread(of: consumer) { result in run { next(try result.get().backlog.unread) } }
    }

    /// Counts a consumer's messages that were stored at or after `moment`.
    package func countMessages(
        of consumer: Consumer,
        since moment: Timestamp,
        in snapshot: ConsumerSnapshot,
        _ next: @escaping @Sendable (Int) -> Void
    ) {
        let reader = BacklogReader(replica: replica, snapshot: snapshot)
        replica.place(before: moment, through: snapshot.log.applied) { place in
            run {
                let query: MessageQuery = reader.query(for: consumer, after: max(try place.get(), consumer.after))
                reader.count(query) { result in run { next(try result.get().count) } }
            }
        }
    }

    /// Runs a query of a `ConsumerSnapshot` that reads the records of schedules.
    package func readSchedules<Value: Sendable>(
        _ query: @escaping @Sendable (RecordLookup) throws -> Value,
        then next: @escaping @Sendable (Value) throws -> Void
    ) {
        // Stop a multi-step request after its deadline, because the client has already been told to retry.
        guard .now < pending.answerBy else { return pending.refuse(.timedOut) }
        replica.readSchedules(query) { result in run { try next(result.get()) } }
    }

    /// Measures the first consumer, and as many others as the request has time for.
    func backlogs(
        of consumers: ArraySlice<Consumer>,
        in snapshot: ConsumerSnapshot,
        _ next: @escaping @Sendable ([Backlog]) -> Void
    ) {
        let deadline = MonotonicInstant.now + (pending.answerBy - .now) / 4
        let reader = BacklogReader(replica: replica, snapshot: snapshot)
        reader.backlogs(of: consumers, until: deadline) { result in run { next(try result.get()) } }
    }

    /// Reads messages in order until they fill a page. `next` gets nil for those that are deleted or expired.
    func messages(
        _ ids: [UInt64],
        bytesMax: Int = MessageQuery.usualBytesMax,
        found: [Message?] = [],
        bytes: Int = 0,
        _ next: @escaping @Sendable ([Message?]) -> Void
    ) {
        guard found.count < ids.count, bytes < bytesMax else { return next(found) }
        replica.message(id: ids[found.count]) { result in
            run {
                let message: Message? = if case .failure(.expired) = result { nil } else { try result.get() }
                let bytes = bytes + (message?.contentBytes ?? 0)
                messages(ids, bytesMax: bytesMax, found: found + [message], bytes: bytes, next)
            }
        }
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
        if admission == nil, handler.log.needsWindow(bytes: bytes) {
            return handler.log.admit(bytes: bytes, of: pending) {
                perform(change, key: key, leasing: lease, admission: $0, then: next, otherwise: recover)
            }
        }
        authorize(change, alsoLeases: lease != nil) { permitted, mayLease in
            if !mayLease { lease?.completion(.success(.leased([]), copies: 0)) }
            let allowed = mayLease ? lease : nil
            let id = replica.perform(permitted, key: key, copies: copies, hold: pending.hold, next: allowed) {
                outcome in
                admission?.correct(to: 0)
                handler.activity.record(change, outcome, holder: caller.token?.claims.slotHolder, at: now)
                switch outcome {
                case .success(let result, let copies): run { try next(result, copies) }
                case .failure(.stateFull): run { throw Problem(stateFull: replica.recentConsumers) }
                case .failure(.updateRejected(let rejection)): run { throw rejection.error }
                case .failure(let error): run { try recover(error) }
                case .notAccepted(let reason): handler.relay.settle(pending, after: reason)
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
        // These two are checked by `update` and `storeOnce`.
        if case .set = operation { return next(change, true) }
        if case .sendOnce = operation { return next(change, true) }
        settings(of: name) { settings in
            guard let settings, caller.mayConsume(settings.filter) else { return next(change, true) }
            try caller.require(operation, on: settings)
            if case .lease = operation { try requireLease(from: name, settings) }
            if case .nack(let leases, let delay, _?, let dead) = operation, !hasSpaceForReasons(of: name) {
                return next(.consumer(name, .nack(leases, delay: delay, dead: dead), visible: visible), true)
            }
            next(change, !alsoLeases || (try? requireLease(from: name, settings)) != nil)
        }
    }

    private func hasSpaceForReasons(of name: ExactText) -> Bool {
        guard caller.prefix != nil else { return true }
        let snapshot = replica.recentConsumers
        return (try? caller.requireShareOfProgress(for: name, in: snapshot, meter: handler.progressMeter)) != nil
    }

    /// Checks the caller's debts and its shares of open messages.
    private func requireLease(from name: ExactText, _ settings: ConsumerSettings) throws(Problem) {
        guard caller.isLimited, let authorizer = handler.authorizer else { return }
        if settings.deadTo != nil {
            for (payer, bytes) in handler.copyMeter.collect(from: replica, leasing: name, by: caller) {
                try authorizer.charge(copiedBytes: bytes, to: payer)
            }
        }
        try authorizer.requireNoDebt(caller)
        guard caller.isTenant else { return }
        let snapshot = replica.recentConsumers
        try caller.requireShareOfOpenMessages(for: name, in: snapshot)
        try caller.requireShareOfProgress(for: name, in: snapshot, meter: handler.progressMeter)
    }

    /// Atomically replaces a consumer's settings, or creates it, if the caller's scopes allow the change.
    package func update(
        _ name: ExactText,
        start: ConsumerOperation.Position,
        _ change: @escaping @Sendable (ConsumerSettings?) throws -> ConsumerSettings,
        then next: @escaping @Sendable (ConsumerResult, _ copies: Int) throws -> Void
    ) {
        let recent: ConsumerSnapshot? = caller.isTenant ? replica.recentConsumers : nil
        let operation = ConsumerOperation.set(start: start) { current in
            do {
                let settings = try change(current)
                try caller.requireChange(of: name, from: current, to: settings)
                if let recent { try caller.requireShare(for: name, from: current, to: settings, in: recent) }
                return .success(settings)
            } catch {
                return .failure(.updateRejected(UpdateRejection(error)))
            }
        }
        perform(.consumer(name, operation), then: next)
    }
}

extension ClientHandler {
    /// Calls `attempt` now, and again whenever the primary may have changed.
    ///
    /// - Parameter isRepeatable: whether the request may be forwarded again after its outcome became unknown.
    func begin(
        _ call: RoutedRequest,
        isRepeatable: Bool = false,
        alwaysForwards: Bool = false,
        attempt: @escaping @Sendable (ConsumerAttempt) throws -> Void
    ) throws(Problem) {
        let isRead = [.get, .head].contains(call.exchange.request.method)
        let copies = isRead ? 1 : try log.copies(call.query)
        let wait = try call.wait()
        let guarded = isRead || wait > .zero ? try authorizer?.guardRead(call, staysOpen: wait > .zero) : nil
        let exchange = guarded ?? call.exchange
        let responder = isRead ? exchange : leaseReturn.watching(exchange)
        var pending = PendingRequest(responder, configuration: configuration, wait: wait) { [self] in
            var step = ConsumerAttempt(handler: self, pending: $0, caller: call.caller, copies: copies, wait: wait)
            step.settlesLease = call.settlesLease
            step.run { try attempt(step) }
        }
        pending.isIdempotent = isRead || isRepeatable
        pending.alwaysForwards = alwaysForwards
        guard isRead || !lifecycle.isStopping else { return relay.settle(pending, after: .stopping) }
        messages.park(pending.exchange, longer: wait)
        pending.attempt(pending)
    }
}
