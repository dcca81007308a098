import HTTPServer
import HTTPTypes
import Node
import Raft

/// Peers' requests: replication, votes, and the forming of a cluster.
struct PeerHandler: Sendable {
    let replica: any ReplicaService
    /// How long a peer waits at most, for example for a slow disk.
    let limit: Duration

    func handle(_ call: RoutedRequest) throws(Problem) {
        let exchange = call.exchange
        try MediaType.requireJSON(exchange.request)
        exchange.park(until: limit) {
            Problem(.timedOut, "The node did not finish in time.").response(instance: nil, outcome: nil)
        }
        let request = exchange.request
        let digest = request.header(ContentDigest.fieldName)
        replica.handleRPC(path: request.path, body: request.body, digest: digest) { response in
            switch response {
            case .answer(let body, let sender):
                exchange.tagConnection(sender.rawValue)
                exchange.respond(
                    Response(
                        status: .ok,
                        headers: [
                            .contentType: MediaType.json, .cacheControl: "no-store",
                            ContentDigest.fieldName: ContentDigest.fieldValue(of: body),
                        ],
                        body: body
                    )
                )
            case .malformed(let reason): exchange.refuse(Problem(.badRequest, reason))
            case .foreign(let reason): exchange.refuse(Problem(.foreignPeer, reason))
            case .unavailable(let reason): exchange.refuse(Problem(.peerNotReady, reason))
            }
        }
    }

    /// Notes that a connection tagged with a peer's name has ended.
    func connectionClosed(tag: String) {
        replica.connectionEnded(with: NodeID(tag))
    }
}
