package import TandemHTTPServer

extension Problem {
    /// The problem for a request that the HTTP server itself refused. No handler has seen it, so a write in it was not
    /// accepted.
    package init(_ refusal: Refusal) {
        switch refusal {
        case .badRequest(let reason):
            self.init(.badRequest, reason)
        case .headersTooLarge:
            self.init(.headersTooLarge, "The request has too many or too large headers. Reduce them.")
        case .urlTooLong:
            self.init(.urlTooLong, "The URL exceeds the length limit. Shorten it.")
        case .bodyTooLarge(let limit):
            let detail = "The body exceeds \(limit) bytes. \(MessageLimits.sizeRemedy)"
            self.init(.bodyTooLarge, detail, Members(limit: limit))
        case .unsupportedTransferEncoding:
            self.init(.unsupportedTransferEncoding, "The only supported Transfer-Encoding is chunked.")
        case .unsupportedVersion:
            self.init(.unsupportedVersion, "This HTTP version is not supported. Use HTTP/1.1.")
        case .lengthRequired:
            self.init(.lengthRequired, "Send a body with Content-Length or chunked encoding, or omit Content-Type.")
        case .requestTimeout:
            self.init(.requestTimeout, "The server timed out reading the request. Retry it.")
        case .answerTimeout:
            self.init(.timedOut, "The server timed out processing the request.")
        case .overloaded:
            self.init(.overloaded, "The node's memory budget is exhausted. Retry later, or raise --max-memory.")
        case .tooManyConnections:
            self.init(.tooManyConnections, "The node is at its connection limit. Retry later.")
        case .draining:
            self.init(.stopping, "The node is shutting down.")
        }
    }
}
