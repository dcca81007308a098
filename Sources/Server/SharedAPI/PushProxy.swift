import TandemAPI
import TandemHTTPServer
import TandemHTTPTransport

/// The HTTP proxy of `--push-proxy`.
package struct PushProxy: Sendable {
    /// It may contain a password.
    package let url: String

    /// Accepts `http[s]://[USER:PASSWORD@]HOST:PORT`.
    package init?(_ text: String) {
        guard let parts = URLWithUser(text), let base = try? BaseURL(parsingReachable: parts.url),
            let scheme = parts.url.firstRange(of: "://")
        else { return nil }
        // Require the port, because libcurl's default for a proxy is 1080.
        guard UInt16(base.text.split(separator: ":").last ?? "") != nil else { return nil }
        // Encode the credentials again, because libcurl quotes a URL that it can't parse.
        let user = parts.user.map { "\($0.name.percentEncoded()):\($0.password.percentEncoded())@" } ?? ""
        url = "\(parts.url[..<scheme.upperBound])\(user)\(parts.url[scheme.upperBound...])"
    }
}

/// Separates `USER:PASSWORD@` from a URL.
package struct URLWithUser {
    /// The URL without them.
    package let url: String
    /// Percent-decoded.
    package let user: (name: String, password: String)?

    /// Returns nil if the URL has no scheme, or its credentials have an invalid escape.
    package init?(_ text: String) {
        guard let start = text.firstRange(of: "://")?.upperBound else { return nil }
        guard let end = text[start...].prefix(while: { !"/?#".contains($0) }).lastIndex(of: "@") else {
            url = text
            user = nil
            return
        }
        let colon: String.Index = text[start..<end].firstIndex(of: ":") ?? end
        guard let name = PercentDecoding.decode(text[start..<colon].utf8, plusIsSpace: false),
            let password = PercentDecoding.decode(text[colon..<end].dropFirst().utf8, plusIsSpace: false)
        else { return nil }
        url = "\(text[..<start])\(text[end...].dropFirst())"
        user = (name, password)
    }
}
