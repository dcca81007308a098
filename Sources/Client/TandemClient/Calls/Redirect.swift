import HTTPTypes
import TandemHTTPTransport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The `Location` of a 3xx response.
///
/// A server that has moved keeps the request's path. A login page does not, and must get neither the token nor the
/// message.
struct Redirect {
    /// The target without its query, which may have secrets.
    let target: String
    /// Whether the status and the target show that the server has moved, or that another node is the primary.
    let isMove: Bool
    /// Where to repeat the call, or nil if the client must not follow.
    let url: String?

    /// Returns nil if the response is no redirect, or has no valid target.
    init?(_ response: HTTPClientResponse, to call: Call, from source: String) {
        guard response.status.kind == .redirection, let location = response.headers[.location],
            let origin = URL(string: Nodes.base(of: source)), let resolved = URL(string: location, relativeTo: origin),
            var parts = URLComponents(url: resolved.absoluteURL, resolvingAgainstBaseURL: false),
            let ownPath = URLComponents(string: call.target)?.path
        else { return nil }
        parts.user = nil
        parts.password = nil
        parts.query = nil
        parts.fragment = nil
        target = parts.string ?? ""

        let ownHost = URLComponents(url: origin, resolvingAgainstBaseURL: false)?.host
        let isSameHost = parts.host?.lowercased() == ownHost?.lowercased()
        let allowsStatus =
            switch response.status.code {
            case 307, 308: true
            // Proxies send these for the step from HTTP to HTTPS.
            case 301, 302: call.method == .get && isSameHost
            default: false
            }
        isMove = allowsStatus && parts.path.hasSuffix(ownPath)
        guard isMove else {
            url = nil
            return
        }
        // Take only the prefix, because a proxy may have decoded a name in the path, or dropped the query.
        parts.path = String(parts.path.dropLast(ownPath.count))
        url = parts.string.flatMap { Nodes.mayRedirect(from: source, to: $0) ? $0 + call.target : nil }
    }
}
