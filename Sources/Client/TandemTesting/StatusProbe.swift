import Foundation
import HTTPTypes
import TandemClient
import TandemHTTPTransport

/// Asks nodes for their state.
struct StatusProbe: Sendable {
    /// The part of `GET /status` that a test cluster needs.
    struct Status: Decodable, Sendable {
        var state: String
    }

    private let client: any ClientTransport

    init(authoritiesFile: String?) {
        let tls = authoritiesFile.map { HTTPClientTLS(authoritiesFile: $0) }
        client = TandemClient.defaultTransport(name: "testing", tls: tls)
    }

    /// A node's status, or nil if it does not respond.
    func status(of url: String, token: String?) async -> Status? {
        let headers: HTTPFields = token.map { [.authorization: "Bearer \($0)"] } ?? [:]
        guard let response = await get(url + "/status", headers: headers), response.status == .ok else { return nil }
        return try? JSONDecoder().decode(Status.self, from: Data(response.body))
    }

    /// Whether the node is ready: a primary that can commit, or a backup that follows one.
    func isReady(_ url: String) async -> Bool {
        await get(url + "/readyz")?.status == .ok
    }

    func close() { client.close() }

    private func get(_ url: String, headers: HTTPFields = [:]) async -> HTTPClientResponse? {
        // Ignore errors: the node may be down, paused or not listening yet.
        try? await client.send(
            HTTPClientRequest(url: url, headers: headers, timeout: .seconds(1), connectTimeout: .milliseconds(500)),
            cancellation: CancellationToken()
        )
    }
}
