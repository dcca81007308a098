package import HTTPTypes

/// The media type of `CompactFrame`, in which a primary sends its requests to `/replicate`.
package enum CompactMediaType {
    package static let name = "application/vnd.tandem.rpc"
    /// A frame contains its own checksum, so it needs no other header.
    package static let headers: HTTPFields = [.contentType: name]
    /// The response header with which a node advertises the type. Without it, the last release sends only JSON.
    package static let advertisement: HTTPField = {
        guard let field = HTTPField.Name("Accept-Post") else { preconditionFailure("invalid field name") }
        return HTTPField(name: field, value: "application/json, \(name)")
    }()
}
