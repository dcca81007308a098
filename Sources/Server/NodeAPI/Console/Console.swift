import CTandemConsole
import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemSharedAPI

/// Serves the web console. Its files are public; the page sends a token with its API requests.
enum Console {
    private static let mediaTypes = [".css": "text/css", ".js": "text/javascript", ".svg": "image/svg+xml"]

    /// The response to a browser's `GET /`.
    static func page(for call: RoutedRequest, members: MemberOrigins) -> Response {
        guard let template = text(of: "index.html") else { preconditionFailure("index.html is not embedded") }
        let request = call.exchange.request
        let access = if case .unrestricted = call.caller { "open" } else { request.usesHTTPS ? "token" : "https" }
        // The host is safe to embed, because a parsed authority has no characters that are special in HTML.
        let host = (try? Authority(parsing: request.header(.hostField) ?? "").text) ?? ""
        let isMember = members.contains(request.clientURL("http://\(host)"))
        let html = template.replacing("{access}", with: access).replacing("{member}", with: isMember ? host : "")
        // List only the members' ports. Their hosts are not public, and CSP can't express IPv6 addresses.
        let peers = isMember ? members.ports.map { " *:\($0)" }.joined() : ""
        return Response(
            status: .ok,
            headers: [
                .contentType: "text/html; charset=utf-8", .cacheControl: "no-store", .vary: "Accept",
                .contentSecurityPolicy: "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                    + "connect-src 'self'\(peers); base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                    + "require-trusted-types-for 'script'; trusted-types 'none'",
            ],
            body: Array(html.utf8)
        )
    }

    /// `GET /console/{file}`.
    static func file(_ call: RoutedRequest) throws(Problem) {
        let name = call.pathValues["file"] ?? ""
        guard let type = mediaTypes.first(where: { name.hasSuffix($0.key) })?.value, let text = text(of: name) else {
            throw Problem(.noSuchPath, "The console has no file \(name). To use the console, open / in a browser.")
        }
        call.exchange.respond(.text(text, type: type, cacheControl: "no-cache"))
    }

    private static func text(of name: String) -> String? {
        name.utf8.contains(0) ? nil : cconsole_file(name).map { String(cString: $0) }
    }
}
