import TandemAPI
import TandemNodeRuntime
import TandemSharedAPI

/// The web origins of the cluster's members. A console that one member served also calls the others, to show their
/// status and to survive that member's failure.
struct MemberOrigins {
    private let addresses: [Authority]

    init(_ status: ReplicaStatus) {
        addresses = ([status.url] + status.members.map(\.url)).compactMap(Self.address)
    }

    var ports: [UInt16] { Set(addresses.compactMap(\.port)).sorted() }

    func contains(_ origin: String) -> Bool { Self.address(of: origin).map(addresses.contains) ?? false }

    /// Ignores the scheme, because a node serves HTTP and HTTPS on one port.
    private static func address(of url: String) -> Authority? {
        guard url.hasPrefix("http://") || url.hasPrefix("https://"), let text = HostPolicy.authority(ofURL: url),
            let address = try? Authority(parsing: text.lowercased())
        else { return nil }
        return Authority(
            host: address.host == "localhost" ? "127.0.0.1" : address.host,
            port: address.port ?? (url.hasPrefix("https") ? 443 : 80)
        )
    }
}
