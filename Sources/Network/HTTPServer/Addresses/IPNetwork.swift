import Glibc

/// An IP address. IPv4 is stored in its IPv6-mapped form, which is how a dual-stack listener reports it.
struct IPAddress: Hashable, Sendable {
    let bits: UInt128

    var isIPv4: Bool { bits >> 32 == 0xffff }

    /// The identity used for per-client limits: the IPv4 address, or the IPv6 /64 prefix.
    var client: IPAddress { isIPv4 ? self : IPAddress(bits: (bits >> 64) << 64) }

    var text: String {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let bytes: [UInt8] = withUnsafeBytes(of: bits.bigEndian) { Array($0.suffix(isIPv4 ? 4 : 16)) }
        // It can't fail, because the buffer holds any address of either family.
        _ = inet_ntop(isIPv4 ? AF_INET : AF_INET6, bytes, &text, socklen_t(INET6_ADDRSTRLEN))
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

extension IPAddress {
    init(bytes: [UInt8]) { bits = bytes.reduce(0) { $0 << 8 | UInt128($1) } }

    init?(_ text: String) {
        var bytes = [UInt8](repeating: 0, count: 16)
        guard inet_pton(AF_INET6, text.contains(":") ? text : "::ffff:" + text, &bytes) == 1 else { return nil }
        self.init(bytes: bytes)
        guard isIPv4 || text.contains(":") else { return nil }
    }
}

/// A range of IP addresses.
package struct IPNetwork: Hashable, Sendable {
    private let address: IPAddress
    private let hostBits: Int

    /// Parses CIDR notation or a single address.
    package init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let width: UInt8 = text.contains(":") ? 128 : 32
        guard let address = IPAddress(String(parts[0])), let length = parts.count == 1 ? width : UInt8(parts[1]),
            length <= width
        else { return nil }
        self.address = address
        hostBits = Int(width - length)
    }

    func contains(_ other: IPAddress) -> Bool {
        other.isIPv4 == address.isIPv4 && other.bits >> hostBits == address.bits >> hostBits
    }
}
