import ArgumentParser
import TandemAPI

/// A web page's origin, as in the `Origin` header (RFC 6454 §6): the scheme, the host, and the port unless it is the
/// scheme's default.
package enum WebOrigin {
    private static let usualPorts: [String: UInt16] = ["http": 80, "https": 443]

    /// Parses an origin, or a URL without a path. `*` matches every origin.
    ///
    /// - Throws: `ValidationError` with the expected format.
    package static func text(parsing argument: String) throws -> String {
        guard argument != "*" else { return argument }
        // Check this first, because later errors quote the address.
        guard !argument.contains("@") else { throw ValidationError("An origin can't contain a user name.") }
        let parts = argument.lowercased().split(separator: "://", maxSplits: 1)
        guard parts.count == 2, parts[0].wholeMatch(of: /[a-z][a-z0-9+.-]*/) != nil else {
            throw ValidationError("Include the scheme in the origin, such as https://app.example.com.")
        }
        let address = parts[1].prefix { !"/?#".contains($0) }
        guard ["", "/"].contains(parts[1].dropFirst(address.count)) else {
            throw ValidationError("An origin can't have a path. Use \(parts[0])://\(address).")
        }
        var authority = try Authority(parsing: address)
        if authority.port == usualPorts[String(parts[0])] { authority.port = nil }
        return "\(parts[0])://\(authority.text)"
    }
}
