import HTTPServer
import HTTPTypes
import Logging
import Node

/// Clients' requests: messages that they send and read. It is a class because every request keeps it until it is
/// answered.
final class ClientHandler: Sendable {
    let configuration: GatewayConfiguration
    let bodyLimits: MessageBody.Limits
    let replica: any ReplicaService
    let relay: Relay
    let lifecycle: Lifecycle
    let origins: OriginPolicy
    let authorizer: Authorizer?
    let activity: ConsumerActivity
    let logger: Logger
    /// Admits 8 MiB of large writes to the replica at a time. Copying more in one turn would delay its heartbeats.
    let proposalWindow = MemoryBudget(limit: 16 << 20)

    init(
        configuration: GatewayConfiguration,
        replica: any ReplicaService,
        relay: Relay,
        lifecycle: Lifecycle,
        origins: OriginPolicy,
        authorizer: Authorizer?,
        activity: ConsumerActivity,
        logger: Logger
    ) {
        self.configuration = configuration
        bodyLimits = configuration.bodyLimits
        self.replica = replica
        self.relay = relay
        self.lifecycle = lifecycle
        self.origins = origins
        self.authorizer = authorizer
        self.activity = activity
        self.logger = logger
    }

    /// Answers 504 if nothing else has answered in time.
    ///
    /// - Parameter wait: how long the client itself wants to wait, in addition to the usual time.
    func park(_ exchange: any Responder, longer wait: Duration = .zero) {
        let request = exchange.request
        exchange.park(until: configuration.requestTimeout + wait) { Problem.timedOut.response(to: request) }
    }
}
