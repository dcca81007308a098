package import Logging
import TandemAPI
import TandemHTTPClient
import TandemHTTPServer
import TandemNodeRuntime
package import TandemSharedAPI

/// A node's HTTP interface for clients and peers.
package final class NodeServer: Sendable {
    private let server: HTTPServer
    private let client: HTTPClient
    /// Forwards long polls and streams to the primary.
    private let waitingClient: HTTPClient
    private let lifecycle = Lifecycle()
    private let queues: (any QueueFeature)?
    private let stallWatch: StallWatch

    /// - Parameters:
    ///   - service: the caller starts it, and stops it after `stop()`.
    ///   - makeQueues: without queues, the node refuses `deliver`, and ignores `consumer` and `via`.
    package init(
        configuration: APIConfiguration,
        service: any ReplicaService,
        logger: Logger,
        makeQueues: (NodeContext) -> (any QueueFeature)? = { _ in nil }
    ) {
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
        let relay = Relay(configuration, replica: service, sender: client, waitingSender: waitingClient)
        let node = NodeContext(relay: relay, lifecycle: lifecycle, logger: logger)
        queues = makeQueues(node)
        let router = Routes.router(node, peers: peers, queues: queues)
        var configuration = configuration
        configuration.server.peerPaths = PeerPath.all
        server = HTTPServer(configuration, router: router, logger: logger, connectionClosed: peers.connectionClosed)
        stallWatch = StallWatch(replica: service, server: server, lifecycle: lifecycle)
        node.server.watch(server)
    }

    /// Starts listening. Throws the errors of `HTTPServer.start`, such as a port in use or a non-local address.
    ///
    /// - Returns: the bound port, which is useful if the configured port is 0.
    package func start() throws -> UInt16 {
        let port = try server.start()
        queues?.start()
        stallWatch.start()
        return port
    }

    /// Starts no more webhook requests, and waits until those in flight have finished and their results are stored.
    /// A node that shuts down calls this before it transfers leadership.
    package func finishPushes(within limit: Duration) async {
        _ = await queues?.suspendPushes(for: .seconds(3600), waitingAtMost: limit)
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
        queues?.stop()
        client.close()
        waitingClient.close()
    }
}
