import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemSharedAPI

/// Handles peer requests: replication, votes and bootstrap.
struct PeerHandler: Sendable {
    let replica: any ReplicaService
    /// The timeout for a peer's request, which may wait for a slow disk.
    let limit: Duration
    let reportedHealth = ReportedHealth()

    private static let hint = "Only nodes call this endpoint. To send a message, use POST /messages."

    func handle(_ call: RoutedRequest) throws(Problem) {
        let exchange = call.exchange
        let request = exchange.request
        let isReplicate = request.path == PeerPath.replicate
        let isBinary = isReplicate && request.hasHeader(.contentType, equalTo: CompactMediaType.name)
        if !isBinary || request.contentCoding != nil { try Self.requireJSON(request) }
        exchange.park(until: limit) {
            Problem(.timedOut, "The node timed out while processing the request.").response(instance: nil, outcome: nil)
        }
        let digest = request.header(ContentDigest.fieldName)
        let verdict = request.header(HealthVerdict.fieldName).flatMap(HealthVerdict.init(fieldValue:))
        replica.handleRPC(path: request.path, body: request.body, digest: digest) { response in
            switch response {
            case .answer(let body, let sender):
                exchange.tagConnection(sender.rawValue)
                if isReplicate { reportedHealth[sender] = verdict }
                guard !CompactFrame.matches(body) else {
                    return exchange.respond(Response(status: .ok, headers: CompactMediaType.headers, body: body))
                }
                let headers: HTTPFields = [
                    .contentType: MediaType.json, .cacheControl: "no-store",
                    ContentDigest.fieldName: ContentDigest.fieldValue(of: body),
                ]
                exchange.respond(Response(status: .ok, headers: headers, body: body))
            case .malformed(let reason):
                exchange.refuse(Problem(.badRequest, isReplicate ? "\(Self.hint) Cause: \(reason)" : reason))
            case .foreign(let reason): exchange.refuse(Problem(.foreignPeer, reason))
            case .unavailable(let reason): exchange.refuse(Problem(.peerNotReady, reason))
            }
        }
    }

    private static func requireJSON(_ request: Request) throws(Problem) {
        do throws(Problem) {
            try MediaType.requireJSON(request)
        } catch {
            var problem = error
            problem.detail = "\(hint) \(error.detail)"
            throw problem
        }
    }

    /// Reports that a connection tagged with a peer's name has closed.
    func connectionClosed(tag: String) {
        replica.connectionEnded(with: NodeID(tag))
    }
}
