package import HTTPServer

/// The settings of one node's HTTP face.
package struct GatewayConfiguration: Sendable {
    /// What a node does with a request that only the primary can answer.
    package enum NotPrimaryMode: String, CaseIterable, Sendable {
        /// Forwards the request to the primary, and the answer back.
        case forward
        /// Answers 307 with the primary's URL.
        case redirect
        /// Answers 421 with a problem that names the primary.
        case reject
    }

    /// The server's address and limits. The gateway itself sets the limit on bodies, the server's name and the paths of
    /// peers.
    package var server: HTTPServerConfiguration
    /// Where clients reach this node, for example `http://10.0.0.1:12345`.
    package var advertisedURL: String
    /// Further host names under which clients reach this node, beside loopback names and those above.
    package var hosts: [String]
    /// The origins of web pages that may use this node, such as `https://app.example.com`; `*` allows all.
    package var corsOrigins: [String]
    /// The version of this program.
    package var version: String
    package var notPrimaryMode: NotPrimaryMode
    /// How long a request waits for a primary, or for `min_id`.
    package var hold: Duration
    /// How long a request takes at most, before its 504.
    package var requestTimeout: Duration
    /// The least number of copies of a message. A client can ask for more.
    package var copiesMin: Int
    /// The most bytes in `content`.
    package var contentBytesMax: Int
    /// The most messages in one request.
    package var batchMax: Int
    /// How many messages a list has if the client does not say, and at most.
    package var listLimit: Int
    package var listLimitMax: Int
    /// The most requests on their way to the primary, but for those that wait for messages; more are refused as
    /// overload.
    package var forwardsMax: Int
    /// The most connections to the primary for them.
    package var forwardConnectionsMax: Int
    package var forwardConnectTimeout: Duration
    /// The largest answer that is passed on, in bytes.
    package var forwardedBytesMax: Int
    /// After a primary was found gone, how long to wait for another one before trying again.
    package var forwardRetryInterval: Duration
    /// How long a peer's request takes at most.
    package var peerTimeout: Duration
    package var subjectLimits = SubjectLimits()
    /// The origins to which consumers may push.
    package var pushOrigins: Set<PushOrigin> = []
    package var adapter: (any ProtocolAdapter)?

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
        listLimit: Int = 100,
        listLimitMax: Int = 1000,
        forwardsMax: Int = 4096,
        forwardConnectionsMax: Int = 256,
        forwardConnectTimeout: Duration = .seconds(1),
        forwardedBytesMax: Int = 64 << 20,
        forwardRetryInterval: Duration = .milliseconds(100),
        peerTimeout: Duration = .seconds(30)
    ) {
        precondition(copiesMin >= 1, "copiesMin must be at least 1, not \(copiesMin)")
        precondition(1...listLimitMax ~= listLimit, "listLimit must be 1 to \(listLimitMax), not \(listLimit)")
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
        self.listLimit = listLimit
        self.listLimitMax = listLimitMax
        self.forwardsMax = forwardsMax
        self.forwardConnectionsMax = forwardConnectionsMax
        self.forwardConnectTimeout = forwardConnectTimeout
        self.forwardedBytesMax = forwardedBytesMax
        self.forwardRetryInterval = forwardRetryInterval
        self.peerTimeout = peerTimeout
    }

    /// Enough for the largest message with each byte of its content written as `\u00XX`, and for the other fields.
    var bodyBytesMax: Int { Self.bodyBytesMax(for: contentBytesMax) }

    private static func bodyBytesMax(for contentBytesMax: Int) -> Int { 6 * contentBytesMax + (16 << 10) }

    /// A write is in memory as the request body, the parsed messages, their log entries and the response.
    static let bodyCopies = 4

    /// The smallest memory budget whose half for requests holds the largest one.
    package static func memoryBytesMin(contentBytesMax: Int) -> Int {
        2 * bodyCopies * bodyBytesMax(for: contentBytesMax)
    }
}

extension GatewayConfiguration {
    /// The largest page, in bytes: a reader's 8 MiB of content and one message more, with up to six bytes in JSON for
    /// each.
    var pageBytesMax: Int { 6 * (contentBytesMax + (8 << 20)) + (1 << 20) }
}
