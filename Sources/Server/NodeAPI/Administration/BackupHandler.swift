import HTTPTypes
import TandemHTTPServer
import TandemNodeRuntime
import TandemSharedAPI

/// `GET /backup`. It is never forwarded: a node that can't serve it names the primary.
struct BackupHandler: RouteHandler {
    let node: NodeContext

    func backup(_ call: RoutedRequest) throws(Problem) {
        try node.requireSameHistory()
        let isStale = try node.servesStale(call)
        let exchange = try authorizer?.guardRead(call, staysOpen: true, outlastsExpiry: true) ?? call.exchange
        messages.park(exchange)
        replica.backup(hold: configuration.hold, isStale: isStale) { outcome in
            switch outcome {
            case .started(let session):
                let headers: HTTPFields = [
                    .contentType: "application/octet-stream",
                    .contentDisposition: "attachment; filename=tandem.backup",
                    .cacheControl: "no-store",
                ]
                let head = Response(status: .ok, headers: headers)
                Self.send(
                    session,
                    to: exchange.respondStreaming(head, heartbeat: [], every: MessageHandler.heartbeatInterval)
                )
            case .busy:
                let detail = "This node is serving another backup. Retry later, or use another node."
                exchange.refuse(Problem(.backupInProgress, detail, headers: [.retryAfter: "1"]))
            case .notAccepted(let reason):
                let status = replica.status
                let problem = Problem(reason.shown(to: exchange.request), knowing: status)
                exchange.refuse(problem.suggestingStaleRead(from: status))
            case .failed(let failure): node.refuse(exchange, failure)
            }
        }
    }

    /// Holds one frame at a time. If the client disconnects, the session is deallocated.
    private static func send(_ session: any BackupStream, to stream: any StreamWriting) {
        session.next { bytes, isLast in
            guard stream.write(bytes, holding: nil) else { return }
            guard isLast else { return stream.whenDrained { send(session, to: stream) } }
            session.confirmSent()
            stream.finish()
        }
    }
}
