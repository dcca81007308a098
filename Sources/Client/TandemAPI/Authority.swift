import TandemLibC

/// A host and an optional port: `127.0.0.1:12345`, `[::1]:12345`, `tandem.example.org`.
package struct Authority: Hashable, Sendable {
    /// A name or an address; IPv6 without its brackets.
    package var host: String
    /// 1 to 65535, or nil if omitted.
    package var port: UInt16?

    package init(host: String, port: UInt16?) {
        self.host = host
        self.port = port
    }

    package init(parsing text: some StringProtocol) throws {
        let (hostText, portText) = try Self.parts(of: String(text))
        port = try portText.map(Self.port)
        host = String(hostText)
        if text.hasPrefix("[") || host.contains(":") {
            guard Self.isAddress(host, AF_INET6) else { throw AddressError("\(host) is not an IPv6 address.") }
            return
        }
        guard !host.isEmpty else { throw AddressError("The host is missing before the port.") }
        guard !host.contains("*") else {
            throw AddressError("Wildcards are not supported: list each host.")
        }
        guard host.unicodeScalars.allSatisfy(Self.isPartOfName) else {
            throw AddressError("\"\(host)\" is neither a host name nor an IP address.")
        }
        if host.allSatisfy({ $0.isNumber || $0 == "." }), !Self.isAddress(host, AF_INET) {
            throw AddressError("\(host) is not an IPv4 address: expected four numbers from 0 to 255.")
        }
    }

    package var isLoopback: Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.") && Self.isAddress(host, AF_INET)
    }

    package var isIPAddress: Bool { Self.isAddress(host, AF_INET) || Self.isAddress(host, AF_INET6) }

    /// The form used in a URL.
    package var text: String {
        let host = host.contains(":") ? "[\(host)]" : host
        return port.map { "\(host):\($0)" } ?? host
    }

    /// Whether it is a wildcard address, which other machines can't connect to.
    package var isWildcard: Bool { host == "0.0.0.0" || host == "::" }

    private static func parts(of text: String) throws -> (host: Substring, port: Substring?) {
        if text.hasPrefix("[") {
            guard let end = text.firstIndex(of: "]") else {
                throw AddressError("The ] after the address is missing.")
            }
            let rest = text[text.index(after: end)...]
            guard rest.isEmpty || rest.hasPrefix(":") else {
                throw AddressError("Expected [ADDRESS]:PORT.")
            }
            return (text[text.index(after: text.startIndex)..<end], rest.isEmpty ? nil : rest.dropFirst())
        }
        guard let colon = text.lastIndex(of: ":") else { return (text[...], nil) }
        guard text.firstIndex(of: ":") == colon else {
            throw AddressError("Enclose an IPv6 address in brackets: [::1]:12345.")
        }
        return (text[..<colon], text[text.index(after: colon)...])
    }

    private static func port(_ text: Substring) throws -> UInt16 {
        guard !text.isEmpty else { throw AddressError("The port is missing after the colon.") }
        guard text.utf8.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }) else {
            throw AddressError("\"\(text)\" is not a port: expected a number from 1 to 65535.")
        }
        guard let port = UInt16(text), port > 0 else {
            throw AddressError("Port \(text) is out of range: expected 1 to 65535.")
        }
        return port
    }

    private static func isPartOfName(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isAlphabetic || scalar.properties.numericType == .decimal
            || "-._".unicodeScalars.contains(scalar)
    }

    private static func isAddress(_ text: String, _ family: Int32) -> Bool {
        var address = in6_addr()
        return inet_pton(family, text, &address) == 1
    }

    /// Validates a host name that clients use for a node, or `*` for any. A port is ignored.
    package static func hostName(parsing text: String) throws -> String {
        guard !text.contains("://") else {
            throw AddressError("Specify only the host, without \(text.prefix { $0 != ":" })://.")
        }
        if text != "*" { _ = try Authority(parsing: text) }
        return text
    }
}
