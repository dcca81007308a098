import HTTPTypes
import TandemHTTPTransport

/// One API call, independent of the node that receives it.
struct Call: Hashable, Sendable {
    let method: HTTPRequest.Method
    /// Path and query.
    private(set) var target: String
    /// Whether the call changes state, so that executing it twice could store duplicates.
    let isWrite: Bool
    var body: [UInt8] = []
    /// The idempotency key, which makes a write safe to retry.
    var idempotencyKey: String?
    /// If set, the call requests an event stream.
    var keepAlive: KeepAlive?
    /// Whether a rejection of the call ends a subscription.
    var isOfSubscription = false
    /// Whether the response is a file, which is read as it arrives.
    var isDownload = false
    /// The last event that was received, for continuing a stream.
    var lastEvent: String?
    /// Whether the call concerns the responding node itself rather than the cluster.
    var isAboutNode = false
    /// Whether a proxy's own error response ends the call, because the proxy may never pass this path.
    var failsAtProxy = false
    /// Whether a write without a key has the same effect if it is executed twice.
    var isIdempotent = false
    /// Whether a `PUT` must fail if the resource exists.
    var onlyCreates = false
    /// Whether the call needs `skip=true` to skip jobs, which a user's confirmation then adds.
    var skipsIfConfirmed = false
    /// Whether the call leases messages.
    var namesWorker = false
    /// How long the node may hold the request as a long poll, in addition to the timeouts.
    var wait = Duration.zero
    /// Replaces the client's timeout.
    var timeout: Duration?
    private var hasQuery = false
    private var isSearch = false

    /// The longest `wait` that a node accepts.
    static let waitMax = Duration.seconds(60)
    /// About how long a node searches before it responds.
    private static let searchTime = Duration.seconds(1)

    init(_ method: HTTPRequest.Method, _ path: String, isWrite: Bool) {
        self.method = method
        target = path
        self.isWrite = isWrite
    }

    /// Whether a retry is safe even if the call may have been executed.
    var isRepeatable: Bool { !isWrite || isIdempotent || idempotencyKey != nil }

    /// Adds a query parameter, unless there is no value.
    mutating func query(_ name: String, _ value: (some CustomStringConvertible)?) {
        guard let value else { return }
        target += "\(hasQuery ? "&" : "?")\(name)=\(value.description.percentEncoded())"
        hasQuery = true
    }

    /// Adds the consistency level, unless it is the server's default.
    mutating func query(_ consistency: ReadConsistency) {
        if consistency != .linearizable { query("consistency", consistency.rawValue) }
    }

    /// Makes the call a long poll. Nodes accept only whole seconds.
    mutating func query(wait duration: Duration) {
        guard duration > .zero else { return }
        wait = .seconds((min(duration, Self.waitMax) / .seconds(1)).rounded(.up))
        query("wait", "\(wait.components.seconds)s")
    }

    /// Makes the call a search. As with a long poll, a response that takes a while is no sign of a failure.
    mutating func search(for text: String) {
        query("contains", text)
        wait = Self.searchTime
        isSearch = true
    }

    /// Removes a search's query from an error message of the form `GET URL: cause`. The search text is content, and
    /// applications log errors.
    func redacting(_ message: String) -> String {
        guard isSearch, let start = message.firstIndex(of: "?") else { return message }
        let end = message[start...].firstRange(of: ": ")?.lowerBound ?? message.endIndex
        return String(message[..<start] + message[end...])
    }

    func headers(token: String?) -> HTTPFields {
        var headers: HTTPFields = [.accept: "application/json", .userAgent: TandemClient.userAgent]
        if let keepAlive, let name = HTTPField.Name("Prefer") {
            headers[.accept] = "text/event-stream, application/json;q=0.5"
            headers[name] = keepAlive.preference
        }
        if isDownload { headers[.accept] = TandemClient.download.mediaType }
        if let lastEvent, let name = HTTPField.Name("Last-Event-ID") { headers[name] = lastEvent }
        if !body.isEmpty { headers[.contentType] = "application/json" }
        if namesWorker, let name = WorkerName.header { headers[name] = WorkerName.ofThisProcess }
        if onlyCreates { headers[.ifNoneMatch] = "*" }
        if let token { headers[.authorization] = "Bearer \(token)" }
        if let idempotencyKey, let name = HTTPField.Name("Idempotency-Key") { headers[name] = idempotencyKey }
        return headers
    }
}

extension String {
    /// A name within a path. Dots are encoded too, because HTTP libraries resolve the segments `.` and `..`.
    var asPathSegment: String { percentEncoded().replacing(".", with: "%2E") }
}
