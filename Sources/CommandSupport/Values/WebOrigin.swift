import ArgumentParser
import TandemAPI

/// Where a web page comes from, as browsers write it in `Origin` (RFC 6454 §6): scheme and host, and the port unless it
/// is the scheme's usual one.
package enum WebOrigin {
    private static let usualPorts: [String: UInt16] = ["http": 80, "https": 443]

    /// Reads an origin, or the URL of a page without its path; `*` stands for every origin.
    ///
    /// - Throws: `ValidationError`, which says what is wrong and what is right.
    package static func text(parsing argument: String) throws -> String {
        guard argument != "*" else { return argument }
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
