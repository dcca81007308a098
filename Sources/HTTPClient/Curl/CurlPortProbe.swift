import CCurl
import Glibc

/// Asks a machine whether anybody listens on a port.
package enum PortProbe {
    /// Whether a process listens on the port.
    package enum PortState: Hashable, Sendable {
        /// A connection was made, and closed again.
        case connected
        /// Every address of the host answered that nobody listens there.
        case refused
        /// No answer in time, an unknown name, no route: nothing is known.
        case unknown
    }

    /// Waits for an answer, at most for `timeout`, which includes name resolution. Any thread.
    ///
    /// - Parameter host: a name or an IP address; IPv6 with or without brackets.
    package static func probe(host: String, port: UInt16, timeout: Duration) -> PortState {
        let isBareIPv6 = host.utf8.contains(UInt8(ascii: ":")) && !host.hasPrefix("[")
        return probe(url: "http://\(isBareIPv6 ? "[\(host)]" : host):\(port)", timeout: timeout)
    }

    /// The same for the machine and port of an `http` or `https` URL; its path does not matter.
    ///
    /// - Parameter address: the IP address to ask, if the name in the URL need not be looked up.
    package static func probe(url: String, at address: String? = nil, timeout: Duration) -> PortState {
        guard CurlEngine.isInitialized else { return .unknown }
        switch ccurl_probe(url, address, timeout.curlMilliseconds) {
        case 0: return .connected
        case ECONNREFUSED: return .refused
        default: return .unknown
        }
    }
}
