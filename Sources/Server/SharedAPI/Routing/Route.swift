package import HTTPTypes
import TandemHTTPServer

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
        /// A routine write that ends or extends leases. See `RoutedRequest.settlesLease`.
        case settlement
        /// A read that ignores unknown parameters, such as the cache buster of a monitor.
        case monitor
    }

    let method: HTTPRequest.Method
    let path: PathTemplate
    /// The query parameters that it supports.
    let parameters: [String]
    /// Query parameters that make the request a long poll or a stream.
    let lastingParameters: [String]
    let kind: Kind
    let requirement: Requirement
    /// Whether the audit log has a line for every call, and not only for denials.
    let isAudited: Bool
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
        query parameters: [String] = [],
        mayLast lastingParameters: [String] = [],
        _ handler: @escaping Handler
    ) {
        self.method = method
        self.path = PathTemplate(path)
        self.parameters = parameters
        self.lastingParameters = lastingParameters
        self.kind = kind
        self.requirement = requirement
        let isWrite = method != .get && method != .options
        isAudited = kind == .auditedRead || (kind == .standard && isWrite && requirement != .peer)
        isMetered = requirement != .nothing && kind != .send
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
