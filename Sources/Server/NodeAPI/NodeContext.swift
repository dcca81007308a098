package import Logging
import TandemMessageQueries
import TandemNodeRuntime
import TandemRaft
import TandemReplica
package import TandemSharedAPI

/// What the handlers of a node's routes share. It is a class because each request retains it until the response.
package final class NodeContext: Sendable {
    package let configuration: APIConfiguration
    package let replica: any ReplicaService
    package let relay: Relay
    package let lifecycle: Lifecycle
    package let authorizer: Authorizer?
    package let log: ReplicaLog
    package let messages: MessageHandler
    package let logger: Logger
    let server = HTTPServerReference()

    init(relay: Relay, lifecycle: Lifecycle, logger: Logger) {
        let replica = relay.replica
        configuration = relay.configuration
        self.replica = replica
        self.relay = relay
        self.lifecycle = lifecycle
        authorizer = relay.authorizer
        self.logger = logger
        log = ReplicaLog(relay: relay, lifecycle: lifecycle)
        messages = MessageHandler(
            configuration: configuration,
            log: log,
            origins: OriginPolicy(allowed: configuration.corsOrigins) { MemberOrigins(replica.status).contains($0) },
            authorizer: authorizer,
            logger: logger
        )
    }

    /// Whether to answer with this node's state, without a primary. A witness has none, so it treats such a request
    /// like any other.
    package func servesStale(_ call: RoutedRequest) throws(Problem) -> Bool {
        let consistency: Consistency? = try call.query.word("consistency")
        return consistency == .stale && replica.status.kind != .witness
    }

    /// Sets the request's timeout, and makes its first attempt. A stopping node serves only reads.
    package func start(_ pending: PendingRequest, wait: Duration = .zero, isRead: Bool = false) {
        guard isRead || !lifecycle.isStopping else { return relay.settle(pending, after: .stopping) }
        messages.park(pending.exchange, longer: wait)
        pending.attempt(pending)
    }

    package func requireSameHistory() throws(Problem) { if replica.status.historyDiffers { throw .historyDiffers } }

    func refuse(_ exchange: any Responder, _ failure: ReadFailure) {
        messages.refuse(exchange, failure, firstID: replica.status.firstID)
    }
}

/// The handler of one resource's routes, or a part of one.
protocol RouteHandler: Sendable {
    var node: NodeContext { get }
}

extension RouteHandler {
    var configuration: APIConfiguration { node.configuration }
    var replica: any ReplicaService { node.replica }
    var authorizer: Authorizer? { node.authorizer }
    var messages: MessageHandler { node.messages }
}
