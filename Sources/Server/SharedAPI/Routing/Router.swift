import HTTPTypes
package import Logging
package import TandemBroker
import TandemHTTPServer

/// Dispatches each request to its handler, or responds with an error if there is none.
package struct Router: Sendable {
    let routes: [Route]
    let authorizer: Authorizer?
    /// The protocol adapter, the route for its requests, and the cluster's clock.
    package var adapted: (adapter: any ProtocolAdapter, route: Route, now: @Sendable () -> Timestamp)? {
        didSet { measuredRoutes = routes + (adapted.map { [$0.route] } ?? []) }
    }
    /// Returns a more specific problem than 404 or 405 for a request that matches no route, if there is one.
    var unsupported: (@Sendable (Request) -> Problem?)?
    /// Is told the path's values of each request to a signed route that is refused before its handler runs.
    package var signedRequestRefused: (@Sendable ([String: String], Problem) -> Void)?
    private var measuredRoutes: [Route]
    private let hosts: HostPolicy
    private let clusters: ClusterCheck
    let origins: OriginPolicy
    private let log: RequestLog
    private let audit: AuditLog?
    /// Paths without variables, in table order (most frequent first). A linear search is cheaper than hashing.
    private let literals: [(path: ExactText, byteCount: Int, routes: [Route])]
    private let templates: [(template: PathTemplate, routes: [Route])]

    /// - Parameter cluster: the id of the cluster that the node belongs to.
    package init(
        routes: [Route],
        hosts: HostPolicy,
        origins: OriginPolicy = OriginPolicy(),
        authorizer: Authorizer?,
        logger: Logger,
        cluster: @escaping @Sendable () -> String? = { nil }
    ) {
        (self.routes, measuredRoutes) = (routes, routes)
        self.hosts = hosts
        self.authorizer = authorizer
        self.origins = origins
        log = RequestLog(logger: logger)
        audit = authorizer == nil ? nil : AuditLog(logger: logger)
        clusters = ClusterCheck(cluster: cluster)
        let byPath = Dictionary(grouping: routes, by: \.path)
        literals = routes.filter { route in route.path.isLiteral && byPath[route.path]?.first === route }
            .map { (ExactText($0.path.description), $0.path.description.utf8.count, byPath[$0.path] ?? []) }
        templates = byPath.filter { !$0.key.isLiteral }.map { (template: $0.key, routes: $0.value) }
    }

    /// Handles one request. The response may be sent later.
    func handle(_ exchange: any Responder) {
        let exchange = origins.addingHeaders(to: exchange)
        do throws(Problem) {
            try dispatch(exchange)
        } catch {
            report(error, method: exchange.request.method.rawValue, target: exchange.request.originForm)
            exchange.refuse(error)
        }
    }

    /// Reports a request that no handler sees. Nobody watches a provider's requests fail, so they must be counted.
    func report(_ problem: Problem, method: String, target: String) {
        guard let signedRequestRefused, let found = find(encoded: String(target.prefix { $0 != "?" })) else { return }
        guard found.routes.contains(where: { $0.requirement == .signature && $0.method.rawValue == method }) else {
            return
        }
        signedRequestRefused(found.pathValues, problem)
    }

    private static let mainRoutes =
        "The main routes are /messages, /status, /health (for monitors), /livez and /readyz (probes), /consumers "
        + "(queues), and /openapi.yaml, which lists all."

    typealias Match = (routes: [Route], pathValues: [String: String])

    /// Selects a route of the table, or the adapter's.
    private func dispatch(_ exchange: any Responder) throws(Problem) {
        let request = exchange.request
        let (route, found) = lookUp(request)
        guard isForAdapter(request, route), let (adapter, route, now) = adapted else {
            return try check(exchange, for: route, found)
        }
        guard let exchange = adapter.adapt(exchange, for: route, now: now(), audit: audit) else { return }
        do throws(Problem) {
            try check(exchange, for: route, ([route], [:]))
        } catch {
            exchange.refuse(error)
        }
    }

    /// The adapter gets the requests that it recognizes, if they match no route or the home page.
    private func isForAdapter(_ request: Request, _ route: Route?) -> Bool {
        (route == nil || request.path == "/") && adapted?.adapter.recognizes(request) == true
    }

    /// Checks the caller, the host and the cluster. Then it serves the route, or responds to a request without one.
    private func check(_ exchange: any Responder, for route: Route?, _ found: Match?) throws(Problem) {
        let request = exchange.request
        let method = request.routedMethod
        let caller = try caller(of: request, route, found)
        var exchange = exchange
        // Peers are identified by the contents of their requests, and not by a host name.
        if found?.routes.first?.requirement != .peer {
            try hosts.check(request)
            exchange = try clusters.check(exchange, isAnonymous: caller.isAnonymous)
        }
        if route == nil, let problem = unsupported?(request) { throw problem }
        guard let (candidates, pathValues) = found else {
            if request.path == "*", request.method == .options { return exchange.respond(routes.options) }
            throw Problem(.noSuchPath, "No endpoint matches \(request.path). \(Self.mainRoutes)")
        }
        // A preflight must succeed even where OPTIONS is a health check that fails.
        if method == .options, let preflight = origins.preflight(request, methods: candidates.methods) {
            return exchange.respond(preflight)
        }
        guard let route else {
            if method == .options { return exchange.respond(candidates.options) }
            let allowed = candidates.methods
            throw Problem(
                .methodNotAllowed,
                "\(request.path) does not support \(request.method). See the Allow header.",
                .init(allowed: allowed),
                headers: [.allow: allowed.joined(separator: ", ")]
            )
        }
        serve(exchange, route, (candidates, pathValues), by: caller)
    }

    /// Checks the query, and runs the handler. Every response is counted, and logged if request logging is enabled.
    private func serve(_ exchange: any Responder, _ route: Route, _ found: Match, by caller: Caller) {
        let request = exchange.request
        exchange.observe(with: route.observer)
        let logged = log.follow(exchange, on: route)
        let watched = watch(logged, route, found, by: caller)
        let (answering, isWatched) = (watched ?? logged, watched != nil)
        do throws(Problem) {
            let query = try Query(request.query, for: route)
            try request.requireNoLeadingPlus(for: route)
            let call = RoutedRequest(
                exchange: answering,
                pathValues: found.pathValues,
                query: query,
                caller: caller,
                settlesLease: route.settlesLease(request),
                siblings: found.routes,
                table: measuredRoutes
            )
            if !route.lastingParameters.isEmpty {
                let wait = try query.duration("wait", atMost: MessageSelection.waitMax)
                if let wait, wait > .zero {
                    exchange.observe(with: RouteMetrics.Observer(route.metrics, isLongPoll: true))
                }
            }
            if route.requirement != .peer, route.isWrite { try call.checkWritePreconditions() }
            guard let authorizer, authorizer.mustWait(caller, for: route.requirement) else {
                return run(route, call, isWatched: isWatched)
            }
            authorizer.awaitRevocations(for: answering) { run(route, call, isWatched: isWatched) }
        } catch {
            answering.refuse(error)
        }
    }

    /// Charges and audits the response, whichever thread or node produces it.
    ///
    /// - Returns: the responder that the handler must use; nil if the response needs neither.
    private func watch(_ exchange: any Responder, _ route: Route, _ found: Match, by caller: Caller) -> (any Responder)?
    {
        guard let authorizer, let audit else { return nil }
        let request = exchange.request
        let isAudited = route.isAudited(request)
        // Other calls, such as an operator's sends, can be denied only before their handlers return.
        let mayBeDeniedLater =
            route.requirement == .signature || caller.isLimited || (route.isMetered && caller.token != nil)
        guard isAudited || mayBeDeniedLater else { return nil }
        let action: @Sendable () -> AuditedAction = { route.action(of: request, pathValues: found.pathValues) }
        let followed = isAudited ? audit.follow(exchange, action(), by: caller) : exchange
        return TransformingResponder(exchange: followed) { response in
            if route.isMetered { authorizer.charge(response, to: request, of: caller) }
            guard response.status.code >= 400 else { return }
            authorizer.noteRefusal(in: response, of: caller)
            if !isAudited { audit.record(response, to: request, action(), by: caller) }
        }
    }

    /// - Parameter isWatched: whether the audit log already follows the response.
    private func run(_ route: Route, _ call: RoutedRequest, isWatched: Bool) {
        do throws(Problem) {
            try authorizer?.confirm(call)
            try route.handler(call)
        } catch {
            if !isWatched, let audit {
                let request = call.exchange.request
                let action = route.action(of: request, pathValues: call.pathValues)
                audit.record(error, of: request, action, by: call.caller)
            }
            call.exchange.refuse(error)
        }
    }

    /// Authorizes a request by its head, so that the server never buffers a body for an unauthorized client.
    func admit(_ head: Request) -> Admission {
        let (route, found) = lookUp(head)
        if isForAdapter(head, route), let adapted {
            return adapted.adapter.admit(head, for: adapted.route, by: authorizer, audit: audit)
        }
        do throws(Problem) {
            let caller = try caller(of: head, route, found)
            var share = caller.memoryShare
            // A share for each request makes them compete within their group, so that stalled uploads are disconnected.
            if route?.requirement == .signature { share = MemoryShare(limit: 0, group: authorizer?.unverifiedMemory) }
            let admitted = AdmittedRequest(caller: caller, memoryShare: share)
            return route?.isWrite == true ? .accept(admitted) : .acceptWithoutBody(admitted)
        } catch {
            report(error, method: head.method.rawValue, target: head.originForm)
            var response = error.response(to: head)
            origins.addHeaders(to: &response, for: head.header(.origin))
            route?.metrics.count(status: response.status.code, after: .zero, isLongPoll: false)
            log.record(response, to: head, on: route, after: .zero)
            return .refuse(response)
        }
    }

    private func caller(of request: Request, _ route: Route?, _ found: Match?) throws(Problem) -> Caller {
        guard let authorizer else { return .unrestricted }
        if let caller = (request.attachment as? AdmittedRequest)?.caller { return caller }
        do throws(Problem) {
            let settlesLease = route?.settlesLease(request) ?? false
            return try authorizer.checkHead(request, for: route?.requirement ?? .nothing, settlesLease: settlesLease)
        } catch {
            guard let route else { throw error }
            let action = { route.action(of: request, pathValues: found?.pathValues ?? [:]) }
            audit?.record(error, of: request, action(), by: authorizer.identify(request))
            throw error
        }
    }

    /// Whether the request may be a long poll or a stream, based on its head.
    ///
    /// - Parameters:
    ///   - target: the request's target, as sent.
    ///   - accept: the `Accept` header.
    func mayLast(_ target: String, accept: String) -> Bool {
        let path = target.prefix { $0 != "?" }
        guard let route = find(String(path))?.routes.first(where: { !$0.lastingParameters.isEmpty }) else {
            return adapted?.adapter.mayLast(target) ?? false
        }
        let names = target.dropFirst(path.count + 1).split(separator: "&").map { $0.prefix { $0 != "=" } }
        return accept.contains(MediaType.events) || names.contains { route.lastingParameters.contains(String($0)) }
    }

    /// The request's route, and all routes of its path.
    func lookUp(_ request: Request) -> (route: Route?, found: Match?) {
        let (found, method) = (find(request), request.routedMethod)
        return (found?.routes.first { $0.method == method }, found)
    }

    private func find(_ request: Request) -> Match? {
        if let routes = literal(request.path) { return (routes, [:]) }
        guard request.target.utf8.contains(UInt8(ascii: "%")) else { return find(PathTemplate.split(request.path)) }
        return find(encoded: request.encodedPath)
    }

    /// A name can contain an encoded slash, so this splits the path before decoding it.
    private func find(encoded path: String) -> Match? {
        find(
            PathTemplate.split(path).map { part in
                PercentDecoding.decode(part, plusIsSpace: false).map { PathTemplate.Part($0.utf8) } ?? part
            }
        )
    }

    private func find(_ path: String) -> Match? { literal(path).map { ($0, [:]) } ?? find(PathTemplate.split(path)) }

    private func literal(_ path: String) -> [Route]? {
        let (path, byteCount) = (ExactText(path), path.utf8.count)
        let index: Int? = literals.indices.first { literals[$0].byteCount == byteCount && literals[$0].path == path }
        return index.map { literals[$0].routes }
    }

    private func find(_ segments: [PathTemplate.Part]) -> Match? {
        for index in templates.indices {
            if let pathValues = templates[index].template.match(segments) {
                return (templates[index].routes, pathValues)
            }
        }
        return nil
    }
}

/// Passes the result of `Router.admit` on to the complete request. It is a class because that makes the cast cheap.
final class AdmittedRequest: MemoryOwner {
    /// Nil for an adapter's request, which is authenticated once it is complete.
    let caller: Caller?
    let memoryShare: MemoryShare?

    init(caller: Caller?, memoryShare: MemoryShare?) {
        self.caller = caller
        self.memoryShare = memoryShare
    }
}

extension Request {
    fileprivate var routedMethod: HTTPRequest.Method { method == .head ? .get : method }
}
