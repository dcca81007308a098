package import HTTPTypes

/// An answer, whatever its status.
package struct HTTPClientResponse: Sendable {
    package var status: HTTPResponse.Status
    /// Without fields whose name or form HTTP does not allow.
    package var headers: HTTPFields
    package var body: [UInt8]
    /// The body, if it is still coming; `body` is empty then.
    package var stream: HTTPClientStream?

    package init(
        status: HTTPResponse.Status,
        headers: HTTPFields = [:],
        body: [UInt8] = [],
        stream: HTTPClientStream? = nil
    ) {
        self.status = status
        self.headers = headers
        self.body = body
        self.stream = stream
    }
}
