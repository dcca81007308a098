package import HTTPTypes
package import TandemHTTPServer

extension Response {
    /// A JSON response that describes current state, and so must not be cached.
    package static func json(_ value: some Encodable, status: HTTPResponse.Status = .ok) -> Response {
        json(text: JSONText.bytes(of: value), status: status)
    }

    /// A JSON object with the members that the closure writes.
    package static func object(status: HTTPResponse.Status = .ok, _ members: (inout [UInt8]) -> Void) -> Response {
        json(text: .object(members), status: status)
    }

    /// A response with text in UTF-8.
    package static func text(
        _ text: String,
        type: String = MediaType.text,
        status: HTTPResponse.Status = .ok,
        cacheControl: String = "no-store"
    ) -> Response {
        let headers: HTTPFields = [.contentType: "\(type); charset=utf-8", .cacheControl: cacheControl]
        return Response(status: status, headers: headers, body: Array(text.utf8))
    }

    package static func json(text: [UInt8], status: HTTPResponse.Status = .ok) -> Response {
        Response(status: status, headers: [.contentType: MediaType.json, .cacheControl: "no-store"], body: text)
    }
}
