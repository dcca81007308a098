import HTTPTypes
package import TandemHTTPServer

/// Which web pages may use this node: those served by the cluster's members, and those from origins that the operator
/// allows (CORS, WHATWG Fetch §3.2). Non-browser clients send no `Origin`.
package struct OriginPolicy: Sendable {
    private let allowed: Set<String>
    private let isMemberOrigin: @Sendable (String) -> Bool
    private var allowsAll: Bool { allowed.contains("*") }

    /// - Parameters:
    ///   - allowed: such as `https://app.example.com`; `*` allows every page.
    ///   - isMemberOrigin: whether an origin belongs to a current member of the cluster.
    package init(allowed: [String] = [], isMemberOrigin: @escaping @Sendable (String) -> Bool = { _ in false }) {
        self.isMemberOrigin = isMemberOrigin
        self.allowed = Set(allowed.map { $0.lowercased() })
    }

    private static let exposed =
        "Consistency, Durability, ETag, Idempotency-Replayed, Link, Location, Preference-Applied, Primary, "
        + "Retry-After, Tandem-Cluster, Last-Event-ID, RateLimit, WWW-Authenticate"
    private static let requestFields =
        "Accept, Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Last-Event-ID, Prefer, "
        + "Tandem-Cluster, traceparent, tracestate"

    /// Returns the responder to use. It adds CORS headers for an allowed origin, also to error responses.
    func addingHeaders(to exchange: any Responder) -> any Responder {
        let origin = exchange.request.header(.origin)
        guard !allowed.isEmpty || isMember(origin) else { return exchange }
        return TransformingResponder(exchange: exchange) { setHeaders(of: &$0, for: origin) }
    }

    /// Adds CORS headers to a response from the HTTP server itself. If the server has not read the request's origin,
    /// this works only if a single origin is allowed.
    func addHeaders(to response: inout Response, for origin: String?) {
        guard !allowed.isEmpty || isMember(origin) else { return }
        setHeaders(of: &response, for: origin ?? (allowed.count == 1 ? allowed.first : nil))
    }

    private func isMember(_ origin: String?) -> Bool { origin.map(isMemberOrigin) ?? false }

    private func setHeaders(of response: inout Response, for origin: String?) {
        // Vary by origin, so that a browser does not reuse a cached response for another origin.
        if !allowsAll { response.headers.append(HTTPField(name: .vary, value: "Origin")) }
        guard allowsAll || origin.map({ allowed.contains($0.lowercased()) }) == true || isMember(origin) else { return }
        response.headers[.accessControlAllowOrigin] = allowsAll ? "*" : origin
        response.headers[.accessControlExposeHeaders] = Self.exposed
    }

    /// The response to a CORS preflight request; nil if the request is not one.
    func preflight(_ request: Request, methods: [String]) -> Response? {
        guard request.method == .options, let origin = request.header(.origin),
            request.header(.accessControlRequestMethod) != nil, !allowed.isEmpty || isMember(origin)
        else { return nil }
        // Allow any requested header. Libraries add their own, and access is decided by the origin.
        let requested = request.header(.accessControlRequestHeaders).map { ", \($0)" } ?? ""
        return Response(
            status: .noContent,
            headers: [
                .allow: methods.joined(separator: ", "),
                .accessControlAllowMethods: methods.joined(separator: ", "),
                .accessControlAllowHeaders: Self.requestFields + requested,
                .accessControlMaxAge: "7200",
            ]
        )
    }

    /// Checks that a body is JSON. The types that `curl -d` and `fetch` send by default count as JSON too, unless the
    /// request comes from a foreign page.
    package func requireJSON(_ request: Request) throws(Problem) {
        let header = request.header(.contentType)
        let isDefaultType =
            header != MediaType.json && MediaType.isClientDefault(header.flatMap { MediaType($0)?.name } ?? header)
        guard isDefaultType, request.contentCoding == nil else { return try MediaType.requireJSON(request) }
        try requireOwnPage(request)
    }

    /// Browsers send text and forms from any page without a preflight request. Such writes are accepted only from this
    /// node's own pages and from allowed origins.
    package func requireOwnPage(_ request: Request) throws(Problem) {
        guard let origin = request.header(.origin) else { return }
        let host = request.targetAuthority ?? request.header(.hostField)
        let isOwn = host != nil && HostPolicy.authority(ofURL: origin)?.lowercased() == host?.lowercased()
        guard isOwn || allowsAll || allowed.contains(origin.lowercased()) else {
            throw Problem(.foreignPage, Self.explanation(ofRefused: origin, host: host))
        }
    }

    private static func explanation(ofRefused origin: String, host: String?) -> String {
        if origin == "null" {
            return "The browser hid the page's origin, and sent Origin: null. Set the page's referrer policy to "
                + "strict-origin instead of no-referrer or same-origin. An HTTPS page must also send to an HTTPS URL. "
                + "Local files and sandboxed frames have no origin, so serve the page from a web server."
        }
        return "The request's Origin, \(origin), does not match its Host, \(host ?? "which is missing"). "
            + "Allow the origin with --cors-origin, or configure the proxy to preserve Host and its port."
    }
}
