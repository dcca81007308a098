import HTTPServer
import HTTPTypes
import Node
import Security

/// `GET /`: an introduction, for people who open the address in a browser or ask with curl.
struct HomeHandler: Sendable {
    let replica: any ReplicaService
    let health: HealthHandler
    let version: String
    let isSecured: Bool

    func page(_ call: RoutedRequest) throws(Problem) {
        var page = HomePage(
            replica.status,
            unreadiness: health.unreadiness(replica.status),
            version: version,
            isSecured: isSecured
        )
        if !call.caller.has(.status) { page.state = "This node requires TLS and a token." }
        let accept = call.exchange.request.header(.accept) ?? "*/*"
        let wantsHTML =
            MediaType.quality(of: "text/html", accepting: accept)
            > MediaType.quality(of: "text/plain", accepting: accept)
        call.exchange.respond(
            Response(
                status: .ok,
                headers: [
                    .contentType: wantsHTML ? "text/html; charset=utf-8" : "text/plain; charset=utf-8",
                    .cacheControl: "no-store",
                    .vary: "Accept",
                    .contentSecurityPolicy: "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
                ],
                body: Array((wantsHTML ? page.html : page.text).utf8)
            )
        )
    }
}

/// The introduction as text and as HTML.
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

    /// Links are relative, so that they work below any path under which a proxy may show the node.
    var html: String {
        """
        <!doctype html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width">
        <meta name="color-scheme" content="light dark">
        <title>\(title.htmlEscaped)</title>
        <style>body { font-family: sans-serif; margin: 2em } pre { overflow: auto }</style>
        </head>
        <body>
        <h1>\(title.htmlEscaped)</h1>
        <p>\(state.htmlEscaped)</p>
        <p>Send a message and read it back:</p>
        <pre>\(commands.htmlEscaped)</pre>
        <ul>
        \(Self.links.map { "<li><a href=\"\($0.0)\">/\($0.0)</a>: \($0.1)</li>" }.joined(separator: "\n"))
        </ul>
        </body>
        </html>

        """
    }
}

extension String {
    /// The text, escaped for HTML and for quoted attributes.
    var htmlEscaped: String {
        reduce(into: "") { escaped, character in
            switch character {
            case "&": escaped += "&amp;"
            case "<": escaped += "&lt;"
            case ">": escaped += "&gt;"
            case "\"": escaped += "&quot;"
            case "'": escaped += "&#39;"
            default: escaped.append(character)
            }
        }
    }
}
