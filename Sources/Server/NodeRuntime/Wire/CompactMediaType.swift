package import HTTPTypes

/// The media type of `CompactFrame`, in which a primary sends its requests to `/replicate`.
package enum CompactMediaType {
    package static let name = "application/vnd.tandem.rpc"
    /// A frame contains its own checksum, so it needs no other header.
    package static let headers: HTTPFields = [.contentType: name]
}
