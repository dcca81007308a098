package import Logging
import TandemAPI
import TandemHTTPClient
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
package import TandemSharedAPI

/// A node's HTTP interface for clients and peers.
package final class NodeServer: Sendable {
    private let server: HTTPServer
    private let client: HTTPClient
    /// Forwards long polls and streams to the primary.
    private let waitingClient: HTTPClient
    private let lifecycle = Lifecycle()
    private let router: Router
    private let pusher: (any PushWorker)?
    private let stallWatch: StallWatch
    private let adapter: (any ConsumerAdapter)?
    private let service: any ReplicaService

    /// - Parameters:
    ///   - service: the caller starts it, and stops it after `stop()`.
    ///   - moreRoutes: creates the routes of the targets on top of this one.
    ///   - makePusher: without a worker, the node stores push consumers but sends nothing.
    package init(
        configuration: APIConfiguration,
        service: any ReplicaService,
        adapter: (any ConsumerAdapter)? = nil,
        moreRoutes: (NodeContext) -> [Route] = { _ in [] },
        makePusher: (ConsumerActivity, Lifecycle) -> (any PushWorker)? = { _, _ in nil },
        logger: Logger
    ) {
        self.adapter = adapter
        self.service = service
        client = HTTPClient(
            name: "forward",
            connectionsPerHostMax: configuration.forwardConnectionsMax,
            pendingMax: configuration.forwardsMax,
            tls: configuration.server.credentials.peerTLS
        )
        // Limit forwarded long polls, because the primary needs most of its connections for other requests.
        let waitsMax = max(1, min(HTTPServer.waitingConnectionsMax, configuration.server.connectionsMax / 4))
        waitingClient = HTTPClient(
            name: "waits",
            connectionsPerHostMax: waitsMax,
            keptConnectionsMax: waitsMax,
            pendingMax: waitsMax,
            tls: configuration.server.credentials.peerTLS
        )
        let peers = PeerHandler(replica: service, limit: configuration.peerTimeout)
        let watch = HTTPServerReference()
        let activity = ConsumerActivity(replica: service)
        pusher = makePusher(activity, lifecycle)
        router = Self.router(
            configuration: configuration,
            replica: service,
            sender: client,
            waitingSender: waitingClient,
            peers: peers,
            lifecycle: lifecycle,
            adapter: adapter,
            moreRoutes: moreRoutes,
            watch: watch,
            activity: activity,
            pusher: pusher,
            logger: logger
        )
        var configuration = configuration
        configuration.server.peerPaths = PeerPath.all
        server = HTTPServer(configuration, router: router, logger: logger, connectionClosed: peers.connectionClosed)
        stallWatch = StallWatch(replica: service, server: server, lifecycle: lifecycle)
        watch.watch(server)
    }

    /// Starts listening. Throws the errors of `HTTPServer.start`, such as a port in use or a non-local address.
    ///
    /// - Returns: the bound port, which is useful if the configured port is 0.
    package func start() throws -> UInt16 {
        let port = try server.start()
        pusher?.start()
        adapter?.start(on: BackgroundAccess(replica: service, lifecycle: lifecycle))
        stallWatch.start()
        return port
    }

    /// Starts no more webhook requests, and waits until those in flight have finished and their results are stored.
    /// A node that shuts down calls this before it transfers leadership.
    package func finishPushes(within limit: Duration) async {
        _ = await pusher?.suspend(for: .seconds(3600), waitingAtMost: limit)
    }

    /// Fails readiness checks and rejects new writes. Requests in flight have `grace` to finish.
    package func drain(grace: Duration) {
        // Close the port first. A proxy that retries a rejected write then can't connect to this node again.
        server.drain(grace: grace) {
            lifecycle.stop()
            // End forwarded long polls and streams immediately, so that their clients resume on another node.
            waitingClient.close()
        }
    }

    /// Called after `drain`. Requests that are still pending get their timeout response, because their outcome is
    /// unknown.
    package func stop() {
        lifecycle.stop()
        server.stop()
        pusher?.stop()
        client.close()
        waitingClient.close()
    }

    /// Creates a node's handlers and their router.
    static func router(
        configuration: APIConfiguration,
        replica: any ReplicaService,
        sender: any RequestSending,
        waitingSender: any RequestSending,
        peers: PeerHandler,
        lifecycle: Lifecycle,
        adapter: (any ConsumerAdapter)? = nil,
        moreRoutes: (NodeContext) -> [Route] = { _ in [] },
        watch: HTTPServerReference = HTTPServerReference(),
        activity: ConsumerActivity? = nil,
        pusher: (any PushWorker)? = nil,
        logger: Logger
    ) -> Router {
        let activity = activity ?? ConsumerActivity(replica: replica)
        let relay = Relay(configuration, replica: replica, sender: sender, waitingSender: waitingSender)
        let node = NodeContext(relay: relay, lifecycle: lifecycle, activity: activity, server: watch, logger: logger)
        let hookEvents = HookEventHandler(node: node)
        let metrics = MetricsHandler(
            node: node,
            backlogs: BacklogSurvey(replica: replica, activity: activity, logger: logger),
            pusher: pusher,
            http: HTTPMetrics(server: watch, authorizer: node.authorizer)
        )
        let routes = Routes.table(node, hookEvents: hookEvents, metrics: metrics, peers: peers, pusher: pusher)
        var router = Router(
            routes: routes + moreRoutes(node),
            hosts: HostPolicy(configuration),
            origins: node.messages.origins,
            authorizer: node.authorizer,
            logger: logger,
            cluster: { replica.status.clusterID?.description }
        )
        router.signedRequestRefused = { hookEvents.countRefusal(at: $0, $1) }
        if let adapter {
            router.adapted = (adapter, adapter.route(using: node), { replica.time })
        }
        return router
    }
}
