package import HTTPTypes
import TandemCoding

/// A fully received request. It is a class, so that passing it through many layers is cheap.
package final class Request: Sendable {
    /// Handlers should treat HEAD like GET. The server omits the body.
    package var method: HTTPRequest.Method { head.method }
    /// The target as sent, with its query.
    package var target: String { head.target.raw }
    /// Percent-decoded, valid UTF-8, beginning with "/"; "*" for `OPTIONS *`.
    package var path: String { head.target.path }
    /// The host, if the target is an absolute URL. It then overrides `Host` (RFC 9112 §3.2.2).
    package var targetAuthority: String? { head.target.authority }
    /// Decoded, in the order sent, including duplicates. "+" is a space.
    package var query: [(name: String, value: String)] { head.target.query }
    /// Only its first ``discardedBodyStartBytes`` if the server has discarded it.
    package let body: [UInt8]
    private let head: RequestHead
    /// The memory for the body. It stays reserved while a handler holds the request, even if the client is gone.
    package let reservation: MemoryReservation?
    package let transport: Transport
    /// The value that ``HTTPServerConfiguration/admit`` attached.
    package let attachment: (any AnyObject & Sendable)?
    private let address: IPAddress

    /// Enough for a handler to tell a placeholder from data that it would ignore.
    package static let discardedBodyStartBytes = 32

    /// The other end of the connection. Nil unless the server has TLS, proxies or a limit for each address.
    package var remoteAddress: String? { address.bits == 0 ? nil : address.text }

    init(
        head: RequestHead,
        body: [UInt8],
        reservation: MemoryReservation? = nil,
        transport: Transport = .plain,
        attachment: (any AnyObject & Sendable)? = nil,
        address: IPAddress = IPAddress(bits: 0)
    ) {
        self.address = address
        self.transport = transport
        self.attachment = attachment
        self.reservation = reservation
        self.head = head
        self.body = body
    }

    /// Creates a request that did not arrive over a socket, as in tests.
    package convenience init(
        method: HTTPRequest.Method,
        target: String,
        path: String,
        query: [(name: String, value: String)] = [],
        headers: HTTPFields = [:],
        body: [UInt8] = [],
        transport: Transport = .plain,
        attachment: (any AnyObject & Sendable)? = nil
    ) {
        let target = RequestTarget(raw: target, path: path, authority: nil, query: query)
        let head = RequestHead(method: method, target: target, headers: HeaderBlock(headers))
        self.init(head: head, body: body, transport: transport, attachment: attachment)
    }

    /// A copy with the given parts replaced. New headers drop the attachment, which was derived from the old ones.
    package func replacing(
        target: String? = nil,
        path: String? = nil,
        query: [(name: String, value: String)]? = nil,
        headers: HTTPFields? = nil,
        body: [UInt8]
    ) -> Request {
        let raw = target ?? self.target
        let parts = RequestTarget(raw: raw, path: path ?? self.path, authority: nil, query: query ?? self.query)
        let head = RequestHead(method: method, target: parts, headers: HeaderBlock(headers ?? self.headers))
        let attachment = headers == nil ? attachment : nil
        return Request(head: head, body: body, transport: transport, attachment: attachment, address: address)
    }

    /// All headers in the order received. They are decoded on every access.
    package var headers: HTTPFields { head.headers.fields }

    /// The space for the response's headers. They share one buffer with the request's line and headers, and the library
    /// closes the connection if they don't fit.
    package var responseHeaderBytesMax: Int {
        MHDConnection.bufferBytes - target.utf8.count - head.headers.libraryBytes
    }

    /// A header's value, without decoding all ``headers``. Values on several lines are joined with commas.
    package func header(_ name: HTTPField.Name) -> String? { head.headers.value(name) }

    /// Whether ``header(_:)`` has to replace bytes, because the value is not UTF-8.
    package func hasInvalidUTF8(in name: HTTPField.Name) -> Bool { head.headers.hasInvalidUTF8(in: name) }

    /// Whether `header(name) == value`, for a value without commas. It allocates no string.
    package func hasHeader(_ name: HTTPField.Name, equalTo value: String) -> Bool {
        value.withBytes { value in head.headers.withValue(name) { $0.hasSameBytes(as: value) } } ?? false
    }

    /// The rest of a header's value after `prefix`. Nil unless there is exactly one such line.
    package func header(_ name: HTTPField.Name, after prefix: String) -> String? {
        prefix.withBytes { prefix in
            head.headers.withValue(name) { value in
                guard value.count >= prefix.count, value.extracting(..<prefix.count).hasSameBytes(as: prefix) else {
                    return nil
                }
                return String(repairing: value.extracting(prefix.count...))
            }
        }
    }
}
