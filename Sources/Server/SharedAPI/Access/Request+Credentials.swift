import FoundationEssentials
import HTTPTypes
package import TandemHTTPServer

extension Request {
    /// For clients that can't set a header, such as `EventSource`.
    package static let tokenParameter = "access_token"

    /// The token in `Authorization` (Bearer, or the password of Basic) or in the URL.
    func token() throws(Problem) -> String? {
        // A fast path for the usual form of the header.
        if query.isEmpty, let token = header(.authorization, after: "Bearer "), token.utf8.first != UInt8(ascii: " ") {
            return token
        }
        let field = header(.authorization)
        let parameters = query.filter { $0.name == Self.tokenParameter }
        guard parameters.count + (field == nil ? 0 : 1) <= 1 else {
            throw Problem(
                .invalidParameter,
                "The request has more than one token. Send either the Authorization header or one access_token.",
                .init(parameter: Self.tokenParameter)
            )
        }
        guard let field = field?.utf8 else { return parameters.first?.value }
        let scheme = field.prefix { $0 != UInt8(ascii: " ") }
        let value = String(Substring(field[scheme.endIndex...].drop { $0 == UInt8(ascii: " ") }))
        let lowercased = scheme.lazy.map { $0 | 0x20 }
        if lowercased.elementsEqual("bearer".utf8) { return value }
        guard lowercased.elementsEqual("basic".utf8), let pair = Data(base64Encoded: value),
            let colon = pair.lastIndex(of: UInt8(ascii: ":"))
        else {
            throw Problem(.tokenInvalid, "Authorization must be \"Bearer TOKEN\", or Basic with the token as password.")
        }
        return String(decoding: pair[colon...].dropFirst(), as: UTF8.self)
    }

    /// The `Authorization` header for the primary. A token is never forwarded in the URL.
    package var authorization: String? {
        header(.authorization) ?? query.first { $0.name == Self.tokenParameter }.map { "Bearer \($0.value)" }
    }

    /// Whether a node sent this request on its own behalf. A forwarded client request also has a node's certificate,
    /// but only the permissions of its token.
    package var isFromPeer: Bool { transport == .peer && (!isForwarded || header(.forwardedForPeer) != nil) }

    /// Whether another node has applied the limits. The header alone proves nothing, because any client can send it.
    var isForwardedByPeer: Bool { transport == .peer && isForwarded }

    /// Whether the client has used HTTPS, to this node or to its proxy.
    package var usesHTTPS: Bool { transport == .tls || transport == .proxy }

    /// Returns a node's URL with the scheme that the client must use, also if another node forwarded the request.
    /// Memberships store `http://` even in a secured cluster.
    package func clientURL(_ url: String) -> String {
        let needsHTTPS = usesHTTPS || header(.forwardedHTTPS) != nil
        return needsHTTPS && url.hasPrefix("http://") ? "https" + url.dropFirst(4) : url
    }
}
