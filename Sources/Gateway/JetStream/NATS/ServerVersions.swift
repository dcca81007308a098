import Synchronization
import TandemThreads

/// Warns about versions of NATS that the tests do not cover.
final class ServerVersions: Sendable {
    private struct Reply: Decodable {
        struct Server: Decodable {
            let name: String
            let ver: String
        }

        let server: Server
    }

    /// `docs/operate/gateway.md` names the same ones.
    static let tested: [String] = ["2.10.27", "2.15.1"]

    private let client: NATSClient
    private let connected = Mutex<(isAsked: Bool, server: Reply.Server?)>((false, nil))

    init(client: NATSClient) { self.client = client }

    func connectionChanged() { connected.withLock { $0 = (false, nil) } }

    /// Replies of NATS 2.10 lack its exact version, which only the connected server tells on request.
    func refresh(_ infos: [StreamInfo]) {
        guard infos.contains(where: { !$0.isFromOldServer && $0.version == nil }),
            !connected.withLock({ exchange(&$0.isAsked, with: true) })
        else { return }
        client.request("$SYS.REQ.USER.INFO", until: .now + StreamReader.replyTimeout) { [self] result in
            let server = (try? result.get()).flatMap { Reply(apiJSON: $0.data) }?.server
            connected.withLock { $0.server = server }
        }
    }

    func warnings(_ infos: [StreamInfo]) -> [String] {
        var servers: [String: Set<String>] = [:]
        for info in infos {
            if let version = info.version { servers[version, default: []].insert(info.leader) }
        }
        if let server = connected.withLock({ $0.server }) { servers[server.ver, default: []].insert(server.name) }
        return servers.filter { !Self.tested.contains($0.key) }.sorted { $0.key < $1.key }.map { version, names in
            let risk = version == "2.9" ? " Its replicas can diverge, and it can't sync each write." : ""
            return "NATS \(version) runs on \(names.sorted().joined(separator: ", ")).\(risk) "
                + "The gateway is tested with \(Self.tested.joined(separator: " and ")) only."
        }
    }
}

extension StreamInfo {
    /// The leader's version; nil for NATS 2.10.
    fileprivate var version: String? { isFromOldServer ? "2.9" : config.metadata?["_nats.ver"] }
}
