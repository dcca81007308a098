import Synchronization
import TandemHTTPClient

/// Caches the IP address of each peer URL for all connections to that peer.
final class PeerDNSCache: Sendable {
    private let addresses = Mutex<[String: HostAddress]>([:])

    subscript(url: String) -> HostAddress {
        addresses.withLock { addresses in
            if let known = addresses[url] { return known }
            let address = HostAddress(url: url)
            addresses[url] = address
            return address
        }
    }
}
