package import HTTPTypes
import TandemHTTPServer

/// An entry in the `Routes` table: a method and path, its query parameters, and its handler.
package final class Route: Sendable {
    /// Starts handling a request. A thrown error becomes the response. Otherwise the handler responds, now or later.
    package typealias Handler = @Sendable (RoutedRequest) throws(Problem) -> Void

    enum Audience: Hashable, Sendable {
        /// Any client that uses an allowed host name.
        case clients
        /// Members of the cluster, which are identified by the contents of their requests.
        case peers
    }

    let method: HTTPRequest.Method
    let path: PathTemplate
    /// The query parameters that it supports.
    let parameters: [String]
    /// Query parameters that a later version will support.
    let laterParameters: [String]
    /// Query parameters that make the request a long poll or a stream.
    let lastingParameters: [String]
    /// Whether it tolerates other parameters, such as the cache buster of a monitor.
    let ignoresUnknownParameters: Bool
    let requirement: Requirement
    let audience: Audience
    /// Whether the audit log has a line for every call, and not only for denials.
    let isAudited: Bool
    /// Whether the subject pays for the response. That of `POST /messages` only repeats what it has paid for.
    let isMetered: Bool
    /// Whether it ends or extends leases.
    let settlesLease: Bool
    let handler: Handler
    let metrics = RouteMetrics()
    let observer: RouteMetrics.Observer

    private static let monitoredPaths: Set<String> = ["/status", "/health", "/livez", "/readyz"]
    private static let settlingPaths = Set(["ack", "nack", "release", "extend"].map { "/consumers/{name}/\($0)" })
    /// The writes of everyday work. Every other write is audited, so that a new route is never forgotten.
    private static let routineWrites = settlingPaths.union(Routes.sendPaths).union([
        "/", "/hooks/{name}", "/consumers/{name}/lease", "/preview",
    ])

    /// Define an OPTIONS route only if it must do more than list the path's methods, which `Router` does by default.
    package init(
        _ method: HTTPRequest.Method,
        _ path: String,
        needs requirement: Requirement,
        query parameters: [String] = [],
        later laterParameters: [String] = [],
        mayLast lastingParameters: [String] = [],
        _ handler: @escaping Handler
    ) {
        self.method = method
        self.path = PathTemplate(path)
        self.parameters = parameters
        self.laterParameters = laterParameters
        self.lastingParameters = lastingParameters
        ignoresUnknownParameters = Self.monitoredPaths.contains(path)
        self.requirement = requirement
        audience = requirement == .peer ? .peers : .clients
        let isRoutine = method == .post ? Self.routineWrites.contains(path) : [.get, .options].contains(method)
        isAudited = path == "/backup" || (requirement != .peer && !isRoutine)
        isMetered = requirement != .nothing && (method != .post || !Routes.sendPaths.contains(path))
        settlesLease = Self.settlingPaths.contains(path)
        self.handler = handler
        observer = RouteMetrics.Observer(metrics, isLongPoll: false)
    }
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
