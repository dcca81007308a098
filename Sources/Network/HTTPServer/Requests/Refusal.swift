/// The reason why the server itself refuses a request. The application renders the ``Response``.
package enum Refusal: Error, Equatable {
    /// The request is malformed; the text says how. Closes the connection.
    case badRequest(String)
    case headersTooLarge
    case urlTooLong
    case bodyTooLarge(limit: Int)
    /// A `Transfer-Encoding` other than `chunked`.
    case unsupportedTransferEncoding
    /// A version of HTTP other than 1.x.
    case unsupportedVersion
    /// A POST, PUT or PATCH with `Content-Type`, but neither `Content-Length` nor `Transfer-Encoding`.
    case lengthRequired
    /// The client was too slow to send its request.
    case requestTimeout
    /// The handler did not respond in time. It is unknown whether the request took effect.
    case answerTimeout
    case tooManyConnections
    /// The memory budget has no space for the request body.
    case overloaded
    /// The server is about to stop.
    case draining

    /// A short name for metrics.
    package var name: String {
        switch self {
        case .badRequest: "bad_request"
        case .headersTooLarge: "headers_too_large"
        case .urlTooLong: "url_too_long"
        case .bodyTooLarge: "body_too_large"
        case .unsupportedTransferEncoding: "unsupported_transfer_encoding"
        case .unsupportedVersion: "unsupported_version"
        case .lengthRequired: "length_required"
        case .requestTimeout: "request_timeout"
        case .answerTimeout: "answer_timeout"
        case .tooManyConnections: "too_many_connections"
        case .overloaded: "overloaded"
        case .draining: "draining"
        }
    }
}

/// What the server knows about a request that no handler has seen.
package struct RequestSummary: Equatable, Sendable {
    package var method: String
    /// The target as sent, with its query.
    package var target: String
    package var accept = ""
    package var origin: String?
}
