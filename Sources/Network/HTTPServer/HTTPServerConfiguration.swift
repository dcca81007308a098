package import TandemSecurity

/// The address and limits of an ``HTTPServer``. Every limit has a default.
package struct HTTPServerConfiguration: Sendable {
    /// An IPv4 or IPv6 literal, or `localhost`: 127.0.0.1 and, if the machine has IPv6, ::1. `::` serves IPv4 as well.
    package var host: String
    /// 0 selects any free port, which ``HTTPServer/start()`` returns.
    package var port: UInt16
    /// The number of threads that serve ordinary requests. As many serve long polls and streams.
    package var requestLoops = 2
    /// The maximum number of open connections. Further ones get ``Refusal/tooManyConnections`` and are closed.
    package var connectionsMax = 12_000
    /// Additional connections beyond `connectionsMax`, whose first request must come from a peer.
    package var connectionsReservedForPeers = 64
    /// The maximum total size of a request's header names and values. It cannot exceed 16 KiB, because of the library's
    /// buffer size.
    package var headerBytesMax = 16 * 1024
    /// The maximum number of header fields in a request.
    package var headersMax = 100
    /// The maximum size of the raw request target, including its query.
    package var urlBytesMax = 8 * 1024
    /// The maximum size of a request body.
    package var bodyBytesMax = 8 * 1024 * 1024
    /// Whether a request with this head is safe to handle without its body. It never gets ``Refusal/lengthRequired``.
    package var mayIgnoreBody: @Sendable (Request) -> Bool = { _ in false }
    /// The maximum size of a request body on the peers loop. A batch is replicated in one request, so the largest batch
    /// that any node accepts must fit: 96 MiB.
    package var peerBodyBytesMax = 144 * 1024 * 1024
    /// The budget for clients' requests, responses and streams, which the server shares with its handlers.
    package var memory = MemoryBudget(limit: 512 << 20)
    /// The budget for clients' request bodies that are too small for `memory`. If nil, they are not counted.
    package var smallBodyMemory: MemoryBudget?
    /// Called periodically while a budget is exhausted, on none of the loops' threads.
    package var onMemoryPressure: @Sendable () -> Void = {}
    /// How many copies of a request body exist while it is handled. Memory is reserved for all of them.
    package var bodyCopies = 1
    /// How long a request waits for memory before it gets ``Refusal/overloaded``.
    package var memoryWait: Duration = .seconds(3)
    /// While memory is short, a client that makes no progress for this long is disconnected.
    package var stallTimeout: Duration = .seconds(1)
    /// The time limit for receiving a request, from its first line to the end of its body. It also limits the wait for
    /// a new connection's first request.
    package var receiveTimeout: Duration = .seconds(30)
    /// Replaces `receiveTimeout` during a drain, including for requests that are already arriving.
    package var drainReceiveTimeout: Duration = .seconds(2)
    /// How long an idle client connection stays open during a drain. This lets an in-flight request get a response,
    /// instead of a reset that leaves its outcome unknown. Peers get no grace period, because they retry.
    package var drainIdleTimeout: Duration = .milliseconds(200)
    /// How long a client has to read the current response during a drain.
    package var drainReplyTimeout: Duration = .seconds(4)
    /// How long a keep-alive connection may stay idle.
    package var idleTimeout: Duration = .seconds(75)
    /// The minimum average rate at which a client must read a response, after a grace period of `receiveTimeout`.
    package var replyBytesPerSecondMin = 16 * 1024
    /// The time limit for a handler to respond. A handler can override it with ``Exchange/park(until:otherwise:)``.
    package var answerTimeout: Duration = .seconds(60)
    /// How long a request is parked before its connection is watched for a disconnect.
    package var hangUpWatchDelay: Duration = .seconds(1)
    /// A request with this query parameter is watched after a tenth of that time, because its handler keeps working.
    package var costlyParameter: String?
    /// The `Server` header of every response. Omitted if empty.
    package var serverName = ""
    /// The peers loop serves connections whose first request has one of these paths.
    package var peerPaths: [String] = []
    /// The paths of health checks. They may also use the slots reserved for peers, so that a supervisor does not
    /// mistake a busy process for a dead one.
    package var probePaths: [String] = []
    /// Decides from the raw target and `Accept` header of its first request whether a connection belongs on the streams
    /// loop.
    package var isStream: @Sendable (_ target: String, _ accept: String) -> Bool = { _, _ in false }
    /// Enables TLS, unless its mode is `off`.
    package var credentials = Credentials.off
    /// Plain connections from these addresses have the transport ``Transport/proxy``.
    package var proxies: [IPNetwork] = []
    /// The maximum number of open connections from one IPv4 address or IPv6 /64. Proxies and peers are exempt.
    package var connectionsPerAddressMax: Int?
    /// Whether to cap the per-address limit at a quarter of `connectionsMax`, which depends on the open file limit.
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
    package init(host: String = "127.0.0.1", port: UInt16 = 0) {
        self.host = host
        self.port = port
    }
}
