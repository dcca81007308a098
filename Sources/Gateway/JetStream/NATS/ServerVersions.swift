/// The versions of NATS that a gateway accepts, and those that the tests cover.
enum ServerVersions {
    /// Older servers silently skip a file that they fail to load, so readers would miss its messages.
    private static let oldest: [Int] = [2, 12, 3]
    /// Older servers ignore a failure to load a file's index, and report an earlier message as a subject's last.
    private static let oldestWithIndexErrors: [Int] = [2, 14]
    /// With this header, a server before that version refuses a direct get.
    static let indexErrorsRequired: (String, String) = ("Nats-Required-Api-Level", "4")
    /// `docs/operate/gateway.md` names the same one.
    private static let tested: String = "2.15.1"

    /// - Parameter config: a stream's settings, as its leader has sent them.
    static func requireSupported(by config: StreamConfiguration) throws(SetupError) {
        guard version(in: config).lexicographicallyPrecedes(oldest) else { return }
        let required = oldest.map(String.init).joined(separator: ".")
        throw SetupError(
            "the leader of \(config.name) runs a NATS before \(required), which can skip messages: upgrade every NATS "
                + "server"
        )
    }

    static func reportsUnreadableIndex(_ config: StreamConfiguration) -> Bool {
        !version(in: config).lexicographicallyPrecedes(oldestWithIndexErrors)
    }

    private static func version(in config: StreamConfiguration) -> [Int] {
        (config.serverVersion ?? "").split { !$0.isNumber }.compactMap { Int($0) }
    }

    static func warnings(_ infos: [StreamInfo]) -> [String] {
        var servers: [String: Set<String>] = [:]
        for info in infos {
            guard let version = info.config.serverVersion, version != tested else { continue }
            servers[version, default: []].insert(info.leader)
        }
        return servers.sorted { $0.key < $1.key }.map { version, names in
            "NATS \(version) runs on \(names.sorted().joined(separator: ", ")). "
                + "The gateway is tested with \(tested) only."
        }
    }
}
