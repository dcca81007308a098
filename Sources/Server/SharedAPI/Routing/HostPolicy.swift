import Synchronization
import TandemHTTPServer

/// The host names that a node accepts. A malicious web page can point its own name at any address that the browser can
/// reach (DNS rebinding), but can't change `Host`. IP addresses in `Host` are therefore always allowed.
package final class HostPolicy: Sendable {
    private let names: Set<String>
    /// Most requests repeat the host of the previous one.
    private let lastAllowed = Mutex("")

    /// - Parameter names: names in addition to `localhost`; `*` allows any name. Ports are ignored.
    init(names: [String]) {
        self.names = Set(names.map(Self.name(ofAuthority:)) + ["localhost"])
    }

    package convenience init(_ configuration: APIConfiguration) {
        let own = [Self.authority(ofURL: configuration.advertisedURL), configuration.server.host]
        self.init(names: own.compactMap { $0 } + configuration.hosts)
    }

    /// Checks the request's host. TLS requests are exempt, because a browser rejects the certificate for a foreign
    /// name.
    func check(_ request: Request) throws(Problem) {
        guard request.transport == .plain || request.transport == .proxy else { return }
        if request.targetAuthority == nil, lastAllowed.withLock({ request.hasHeader(.hostField, equalTo: $0) }) {
            return
        }
        try check(request.targetAuthority ?? request.header(.hostField))
    }

    /// - Parameter host: the `Host` header. Nil or empty is allowed, because a browser always sends one.
    func check(_ host: String?) throws(Problem) {
        guard let host, !host.isEmpty else { return }
        let name = Self.name(ofAuthority: host)
        guard names.contains(name) || names.contains("*") || Self.isAddress(name) else {
            throw Problem(
                .unknownHost,
                "The host \(host) is not allowed. Use the node's IP address, or start the node with --host \(name)."
            )
        }
        lastAllowed.withLock { $0 = host }
    }

    /// Whether it is an IPv4 address, or an IPv6 address with or without brackets and zone.
    private static func isAddress(_ name: String) -> Bool {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        if parts.count == 4, parts.allSatisfy({ UInt8(decimalDigits: $0) != nil }) { return true }
        let address = name.utf8.drop { $0 == UInt8(ascii: "[") }.prefix {
            $0 != UInt8(ascii: "]") && $0 != UInt8(ascii: "%")
        }
        return address.count { $0 == UInt8(ascii: ":") } >= 2
            && address.allSatisfy { "0123456789abcdef:.".utf8.contains($0) }
    }

    /// The host in lower case, without the port or a trailing dot.
    static func name(ofAuthority authority: String) -> String {
        let bytes = authority.utf8
        var name = bytes[...]
        if bytes.first == UInt8(ascii: "[") {
            if let end = bytes.firstIndex(of: UInt8(ascii: "]")) { name = bytes[...end] }
        } else if let colon = bytes.firstIndex(of: UInt8(ascii: ":")),
            bytes.lastIndex(of: UInt8(ascii: ":")) == colon
        {
            name = bytes[..<colon]
        }
        if name.last == UInt8(ascii: ".") { name = name.dropLast() }
        let isLower = name.allSatisfy { $0 < UInt8(ascii: "A") || $0 > UInt8(ascii: "Z") && $0 < 0x80 }
        return isLower ? String(Substring(name)) : Substring(name).lowercased()
    }

    /// The authority of an absolute URL; nil if it has none.
    package static func authority(ofURL url: String) -> String? {
        guard let scheme = url.firstRange(of: "://") else { return nil }
        let rest = url[scheme.upperBound...]
        return String(rest.prefix { $0 != "/" && $0 != "?" && $0 != "#" })
    }
}
