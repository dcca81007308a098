import Foundation
import TandemAPI
import TandemClient

/// A cluster that already runs, and that tests share. The environment names it.
package struct ExistingCluster: Sendable {
    struct Node: Sendable {
        let name: String
        let url: String
        let isWitness: Bool
    }

    /// `TANDEM_URL` is not used, because it often names a cluster with real data.
    static let urlVariable = "TANDEM_TEST_URL"
    static let tokenVariable = "TANDEM_TEST_TOKEN"
    static let authoritiesVariable = "TANDEM_TEST_CA"

    let urls: [String]
    let token: String?
    let authoritiesFile: String?

    /// Returns nil if the variables name no cluster.
    package init?(environment: [String: String] = ProcessInfo.processInfo.environment) {
        func value(_ name: String) -> String? {
            let text = environment[name]?.trimmingCharacters(in: .whitespacesAndNewlines)
            return text?.isEmpty == false ? text : nil
        }
        let words = (value(Self.urlVariable) ?? "").split { $0 == "," || $0.isWhitespace }
        guard !words.isEmpty else { return nil }
        urls = words.map { TandemClient.normalized(url: String($0)) }
        token = value(Self.tokenVariable)
        authoritiesFile = value(Self.authoritiesVariable)
    }

    var isSecured: Bool { token != nil }

    /// Asks each node for its name, and waits for those that are still starting.
    func nodes(within time: Duration) async throws -> [Node] {
        var configuration = TandemClient.Configuration()
        configuration.token = token
        configuration.authoritiesFile = authoritiesFile
        configuration.timeout = time
        var nodes: [Node] = []
        for url in urls {
            let client = TandemClient(urls: [url], configuration: configuration)
            defer { client.close() }
            do throws(TandemError) {
                let node = try await client.status().node
                guard !nodes.contains(where: { $0.name == node.id }) else { continue }
                nodes.append(Node(name: node.id, url: url, isWitness: node.kind == "witness"))
            } catch {
                let remedy =
                    error.isAccessFailure
                    ? "Set \(Self.tokenVariable) to an admin token, and \(Self.authoritiesVariable) to the CA file."
                    : "Start that cluster, or correct the variable."
                let cause = "Can't use \(url) from \(Self.urlVariable): \(error.message)"
                throw ThrowawayClusterError(.couldNotStart, "\(cause)\n\(remedy)")
            }
        }
        return nodes
    }
}
