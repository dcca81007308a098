import HTTPTransport
import HTTPTypes

/// One call of the API, independent of the node that will get it.
struct Call: Hashable, Sendable {
    let method: HTTPRequest.Method
    /// Path and query.
    private(set) var target: String
    /// Whether carrying it out twice would store something twice.
    let isWrite: Bool
    var body: [UInt8] = []
    /// The key of a write, which makes sure that repeating it stores nothing twice.
    var idempotencyKey: String?
    /// Whether the client drew the key itself. If the cluster does not support keys, the call then goes without.
    var isKeyOptional = false
    /// Whether the answer is wanted as an event stream without end. Releases without streams send a page.
    var isFollowed = false
    /// Whether the response is a file, which is read as it arrives.
    var isDownload = false
    /// The last event that was received, for continuing a stream.
    var lastEvent: String?
    /// Whether it is about the very node that answers.
    var isAboutNode = false
    /// Whether a write without a key has the same effect if it is carried out twice.
    var isIdempotent = false
    /// How long the node may hold the request as a long poll, in addition to the timeouts.
    var wait = Duration.zero
    private var hasQuery = false

    init(_ method: HTTPRequest.Method, _ path: String, isWrite: Bool) {
        self.method = method
        target = path
        self.isWrite = isWrite
    }

    /// Whether it may be sent again even if it may have been carried out.
    var isRepeatable: Bool { !isWrite || isIdempotent || idempotencyKey != nil }

    /// Adds a query parameter, unless there is no value.
    mutating func query(_ name: String, _ value: (some CustomStringConvertible)?) {
        guard let value else { return }
        target += "\(hasQuery ? "&" : "?")\(name)=\(value.description.percentEncoded())"
        hasQuery = true
    }

    /// Adds what the read may miss. The server's default is left out.
    mutating func query(_ consistency: ReadConsistency) {
        if consistency != .linearizable { query("consistency", consistency.rawValue) }
    }

    /// Makes the call a long poll. Nodes accept only whole seconds.
    mutating func query(wait duration: Duration) {
        guard duration > .zero else { return }
        wait = .seconds((min(duration, .seconds(60)) / .seconds(1)).rounded(.up))
        query("wait", "\(wait.components.seconds)s")
    }

    func headers(token: String?) -> HTTPFields {
        var headers: HTTPFields = [
            .accept: isFollowed ? "text/event-stream, application/json;q=0.5" : "application/json"
        ]
        if isDownload { headers[.accept] = TandemClient.download.mediaType }
        if let lastEvent, let name = HTTPField.Name("Last-Event-ID") { headers[name] = lastEvent }
        if !body.isEmpty { headers[.contentType] = "application/json" }
        if let token { headers[.authorization] = "Bearer \(token)" }
        if let idempotencyKey, let name = HTTPField.Name("Idempotency-Key") { headers[name] = idempotencyKey }
        return headers
    }
}
