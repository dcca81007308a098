import HTTPAPI
import HTTPServer
import Raft
import Replica

/// Administrative requests: membership, leadership and revocations.
struct AdministrationHandler: Sendable {
    let relay: Relay
    let lifecycle: Lifecycle
    let origins: OriginPolicy
    let pusher: Pusher?

    var configuration: APIConfiguration { relay.configuration }
    var replica: any ReplicaService { relay.replica }

    /// The body of a request that sends and accepts JSON.
    func fields(of call: RoutedRequest, _ names: [String], example: String) throws(Problem) -> JSONFields {
        let request = call.exchange.request
        try origins.requireJSON(request)
        try MediaType.requireAcceptsJSON(request)
        return try JSONFields(body: request.body, names: names, example: example)
    }

    /// Performs a change on the primary, forwarding it if necessary. Responds with 504 on timeout.
    func change(_ call: RoutedRequest, attempt: @escaping @Sendable (PendingRequest) -> Void) {
        let request = call.exchange.request
        let pending = PendingRequest(call.exchange, configuration: configuration, attempt: attempt)
        guard !lifecycle.isStopping else { return relay.settle(pending, after: .stopping) }
        call.exchange.park(until: configuration.requestTimeout) { Problem.timedOut.response(to: request) }
        pending.attempt(pending)
    }
}
