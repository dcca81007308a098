package import Security

/// The address and limits of an ``HTTPServer``. Every limit has a default.
package struct HTTPServerConfiguration: Sendable {
    /// An IPv4 or IPv6 literal, or `localhost`: 127.0.0.1 and, if the machine has IPv6, ::1. `::` serves IPv4 as well.
    package var host: String
    /// 0 takes any free port; ``HTTPServer/start()`` returns it.
    package var port: UInt16
    /// Threads that serve ordinary requests.
    package var requestLoops = 2
    /// The most open connections. One more is answered ``Refusal/tooManyConnections`` and closed.
    package var connectionsMax = 12_000
    /// Further connections, beyond `connectionsMax`, whose first request must come from a peer.
    package var connectionsReservedForPeers = 64
    /// The most bytes in a request's header names and values together. At most 16 KiB, because the library has no room
    /// for more.
    package var headerBytesMax = 16 * 1024
    /// The most header fields of a request.
    package var headersMax = 100
    /// The most bytes in the request target as sent, with its query.
    package var urlBytesMax = 8 * 1024
    /// The most bytes in a request's body.
    package var bodyBytesMax = 8 * 1024 * 1024
    /// The same for requests on the peers loop. A whole batch goes to a peer at once, so the greatest one that any node
    /// takes from a client must fit: 96 MiB, or 128 MiB in base64, as earlier releases send it.
    package var peerBodyBytesMax = 144 * 1024 * 1024
    /// The budget for clients' requests, responses and streams, which the server shares with its handlers.
    package var memory = MemoryBudget(limit: 512 << 20)
    /// How many copies of a request body exist while it is handled. Memory is reserved for all of them.
    package var bodyCopies = 1
    /// How long a request waits for memory before it gets ``Refusal/overloaded``.
    package var memoryWait: Duration = .seconds(3)
    /// While memory is short, a client that makes no progress for this long is disconnected.
    package var stallTimeout: Duration = .seconds(1)
    /// The most time from the request line to the body's last byte, and from accepting a connection to its first
    /// request.
    package var receiveTimeout: Duration = .seconds(30)
    /// The same for requests that are incomplete when the server begins to drain.
    package var drainReceiveTimeout: Duration = .seconds(2)
    /// While the server drains: how long a client's kept connection may still bring a request. A request that is on its
    /// way is then answered; if the connection ended instead, the client would not know what became of it. Peers repeat
    /// theirs.
    package var drainIdleTimeout: Duration = .milliseconds(200)
    /// While the server drains: how long a client has to take the current reply.
    package var drainReplyTimeout: Duration = .seconds(4)
    /// How long a kept connection may be without a request.
    package var idleTimeout: Duration = .seconds(75)
    /// The least average speed at which a client must take its reply, after a grace of `receiveTimeout`.
    package var replyBytesPerSecondMin = 16 * 1024
    /// The most time from the handler's call to its answer, unless the handler sets another by
    /// ``Exchange/park(until:otherwise:)``.
    package var answerTimeout: Duration = .seconds(60)
    /// How long a request is parked before its connection is watched for a hang-up.
    package var hangUpWatchDelay: Duration = .seconds(1)
    /// The `Server` header of every reply; none if empty.
    package var serverName: String
    /// The peers loop serves connections whose first request has one of these paths.
    package var peerPaths: [String]
    /// Paths by which supervisors look at this process. They are served in the places reserved for peers, too, so that
    /// a busy process is not taken for a dead one.
    package var probePaths: [String] = []
    /// Whether a connection belongs on the streams loop, judged by the raw target and `Accept` header of its first
    /// request.
    package var isStream: @Sendable (_ target: String, _ accept: String) -> Bool
    /// Enables TLS, unless its mode is `off`.
    package var credentials = Credentials.off
    /// Plain connections from these addresses have the transport ``Transport/proxy``.
    package var proxies: [IPNetwork] = []
    /// The most open connections from one IPv4 address or IPv6 /64. Proxies and peers are exempt.
    package var connectionsPerAddressMax: Int?
    /// Whether that limit is lowered to a quarter of `connectionsMax`, which depends on the open file limit.
    package var scalesAddressLimit = false
    /// Called once for each request, with an empty body, before the body is read or memory is reserved for it. It runs
    /// on a loop thread and must not block.
    package var admit: (@Sendable (Request) -> Admission)?

    var usesTLS: Bool { credentials.mode != .off }
    var addressLimit: Int? {
        connectionsPerAddressMax.map { scalesAddressLimit ? min($0, max(1, connectionsMax / 4)) : $0 }
    }
    var allConnectionsMax: Int { connectionsMax + connectionsReservedForPeers }

    /// A configuration with the default limits.
    package init(
        host: String = "127.0.0.1",
        port: UInt16 = 0,
        serverName: String = "",
        peerPaths: [String] = [],
        isStream: @escaping @Sendable (_ target: String, _ accept: String) -> Bool = { _, _ in false }
    ) {
        self.host = host
        self.port = port
        self.serverName = serverName
        self.peerPaths = peerPaths
        self.isStream = isStream
    }
}
