import HTTPTypes
public import TandemAPI
import TandemHTTPTransport

extension TandemClient {
    /// "?" until a node has responded.
    package var clusterID: String { nodes.cluster }

    /// Returns the cluster status, as reported by the first node that responds.
    ///
    /// ```swift
    /// let status = try await client.status()
    /// print(status.leader?.url ?? "no primary")
    /// ```
    public func status() async throws(TandemError) -> ClusterStatus {
        var call = Call(.get, "/status", isWrite: false)
        call.isAboutNode = true
        return try Self.status(in: try await perform(call), of: call)
    }

    /// Returns the status of the node at `url`, without retrying. The URL need not be one of the client's.
    public func status(of url: String) async throws(TandemError) -> ClusterStatus {
        let call = Call(.get, "/status", isWrite: false)
        return try Self.status(in: try await performOnce(call, at: url), of: call)
    }

    /// Returns the subjects that use the most of a resource on the node at `url`, largest first, without retrying.
    /// Each node counts its own clients. Requires the scope `admin`.
    ///
    /// `limit` is the maximum number of subjects, or nil for the server's default.
    public func usage(of url: String, by resource: SubjectUsage.Resource = .requests, limit: Int? = nil)
        async throws(TandemError) -> [SubjectUsage]
    {
        var call = Call(.get, "/usage", isWrite: false)
        call.query("by", resource.rawValue)
        call.query("limit", limit)
        return try Self.decode(UsageReport.self, from: try await performOnce(call, at: url), of: call).subjects
    }

    /// Returns the status of the gateway at `url`, without retrying; nil if it is a node.
    package func gatewayStatus<Status: Decodable>(of url: String) async throws(TandemError) -> Status? {
        let call = Call(.get, "/status", isWrite: false)
        let response = try await performOnce(call, at: url)
        return try Self.isOfGateway(response, to: call) ? Self.decode(Status.self, from: response, of: call) : nil
    }

    private static func isOfGateway(_ response: HTTPClientResponse, to call: Call) throws(TandemError) -> Bool {
        struct Report: Decodable { let engine: String? }
        return try decode(Report.self, from: response, of: call).engine != nil
    }

    private static func status(in response: HTTPClientResponse, of call: Call) throws(TandemError) -> ClusterStatus {
        guard try !isOfGateway(response, to: call) else {
            throw TandemError(
                .rejected,
                "a gateway to NATS JetStream has no cluster status; use tandem status, or read its /status"
            )
        }
        return try decode(ClusterStatus.self, from: response, of: call)
    }

    /// Returns the version of the first node that responds.
    public func version() async throws(TandemError) -> String {
        try await result(of: Call(.get, "/version", isWrite: false), as: VersionReport.self).version
    }
}
