package import Logging
import TandemHTTPServer

extension HTTPServer {
    /// Creates a server for a router's routes. It reports its own rejections as problems.
    package convenience init(
        _ configuration: APIConfiguration,
        router: Router,
        logger: Logger,
        connectionClosed: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        var server = configuration.server
        server.serverName = "tandem/\(configuration.version)"
        server.bodyBytesMax = configuration.bodyBytesMax
        server.bodyCopies = APIConfiguration.bodyCopies
        server.probePaths = ["/health", "/livez", "/readyz", "/metrics", "/status"]
        server.costlyParameter = "contains"
        server.mayIgnoreBody = { router.lookUp($0).route?.mayIgnoreBody == true }
        // Serve long polls and streams on separate loops, because a loop visits all its waiting connections after each
        // response.
        server.isStream = { target, accept in router.mayLast(target, accept: accept) }
        if router.authorizer != nil { server.admit = { router.admit($0) } }
        self.init(
            configuration: server,
            logger: logger,
            handler: { router.handle($0) },
            connectionClosed: connectionClosed,
            refusal: { refusal, request in
                let problem = Problem(refusal)
                if let request { router.report(problem, method: request.method, target: request.target) }
                var response = problem.response(instance: nil, outcome: problem.type.writeOutcome)
                if refusal == .tooManyConnections, request?.opensEventStream == true {
                    response = StreamFormat.retryLater
                }
                router.origins.addHeaders(to: &response, for: request?.origin)
                return response
            }
        )
    }
}

extension RequestSummary {
    /// Whether the request looks like that of an `EventSource`. Clients that also accept JSON understand a 503.
    fileprivate var opensEventStream: Bool { method == "GET" && accept == MediaType.events }
}
