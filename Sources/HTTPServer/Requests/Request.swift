package import HTTPTypes

/// One request, completely received. It is a class because many hands pass it on.
package final class Request: Sendable {
    /// HEAD is to be answered like GET; the server drops the body.
    package let method: HTTPRequest.Method
    /// The target as sent, with its query.
    package let target: String
    /// Percent-decoded, valid UTF-8, beginning with "/"; "*" for `OPTIONS *`.
    package let path: String
    /// The host, if the target is a whole URL. It then replaces `Host` (RFC 9112 §3.2.2).
    package let targetAuthority: String?
    /// Decoded, in the order sent, including duplicates. "+" is a space.
    package let query: [(name: String, value: String)]
    package let body: [UInt8]
    private let headerBlock: HeaderBlock
    /// The memory for the body. It stays reserved while a handler holds the request, even if the client is gone.
    package let reservation: MemoryReservation?
    package let transport: Transport
    /// The value that ``HTTPServerConfiguration/admit`` attached.
    package let attachment: (any Sendable)?

    init(
        method: HTTPRequest.Method,
        target: RequestTarget,
        headers: HeaderBlock,
        body: [UInt8],
        reservation: MemoryReservation? = nil,
        transport: Transport = .plain,
        attachment: (any Sendable)? = nil
    ) {
        self.transport = transport
        self.attachment = attachment
        self.reservation = reservation
        self.method = method
        self.target = target.raw
        path = target.path
        targetAuthority = target.authority
        query = target.query
        headerBlock = headers
        self.body = body
    }

    /// A request made by hand: for tests, and for requests that did not come over a socket.
    package init(
        method: HTTPRequest.Method,
        target: String,
        path: String,
        query: [(name: String, value: String)] = [],
        headers: HTTPFields = [:],
        body: [UInt8] = [],
        transport: Transport = .plain,
        attachment: (any Sendable)? = nil
    ) {
        self.transport = transport
        self.attachment = attachment
        self.method = method
        self.target = target
        self.path = path
        targetAuthority = nil
        reservation = nil
        self.query = query
        headerBlock = HeaderBlock(headers)
        self.body = body
    }

    /// All headers in the order received, decoded at the first use.
    package var headers: HTTPFields { headerBlock.fields }

    /// A header's value, without decoding all ``headers``. Values on several lines are joined with commas.
    package func header(_ name: HTTPField.Name) -> String? { headerBlock.value(name) }
}
