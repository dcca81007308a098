import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// `GET /`: the console for browsers, and a short introduction for other clients.
struct HomeHandler: RouteHandler {
    let node: NodeContext
    let health: HealthHandler

    func page(_ call: RoutedRequest) throws(Problem) {
        let accept = call.exchange.request.header(.accept) ?? "*/*"
        let wantsHTML =
            MediaType.quality(of: "text/html", accepting: accept)
            > MediaType.quality(of: "text/plain", accepting: accept)
        if wantsHTML { return call.exchange.respond(Console.page(for: call, members: MemberOrigins(replica.status))) }
        var page = HomePage(
            replica.status,
            unreadiness: health.unreadiness,
            version: configuration.version,
            isSecured: authorizer != nil
        )
        if !call.caller.has(.status) { page.state = "This node requires TLS and a token." }
        var response = Response.text(page.text)
        response.headers[.vary] = "Accept"
        response.headers[.contentSecurityPolicy] =
            "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"
        call.exchange.respond(response)
    }
}

/// The introduction as plain text.
struct HomePage {
    let title: String
    var state: String
    /// Commands to try.
    let commands: String

    private static let links = [
        ("status", "node and cluster status"), ("messages?order=desc", "the newest messages"),
        ("openapi.yaml", "the API specification"),
    ]

    init(_ status: ReplicaStatus, unreadiness: String?, version: String, isSecured: Bool) {
        title = "Tandem \(version), a fault-tolerant messaging server"
        let problems = status.problems.map(\.name.rawValue).joined(separator: ", ")
        state =
            "Node \(status.nodeID) (\(status.roleName)) is "
            + (unreadiness.map { "not ready: \($0)." } ?? "ready.")
            + (problems.isEmpty ? "" : " Problems: \(problems).")
        let url = isSecured ? status.url.replacing("http://", with: "https://") : status.url
        let curl = isSecured ? #"curl --cacert tandem.secret.ca.pem --oauth2-bearer "$TANDEM_TOKEN""# : "curl"
        commands = """
            \(curl) \(url)/messages -H "Content-Type: application/json" \\
                 -d '{"sender":"alice","recipient":"bob","content":"hello"}'
            \(curl) '\(url)/messages?recipient=bob'
            """
    }

    var text: String {
        """
        \(title)
        \(state)

        \(commands)

        \(Self.links.map { "/\($0.0): \($0.1)" }.joined(separator: "\n"))

        """
    }
}
