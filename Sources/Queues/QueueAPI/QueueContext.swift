import HTTPTypes
import TandemConsumers
import TandemHTTPServer
import TandemReplica
import TandemSharedAPI

/// What the handlers of this target's routes share. It is a class because each request retains it until the response.
final class QueueContext: Sendable {
    let node: NodeContext
    let replica: any QueueReplica
    let activity: ConsumerActivity
    let leaseReturn: LeaseReturn
    let progressMeter = ShareMeter { $0.progressBytes(inside: $1) }
    let sentKeyMeter = ShareMeter { $0.sentKeyBytes(inside: $1) }
    let copyMeter = CopyMeter()
    let scheduleSample = ScheduleSample()

    init(node: NodeContext, replica: any QueueReplica) {
        self.node = node
        self.replica = replica
        activity = ConsumerActivity(replica: replica)
        leaseReturn = LeaseReturn(relay: node.relay, replica: replica, logger: node.logger)
    }

    /// Calls `attempt` now, and again whenever the primary may have changed.
    ///
    /// - Parameter isRepeatable: whether the request may be forwarded again after its outcome became unknown.
    func begin(
        _ call: RoutedRequest,
        isRepeatable: Bool = false,
        alwaysForwards: Bool = false,
        extraHeaders: ExtraHeaders? = nil,
        attempt: @escaping @Sendable (ConsumerAttempt) throws -> Void
    ) throws(Problem) {
        let isRead = [.get, .head].contains(call.exchange.request.method)
        let copies = isRead ? 1 : try node.log.copies(call.query)
        let wait = try call.wait()
        let isStale = isRead ? try node.servesStale(call) : false
        let guarded = isRead || wait > .zero ? try node.authorizer?.guardRead(call, staysOpen: wait > .zero) : nil
        let exchange = guarded ?? call.exchange
        // If this node forwards the request, it must confirm or release the leases in the primary's response.
        let responder = isRead ? exchange : leaseReturn.watching(exchange)
        var pending = PendingRequest(responder, configuration: node.configuration, wait: wait) { [self] in
            var step = ConsumerAttempt(queues: self, pending: $0, caller: call.caller, copies: copies, wait: wait)
            step.settlesLease = call.settlesLease
            step.isStale = isStale
            step.run { try attempt(step) }
        }
        pending.isIdempotent = isRead || isRepeatable
        pending.acceptsStale = isRead && call.accepts(parameter: "consistency")
        pending.alwaysForwards = alwaysForwards
        pending.extraHeaders = extraHeaders
        node.start(pending, wait: wait, isRead: isRead)
    }

    /// Like `begin`, for a JSON route whose attempts are written as `async` code.
    func serve(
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
}

/// The handler of one resource's routes, or a part of one.
protocol QueueRouteHandler: Sendable {
    var queues: QueueContext { get }
}

extension QueueRouteHandler {
    var node: NodeContext { queues.node }
    var configuration: APIConfiguration { node.configuration }
    var replica: any QueueReplica { queues.replica }
    var authorizer: Authorizer? { node.authorizer }
    var messages: MessageHandler { node.messages }
}
