import CTandemCurl
import TandemLibC

/// Checks whether a process listens on a port.
package enum PortProbe {
    /// Whether a process listens on the port.
    package enum PortState: Hashable, Sendable {
        /// A connection was made, and closed again.
        case connected
        /// Every address of the host refused the connection.
        case refused
        /// The probe timed out, the name did not resolve, or there is no route.
        case unknown
    }

    /// Probes the host and port of an `http` or `https` URL. The path is ignored. Blocks for up to `timeout`,
    /// including name resolution. Thread-safe.
    ///
    /// - Parameter address: the IP address to probe, instead of resolving the URL's host.
    package static func probe(url: String, at address: String? = nil, timeout: Duration) -> PortState {
        guard CurlEngine.isInitialized else { return .unknown }
        switch ccurl_probe(url, address, timeout.curlMilliseconds) {
        case 0: return .connected
        case ECONNREFUSED: return .refused
        default: return .unknown
        }
    }
}
