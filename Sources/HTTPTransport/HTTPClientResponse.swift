package import HTTPTypes

/// An answer, whatever its status.
package struct HTTPClientResponse: Sendable {
    package var status: HTTPResponse.Status
    /// Without fields whose name or form HTTP does not allow.
    package var headers: HTTPFields
    package var body: [UInt8]
    /// The body, if it is still coming; `body` is empty then.
    package var stream: HTTPClientStream?
    /// Whether the request was sent again after a connection ended. The server may have acted on the first copy.
    package var wasResent: Bool

    package init(
        status: HTTPResponse.Status,
        headers: HTTPFields = [:],
        body: [UInt8] = [],
        stream: HTTPClientStream? = nil,
        wasResent: Bool = false
    ) {
        self.status = status
        self.headers = headers
        self.body = body
        self.stream = stream
        self.wasResent = wasResent
    }
}
