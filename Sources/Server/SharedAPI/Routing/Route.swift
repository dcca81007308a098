package import HTTPTypes
package import TandemHTTPServer

/// An entry in the `Routes` table: a method and path, its query parameters, and its handler.
package final class Route: Sendable {
    /// Starts handling a request. A thrown error becomes the response. Otherwise the handler responds, now or later.
    package typealias Handler = @Sendable (RoutedRequest) throws(Problem) -> Void

    package enum Kind: Sendable {
        /// A read, which is not audited, or a write, which is.
        case standard
        case auditedRead
        /// A write of everyday work, which is not audited.
        case routine
        /// A routine write whose response is free, because it only repeats what the subject has paid for.
        case send
        /// A routine write that is safe to handle without its body, because every field has a default.
        case lease
        /// A routine write that ends or extends leases. See `RoutedRequest.settlesLease`.
        case settlement
        /// A read that ignores unknown parameters, such as the cache buster of a monitor.
        case monitor
    }

    /// What a request's body holds. The logs must not quote messages.
    package enum Body: Sendable {
        case settings, messages
        /// A list of requests, which are the audit targets. They can define recurring messages.
        case changes
    }

    let method: HTTPRequest.Method
    let path: PathTemplate
    /// The query parameters that it supports.
    let parameters: [String]
    /// Query parameters that make the request a long poll or a stream.
    let lastingParameters: [String]
    let kind: Kind
    let requirement: Requirement
    let body: Body
    private let operations: (any OperationClassifier)?
    /// Whether the subject pays for the response.
    let isMetered: Bool
    let handler: Handler
    let metrics = RouteMetrics()
    let observer: RouteMetrics.Observer

    /// Define an OPTIONS route only if it must do more than list the path's methods, which `Router` does by default.
    package init(
        _ method: HTTPRequest.Method,
        _ path: String,
        needs requirement: Requirement,
        as kind: Kind = .standard,
        body: Body = .settings,
        query parameters: [String] = [],
        mayLast lastingParameters: [String] = [],
        operations: (any OperationClassifier)? = nil,
        _ handler: @escaping Handler
    ) {
        self.method = method
        self.path = PathTemplate(path)
        self.parameters = parameters
        self.lastingParameters = lastingParameters
        self.kind = kind
        self.requirement = requirement
        self.body = body
        self.operations = operations
        isMetered = requirement != .nothing && kind != .send
        self.handler = handler
        observer = RouteMetrics.Observer(metrics, isLongPoll: false)
    }

    var isWrite: Bool { method != .get && method != .options }
    var mayIgnoreBody: Bool { kind == .lease }

    /// Whether the audit log has a line for this call, even if it is not denied.
    func isAudited(_ request: Request) -> Bool {
        let kind = operations?.kind(of: request) ?? kind
        return kind == .auditedRead || (kind == .standard && isWrite && requirement != .peer)
    }

    func settlesLease(_ request: Request) -> Bool { (operations?.kind(of: request) ?? kind) == .settlement }

    func action(of request: Request, pathValues: [String: String] = [:]) -> AuditedAction {
        operations?.action(of: request) ?? AuditedAction(self, request, pathValues: pathValues)
    }
}

/// Describes each request of a route that serves several operations, as that of a protocol adapter does.
package protocol OperationClassifier: Sendable {
    func kind(of request: Request) -> Route.Kind
    func action(of request: Request) -> AuditedAction
}

/// A request that has been matched to a route.
package struct RoutedRequest: Sendable {
    package var exchange: any Responder
    /// The values of the path template's variables.
    package let pathValues: [String: String]
    package let query: Query
    package let caller: Caller
    /// If true, no rate or allowance refuses the call. What exceeds them delays the caller's next lease.
    package var settlesLease: Bool
    /// Every route with the same path.
    let siblings: [Route]
    /// Every route.
    package let table: [Route]

    /// Whether the request's route supports a query parameter.
    package func accepts(parameter: String) -> Bool {
        let method: HTTPRequest.Method = exchange.request.method == .head ? .get : exchange.request.method
        return siblings.contains { $0.method == method && $0.parameters.contains(parameter) }
    }
}

extension [Route] {
    /// The methods of a path, in the order of the table. GET implies HEAD, and every path has OPTIONS.
    var methods: [String] {
        var methods: [String] = []
        for route in self where route.method != .options && !methods.contains(route.method.rawValue) {
            methods.append(route.method.rawValue)
            if route.method == .get { methods.append(HTTPRequest.Method.head.rawValue) }
        }
        return methods + [HTTPRequest.Method.options.rawValue]
    }

    /// The response to OPTIONS.
    var options: Response {
        Response(status: .noContent, headers: [.allow: methods.joined(separator: ", ")])
    }
}
