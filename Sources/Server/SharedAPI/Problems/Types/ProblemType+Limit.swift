import HTTPTypes

/// Exceeded request limits.
extension ProblemType {
    static let requestTimeout = ProblemType(
        "request-timeout",
        .requestTimeout,
        "Timed out reading the request",
        means: "The headers and body must arrive within 30 seconds.",
        remedy: "The request had no effect. Retry it."
    )

    static let lengthRequired = ProblemType(
        "length-required",
        .lengthRequired,
        "Content length required",
        means: "The request has a `Content-Type`, but neither `Content-Length` nor `Transfer-Encoding: chunked`.",
        remedy: "Set one of these headers. Most HTTP libraries do so automatically."
    )

    package static let bodyTooLarge = ProblemType(
        "body-too-large",
        .contentTooLarge,
        "The body is too large",
        means: "The body exceeds `limit` bytes, which is enough for a maximum-size message with every character "
            + "escaped.",
        remedy: "Send a smaller body, or raise `--max-message`, which determines the limit, on every node."
    )

    package static let messageTooLarge = ProblemType(
        "message-too-large",
        .contentTooLarge,
        "The message is too large",
        means: "The UTF-8 encoding of `content` exceeds `limit` bytes.",
        remedy: "Send a smaller message, or raise `--max-message` on every node."
    )

    package static let tooManyMessages = ProblemType(
        "too-many-messages",
        .contentTooLarge,
        "The batch is too large",
        means: "The request has more messages than `limit`.",
        remedy: "Nothing was stored. Split the batch into several requests."
    )

    static let urlTooLong = ProblemType(
        "url-too-long",
        .uriTooLong,
        "The URL is too long",
        means: "The URL exceeds 8 KiB.",
        remedy: "Shorten the URL."
    )

    static let headersTooLarge = ProblemType(
        "headers-too-large",
        .requestHeaderFieldsTooLarge,
        "The headers are too large",
        means: "The request has more than 100 headers, or their total size exceeds 16 KiB.",
        remedy: "Send fewer or shorter headers."
    )

    static let unsupportedTransferEncoding = ProblemType(
        "unsupported-transfer-encoding",
        .notImplemented,
        "Unsupported transfer encoding",
        means: "The only supported `Transfer-Encoding` is `chunked`.",
        remedy: "Send the body with `Content-Length` or `Transfer-Encoding: chunked`."
    )

    static let unsupportedVersion = ProblemType(
        "unsupported-http-version",
        .httpVersionNotSupported,
        "Unsupported HTTP version",
        means: "The server supports HTTP/1.1 and HTTP/1.0.",
        remedy: "Configure the client or proxy to use HTTP/1.1."
    )

    static let tooManyConnections = ProblemType(
        "too-many-connections",
        .serviceUnavailable,
        "Too many connections",
        means: "The node has reached its connection limit.",
        remedy: "Retry in a second, or use another node. Reuse connections."
    )
}
