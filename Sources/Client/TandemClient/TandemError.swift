/// The error that client calls throw. Its code indicates whether a retry is safe.
///
/// ```swift
/// do {
///     try await client.send(from: "alice", to: "bob", content: text)
/// } catch {
///     switch error.code {
///     case .unavailable: retryLater(text)                       // nothing was stored
///     case .outcomeUnknown: retryLater(text, idempotencyKey: error.idempotencyKey)
///     default: report(error.message, field: error.problem?.field)
///     }
/// }
/// ```
public struct TandemError: Error, Hashable, Sendable {
    /// The kinds of failure. Later versions may add more.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        /// The cluster rejected the call (see `problem`), or its certificate is invalid. Nothing was stored, and a
        /// retry would fail too.
        public static let rejected = Code("rejected")
        /// No primary, quorum, connection or disk space was available in time, a rate limit was exceeded, or the
        /// recipient is full (the problem `recipient-full`). Nothing was stored; a retry is safe.
        public static let unavailable = Code("unavailable")
        /// The message may or may not be stored.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// `ifLast` is not the id of the recipient's last message, which is `problem.lastId`. Nothing was stored.
        public static let lastDiffers = Code("lastDiffers")
        /// The response is not from a Tandem node, or exceeds `Configuration.responseBytesMax`.
        public static let invalidResponse = Code("invalidResponse")
        /// The task was cancelled. Nothing was stored.
        public static let cancelled = Code("cancelled")
        /// The client was closed. Nothing was stored.
        public static let closed = Code("closed")
        /// The awaited job is a dead letter, or left its queue without an ack.
        public static let jobFailed = Code("jobFailed")
        /// The awaited job had no result in time. It may still run.
        public static let resultTimeout = Code("resultTimeout")
        /// The awaited job has ended and may have succeeded, but its result has expired or was never stored.
        public static let noResult = Code("noResult")
        /// A message or a result does not have the expected type.
        public static let undecodable = Code("undecodable")
        /// A redrive by reason has taken effect, but could not check the older dead letters, which stay dead.
        public static let incomplete = Code("incomplete")

        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }
    }

    /// Always equal, so that an error equals the one that a test creates.
    struct RetryHints: Hashable, Sendable {
        /// Whether the token provider has failed, so that no node was asked.
        var isTokenFailure = false
        /// The pause that the response asks for.
        var pause = Duration.zero
        /// Whether the response has the status 429, from a node or a proxy.
        var isRateLimit = false

        static func == (_: Self, _: Self) -> Bool { true }
        func hash(into _: inout Hasher) {}
    }

    /// The category of the failure.
    public let code: Code
    /// A human-readable description.
    public let message: String
    /// The server's error response, if there was one.
    public let problem: ProblemDetails?
    /// With the code `outcomeUnknown`, the key of the write, even if the client generated it. Repeating the write with
    /// this key stores no duplicate. Nil if the write had no key.
    public internal(set) var idempotencyKey: String?
    var isTLSFailure = false
    /// Whether the cause is an error response without Tandem's problem details.
    var lacksProblem = false
    /// Whether the request or the response exceeds a size limit.
    var isTooLarge = false
    var hints = RetryHints()

    /// Whether the cause is the token or a certificate.
    package var isAccessFailure: Bool { isTLSFailure || [401, 403].contains(problem?.status) }

    /// Creates an error, for tests and mock clients.
    public init(_ code: Code, _ message: String, problem: ProblemDetails? = nil) {
        self.code = code
        self.message = message
        self.problem = problem
    }
}

extension TandemError: CustomStringConvertible {
    /// Code and message.
    public var description: String { "\(code): \(message)" }
}
