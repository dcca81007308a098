import Synchronization
import TandemConsumers
import TandemHTTPClient
import TandemHTTPTransport
import TandemSharedAPI

/// The HTTP clients for webhooks. They are separate from the node's others, so a receiver never sees its certificate.
///
/// Each origin has its own client, and so its own thread: libcurl blocks that thread for about 30 ms per HTTPS
/// connection, while it loads the system's trust store.
final class PushClients: Sendable {
    /// The connection limit. It exceeds what `PushBudget` admits, so that no request waits for a connection.
    private static let requestsMax: Int = PushBudget.requestsMax + ConsumerLimits.pushingMax

    private let clients: Mutex<[PushOrigin: HTTPClient]> = Mutex([:])
    private let tls: HTTPClientTLS?

    /// - Parameter authoritiesFile: CAs to trust in addition to the system's.
    init(authoritiesFile: String?) {
        var tls = HTTPClientTLS(authoritiesFile: authoritiesFile)
        tls.trustsSystem = true
        self.tls = authoritiesFile == nil ? nil : tls
    }

    func client(for origin: PushOrigin) -> HTTPClient {
        clients.withLock { clients in
            if let client = clients[origin] { return client }
            let client = HTTPClient(
                name: "push",
                connectionsPerHostMax: Self.requestsMax,
                keptConnectionsMax: PushBudget.requestsMax,
                tls: tls,
                requiresThread: false
            )
            if client.hasStarted { clients[origin] = client }
            return client
        }
    }

    func close() {
        for client in clients.withLock({ Array($0.values) }) { client.close() }
    }
}
