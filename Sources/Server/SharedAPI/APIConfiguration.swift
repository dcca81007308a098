package import TandemHTTPServer

/// The settings of a node's HTTP interface.
package struct APIConfiguration: Sendable {
    /// How a backup handles a request that only the primary can serve.
    package enum NotPrimaryMode: String, CaseIterable, Sendable {
        /// Forwards the request to the primary, and relays the response.
        case forward
        /// Responds with 307 and the primary's URL.
        case redirect
        /// Responds with 421 and a problem that names the primary.
        case reject
    }

    /// The server's address and limits. The API overrides the body size limit, the server name and the peer paths.
    package var server: HTTPServerConfiguration
    /// Where clients reach this node, for example `http://10.0.0.1:12345`.
    var advertisedURL: String
    /// Additional host names of this node, besides loopback names and the addresses above.
    var hosts: [String]
    /// The origins of web pages that may use this node, such as `https://app.example.com`; `*` allows all.
    package var corsOrigins: [String]
    /// The version of this program.
    package var version: String
    package var notPrimaryMode: NotPrimaryMode
    /// How long a request waits for a primary, or for `min_id`.
    package var hold: Duration
    /// How long a request may take before it fails with 504.
    package var requestTimeout: Duration
    /// The minimum number of copies of a message. A client can ask for more.
    package var copiesMin: Int
    /// False if the operator has not chosen `copiesMin`. A new witness would then allow single copies unasked.
    package var acceptsWitness = true
    /// The maximum size of `content`, in bytes.
    package var contentBytesMax: Int
    /// The maximum number of messages in one request.
    var batchMax: Int
    /// The default and the maximum number of messages in a page.
    package var listLimit: Int = 100
    package var listLimitMax: Int = 1000
    /// The maximum number of requests being forwarded to the primary, excluding long polls and streams. Further ones
    /// are rejected as overload.
    package var forwardsMax: Int = 4096
    /// The maximum number of connections to the primary for those requests.
    package var forwardConnectionsMax: Int = 256
    package var forwardConnectTimeout: Duration = .seconds(1)
    /// The maximum size of a relayed response, in bytes.
    package var forwardedBytesMax: Int = 64 << 20
    /// How long to wait for a new primary before retrying an unreachable one.
    package var forwardRetryInterval: Duration
    /// The timeout for handling a peer's request.
    package var peerTimeout: Duration = .seconds(30)
    package var subjectLimits = SubjectLimits()
    /// The origins to which consumers may push.
    package var pushOrigins: Set<PushOrigin> = []
    /// A PEM file of CAs that push consumers trust in addition to the system's.
    package var pushAuthoritiesFile: String?
    package var pushProxy: PushProxy?

    package init(
        server: HTTPServerConfiguration,
        advertisedURL: String,
        hosts: [String] = [],
        corsOrigins: [String] = [],
        version: String,
        notPrimaryMode: NotPrimaryMode = .forward,
        hold: Duration = .seconds(2),
        requestTimeout: Duration = .seconds(5),
        copiesMin: Int = 1,
        contentBytesMax: Int = 1 << 20,
        batchMax: Int = 1000,
        forwardRetryInterval: Duration = .milliseconds(100)
    ) {
        precondition(copiesMin >= 1, "copiesMin must be at least 1, not \(copiesMin)")
        precondition(hold <= requestTimeout, "hold (\(hold)) must not exceed requestTimeout (\(requestTimeout))")
        self.server = server
        self.advertisedURL = advertisedURL
        self.hosts = hosts
        self.corsOrigins = corsOrigins
        self.version = version
        self.notPrimaryMode = notPrimaryMode
        self.hold = hold
        self.requestTimeout = requestTimeout
        self.copiesMin = copiesMin
        self.contentBytesMax = contentBytesMax
        self.batchMax = batchMax
        self.forwardRetryInterval = forwardRetryInterval
    }

    /// Enough for the largest message with each byte of its content written as `\u00XX`, and for the other fields.
    package var bodyBytesMax: Int { Self.bodyBytesMax(for: contentBytesMax) }

    private static func bodyBytesMax(for contentBytesMax: Int) -> Int { 6 * contentBytesMax + (16 << 10) }

    /// A write is in memory as the request body, the parsed messages, their log entries and the response.
    static let bodyCopies = 4

    /// The smallest memory budget in which the largest request fits. Requests may use half of the budget.
    package static func memoryBytesMin(contentBytesMax: Int) -> Int {
        2 * bodyCopies * bodyBytesMax(for: contentBytesMax)
    }
}

extension APIConfiguration {
    /// The maximum size of a page, in bytes: a reader's 8 MiB of content plus one more message, with each byte taking
    /// up to six in JSON.
    package var pageBytesMax: Int { 6 * (contentBytesMax + (8 << 20)) + (1 << 20) }
}
