package import TandemHTTPServer
import TandemHTTPTransport

extension Request {
    /// Whether another node forwarded the request, assuming that this node is the primary.
    package var isForwarded: Bool { header(.forwardedBy) != nil }

    /// The path with its percent escapes.
    package var encodedPath: String {
        String(decoding: originForm.utf8.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)
    }

    /// The path and query as sent, without the scheme and host of an absolute-form target (RFC 9112 §3.2). Never
    /// contains a token.
    package var originForm: String {
        if query.contains(where: { $0.name == Self.tokenParameter }) {
            let others = query.filter { $0.name != Self.tokenParameter }.map {
                "\($0.name.percentEncoded())=\($0.value.percentEncoded())"
            }
            return path.percentEncoded(keeping: "/") + (others.isEmpty ? "" : "?") + others.joined(separator: "&")
        }
        guard !target.hasPrefix("/"), let scheme = target.firstRange(of: "://") else { return target }
        let rest = target[scheme.upperBound...]
        let start = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
        return (rest[start...].hasPrefix("/") ? "" : "/") + rest[start...]
    }
}
