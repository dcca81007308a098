import HTTPTypes
package import Logging
import TandemHTTPServer
import TandemSecurity
import TandemThreads

/// The HTTP API for messages in an external engine. It is stateless, so any number can run side by side.
package final class StatelessGateway: Sendable {
    private let server: HTTPServer
    private let lifecycle = Lifecycle()
    private let credentials: Credentials
    private let logger: Logger
    private let reloader = WorkerThread(name: "tls-maintenance")
    private let stopping = Semaphore()

    package init(configuration: APIConfiguration, engine: any ExternalEngine, logger: Logger) {
        credentials = configuration.server.credentials
        self.logger = logger
        let origins = OriginPolicy(allowed: configuration.corsOrigins)
        let authorizer = Authorizer(
            configuration: configuration,
            authority: engine,
            reservedSuffix: GatewayLayout.deadLetterSuffix
        )
        let messages = MessageHandler(
            configuration: configuration,
            log: engine,
            origins: origins,
            authorizer: authorizer,
            logger: logger
        )
        let watch = HTTPServerReference()
        let reports = EngineReports(
            engine: engine,
            version: configuration.version,
            credentials: credentials,
            lifecycle: lifecycle,
            http: HTTPMetrics(server: watch, authorizer: authorizer)
        )
        let health = HealthHandler(
            lifecycle: lifecycle,
            verdict: { reports.verdict(of: engine.status) },
            checks: { [.init(name: "nats", failure: engine.status.unreadiness)] }
        )
        let routes =
            Self.routes(of: messages, engine: engine)
            + engine.consumerRoutes(messages: messages, authorizer: authorizer) + [
                Route(.get, "/status", needs: .scope(.status), as: .monitor, query: ["pretty"], reports.status),
                Route(.get, "/metrics", needs: .scope(.status), reports.metrics),
                Route(.get, "/", needs: .nothing, reports.home),
            ] + Routes.common(health: health, version: configuration.version)
        var router = Router(
            routes: routes,
            hosts: HostPolicy(configuration),
            origins: origins,
            authorizer: authorizer,
            logger: logger,
            // A constant cluster id, so that a client can't fail over between a Tandem cluster and a gateway.
            cluster: { "jetstream" }
        )
        router.unsupported = UnsupportedFeatures.problem(forUnrouted:)
        server = HTTPServer(configuration, router: router, logger: logger)
        watch.watch(server)
    }

    private static func routes(of messages: MessageHandler, engine: any ExternalEngine) -> [Route] {
        let scheduler = EngineScheduler(messages: messages, engine: engine)
        return Routes.messages(of: messages) { call throws(Problem) in
            try UnsupportedFeatures.check(call.query)
            try messages.send(call, scheduler: scheduler)
        } receive: { call throws(Problem) in
            var read = try messages.parse(call)
            try UnsupportedFeatures.check(call.query)
            try UnsupportedFeatures.check(read.selection)
            try messages.authorize(&read, of: call)
            messages.serve(read)
        } receiveOne: { call throws(Problem) in
            try UnsupportedFeatures.check(call.query)
            try messages.receiveOne(call)
        }
    }

    /// Starts listening. Throws the errors of `HTTPServer.start`.
    package func start() throws {
        _ = try server.start()
        guard credentials.mode != .off else { return }
        credentials.onChange { [logger] in logger.notice("reloaded the secret file") }
        reloader.start { [credentials, stopping, logger] in
            var known: [String] = []
            while !stopping.wait(atMost: .milliseconds(500)) {
                credentials.reload()
                let problems = credentials.problems.map(\.detail)
                for problem in problems where !known.contains(problem) { logger.warning("\(problem)") }
                known = problems
            }
        }
    }

    /// Fails readiness checks, gives requests in flight `grace` to finish, and closes all connections.
    package func stop(grace: Duration) {
        lifecycle.stop()
        server.drain(grace: grace)
        server.stop()
        stopping.signal()
        reloader.join()
    }
}

/// An engine stores messages with `deliver` like any other write.
private struct EngineScheduler: MessageScheduler {
    let messages: MessageHandler
    let engine: any ExternalEngine

    func schedule(_ write: MessageWrite, of call: RoutedRequest) throws(Problem) {
        messages.park(call.exchange)
        try engine.append(write)
    }
}
