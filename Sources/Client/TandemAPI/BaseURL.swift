/// The address of a node: `http://HOST:PORT` or `https://HOST:PORT`, without a path.
package struct BaseURL: Hashable, Sendable {
    private let authority: Authority
    package let isHTTPS: Bool
    package let hasScheme: Bool

    package var host: String { authority.host }
    package var port: UInt16 { authority.port ?? (isHTTPS ? 443 : 80) }
    package var isLoopback: Bool { authority.isLoopback }

    /// The URL without a trailing slash.
    package var text: String { "\(isHTTPS ? "https" : "http")://\(authority.text)" }

    /// The same host and port with TLS.
    package var httpsText: String { "https://\(authority.text)\(!isHTTPS && authority.port == nil ? ":80" : "")" }

    /// The URL as stored in a membership. It is always `http`, because a node's secret decides whether it uses TLS.
    package var memberURL: String { "http://\(authority.text)\(isHTTPS && authority.port == nil ? ":443" : "")" }

    /// Parses `http[s]://HOST[:PORT]` or `HOST:PORT`.
    package init(parsing argument: String) throws {
        // A password may contain a comma. `split` refuses it with the right cause.
        let isList = argument.contains(",") && !argument.contains("@")
        guard !isList else { throw AddressError("Expected one URL, not a list.") }
        let (scheme, address) = try Self.split(argument)
        (isHTTPS, hasScheme) = (scheme == "https", scheme != nil)
        authority = try Authority(parsing: address)
        guard scheme != nil || authority.port != nil else {
            throw AddressError("The port is missing: use http://\(address):12345.")
        }
    }

    /// Parses a URL that other machines will connect to.
    package init(parsingReachable argument: String) throws {
        try self.init(parsing: argument)
        guard !authority.isWildcard else {
            throw AddressError("\(authority.host) is a wildcard address: use an address that other nodes can reach.")
        }
    }

    /// The origin of a URL with a path. Accepts only plain ASCII without a user name, so that libcurl can't parse a
    /// different host from it.
    package init?(originOf url: String) {
        guard url.utf8.count <= 2048, url.utf8.allSatisfy({ (0x21...0x7E).contains($0) }),
            let scheme = url.firstRange(of: "://")
        else { return nil }
        let end = url[scheme.upperBound...].firstIndex { "/?#".contains($0) } ?? url.endIndex
        try? self.init(parsingReachable: String(url[..<end]))
    }

    /// Whether `url` can be stored verbatim in the membership. Host and port are not parsed, because released nodes
    /// accept forms that `Authority` rejects, such as IPv6 zones.
    package static func isValidMemberURL(_ url: String) -> Bool {
        guard let address = try? split(url).address, url == "http://\(address)" else { return false }
        return (1...255).contains(address.utf8.count)
            && address.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && !"\\\"<>".utf8.contains($0) }
    }

    private static func split(_ url: String) throws -> (scheme: String?, address: Substring) {
        var rest = url.drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        let scheme = rest.firstRange(of: "://").map { range in
            defer { rest = rest[range.upperBound...] }
            return rest[..<range.lowerBound].lowercased()
        }
        let address = rest.prefix { !"/?#".contains($0) }
        guard [nil, "http", "https"].contains(scheme) else {
            throw AddressError("The URL must start with http:// or https://.")
        }
        // Check this first, because later errors quote the address. A password may contain a slash.
        guard !rest.contains("@") else { throw AddressError("URLs can't contain user names: use http://HOST:PORT.") }
        guard ["", "/"].contains(rest.dropFirst(address.count)) else {
            throw AddressError("The URL must not have a path or query: use \(scheme ?? "http")://\(address).")
        }
        return (scheme, address)
    }
}

/// An invalid URL, host or port.
struct AddressError: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}
