import HTTPTypes

extension TandemClient {
    /// Returns the cluster status, as reported by the first node that responds.
    ///
    /// ```swift
    /// let status = try await client.status()
    /// print(status.leader?.url ?? "no primary")
    /// ```
    public func status() async throws(TandemError) -> ClusterStatus {
        var call = Call(.get, "/status", isWrite: false)
        call.isAboutNode = true
        return try Self.decode(ClusterStatus.self, from: try await perform(call), of: call)
    }

    /// Returns the status of the node at `url`, without retrying. The URL need not be one of the client's.
    public func status(of url: String) async throws(TandemError) -> ClusterStatus {
        let call = Call(.get, "/status", isWrite: false)
        return try Self.decode(ClusterStatus.self, from: try await performOnce(call, at: url), of: call)
    }

    /// Returns the version of the first node that responds.
    public func version() async throws(TandemError) -> String {
        let call = Call(.get, "/version", isWrite: false)
        return try Self.decode(VersionReport.self, from: try await perform(call), of: call).version
    }
}
