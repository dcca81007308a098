package import HTTPTypes
import TandemCoding
package import TandemHTTPServer

/// The request headers that a message can keep as attributes.
package enum KeptHeaders {
    /// The query parameter of `POST /messages` that names one.
    package static let parameter: String = "header"
    package static let rule: String = "a header name, except Authorization, Cookie, Tandem-* and hop-by-hop headers"

    private static let credentials: Set<HTTPField.Name> = [.authorization, .cookie]

    /// Nil if the text is not a header name, or that header is never kept.
    package static func name(_ text: String) -> HTTPField.Name? {
        guard let name = HTTPField.Name(text), !credentials.contains(name), !name.isHopByHop else { return nil }
        return name.canonicalName.hasPrefix("tandem-") ? nil : name
    }

    /// Adds the header that the parameter names, unless an attribute has its name already.
    static func add(_ text: String, of request: Request, to attributes: inout [String: String]) throws(Problem) {
        guard let name = name(text) else { throw Query.invalid(parameter, text, rule) }
        guard attributes[name.canonicalName] == nil else { return }
        guard !request.hasInvalidUTF8(in: name) else {
            let detail: String =
                "The header \(text.excerpt) is not UTF-8 text. Many HTTP libraries send headers in Latin-1: send the "
                + "bytes of UTF-8, or move the value into the parameter attribute."
            throw Problem(.invalidField, detail, .init(field: "attributes"))
        }
        attributes[name.canonicalName] = request.header(name)
    }

    /// The values of those headers that a hook's request has, by their names in lower case. It replaces bytes that are
    /// not UTF-8, because a hook's sender can't be changed.
    package static func attributes(_ names: [String], of request: Request) -> [String: String] {
        var attributes: [String: String] = [:]
        for name in names.compactMap(Self.name) { attributes[name.canonicalName] = request.header(name) }
        return attributes
    }

    /// Copies every header that a message could keep.
    package static func copy(from request: Request, to headers: inout HTTPFields) {
        for name in request.headers.compactMap({ Self.name($0.name.rawName) }) { headers[name] = request.header(name) }
    }
}

extension HTTPField.Name {
    private static let hopByHop: Set<String> = [
        "connection", "content-length", "expect", "host", "keep-alive", "proxy-authorization", "proxy-connection", "te",
        "trailer", "transfer-encoding", "upgrade",
    ]

    /// Whether the header describes one connection or its framing, so that only an HTTP client may set it.
    package var isHopByHop: Bool { Self.hopByHop.contains(canonicalName) }
}
