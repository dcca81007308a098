import HTTPTypes
import Logging
import TandemConsumers
package import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemReplica
package import TandemSharedAPI

/// What the handlers of a node's routes share. It is a class because each request retains it until the response.
package final class NodeContext: Sendable {
    package let configuration: APIConfiguration
    let replica: any ReplicaService
    let relay: Relay
    let lifecycle: Lifecycle
    let authorizer: Authorizer?
    package let activity: ConsumerActivity
    let leaseReturn: LeaseReturn
    let log: ReplicaLog
    let messages: MessageHandler
    let server: HTTPServerReference
    let logger: Logger
    let progressMeter = ShareMeter { $0.progressBytes(inside: $1) }
    let sentKeyMeter = ShareMeter { $0.sentKeyBytes(inside: $1) }
    let copyMeter = CopyMeter()
    let scheduleSample = ScheduleSample()

    init(relay: Relay, lifecycle: Lifecycle, activity: ConsumerActivity, server: HTTPServerReference, logger: Logger) {
        let replica = relay.replica
        configuration = relay.configuration
        self.replica = replica
        self.relay = relay
        self.lifecycle = lifecycle
        authorizer = relay.authorizer
        self.activity = activity
        self.server = server
        self.logger = logger
        leaseReturn = LeaseReturn(relay: relay, logger: logger)
        log = ReplicaLog(relay: relay, lifecycle: lifecycle)
        messages = MessageHandler(
            configuration: configuration,
            log: log,
            origins: OriginPolicy(allowed: configuration.corsOrigins) { MemberOrigins(replica.status).contains($0) },
            authorizer: authorizer,
            logger: logger
        )
    }

    /// Calls `attempt` now, and again whenever the primary may have changed.
    ///
    /// - Parameter isRepeatable: whether the request may be forwarded again after its outcome became unknown.
    package func begin(
        _ call: RoutedRequest,
        isRepeatable: Bool = false,
        alwaysForwards: Bool = false,
        attempt: @escaping @Sendable (ConsumerAttempt) throws -> Void
    ) throws(Problem) {
        let isRead = [.get, .head].contains(call.exchange.request.method)
        let copies = isRead ? 1 : try log.copies(call.query)
        let wait = try call.wait()
        let isStale = isRead ? try servesStale(call) : false
        let guarded = isRead || wait > .zero ? try authorizer?.guardRead(call, staysOpen: wait > .zero) : nil
        let exchange = guarded ?? call.exchange
        let responder = isRead ? exchange : leaseReturn.watching(exchange)
        var pending = PendingRequest(responder, configuration: configuration, wait: wait) { [self] in
            var step = ConsumerAttempt(node: self, pending: $0, caller: call.caller, copies: copies, wait: wait)
            step.settlesLease = call.settlesLease
            step.isStale = isStale
            step.run { try attempt(step) }
        }
        pending.isIdempotent = isRead || isRepeatable
        pending.alwaysForwards = alwaysForwards
        guard isRead || !lifecycle.isStopping else { return relay.settle(pending, after: .stopping) }
        messages.park(pending.exchange, longer: wait)
        pending.attempt(pending)
    }

    /// Like `begin`, for a JSON route whose attempts are written as `async` code.
    package func serve(
        _ call: RoutedRequest,
        isRepeatable: Bool = false,
        attempt: @escaping @Sendable (ConsumerAttempt) async throws -> Response
    ) throws(Problem) {
        try begin(call, isRepeatable: isRepeatable) { step in step.respondAsync { try await attempt(step) } }
    }

    /// Performs an operation on the consumer that the path names, and responds with its result.
    func perform<Value>(
        _ operation: TypedOperation<Value>,
        for call: RoutedRequest,
        isRepeatable: Bool = false,
        render: @escaping @Sendable (Value) -> Response
    ) throws(Problem) {
        let request = operation.on(try call.consumerName(), visible: call.caller.usableConsumers)
        try begin(call, isRepeatable: isRepeatable) { $0.respond(to: request, render: render) }
    }

    /// Whether to answer with this node's state, without a primary. A witness has none, so it treats such a request
    /// like any other.
    func servesStale(_ call: RoutedRequest) throws(Problem) -> Bool {
        let consistency: Consistency? = try call.query.word("consistency")
        return consistency == .stale && replica.status.kind != .witness
    }

    func requireSameHistory() throws(Problem) { if replica.status.historyDiffers { throw .historyDiffers } }

    func refuse(_ exchange: any Responder, _ failure: ReadFailure) {
        messages.refuse(exchange, failure, firstID: replica.status.firstID)
    }
}

/// The handler of one resource's routes, or a part of one.
package protocol RouteHandler: Sendable {
    var node: NodeContext { get }
}

extension RouteHandler {
    var configuration: APIConfiguration { node.configuration }
    var replica: any ReplicaService { node.replica }
    var authorizer: Authorizer? { node.authorizer }
    package var messages: MessageHandler { node.messages }
}
