import TandemClient

/// A URL that returned no status, and why.
struct FailedRequest: Sendable {
    enum Kind: Sendable {
        /// The token or a certificate was rejected, so a process runs there.
        case denied
        /// The port accepts connections, but the request timed out.
        case hung
        /// A firewall, a stopped machine and a busy node all look like this.
        case timedOut
        case other
    }

    let url: String
    let kind: Kind
    private let cause: String

    /// Nil if the URL returned a status.
    ///
    /// - Parameter listening: the URLs whose ports accepted a connection before the request.
    init?(_ report: NodeReport, listening: Set<String> = []) {
        guard let error = report.error else { return nil }
        url = report.url
        let cause = String(error.trimmingPrefix("GET \(report.url)/status: "))
        self.cause = cause
        // libcurl words a timeout in several ways, depending on its version and the stage of the request.
        let isTimeout = ["timed out", "timeout"].contains { cause.lowercased().contains($0) }
        if report.denial != nil {
            kind = .denied
        } else if isTimeout {
            kind = listening.contains(report.url) ? .hung : .timedOut
        } else {
            kind = .other
        }
    }

    /// Whether the request went to this URL. A data directory stores URLs without the scheme that the cluster uses.
    func isAt(_ other: String) -> Bool { Self.address(of: url) == Self.address(of: other) }

    /// - Parameter name: the member that has this URL, if any.
    func sentence(about name: String?) -> String {
        let outcome =
            switch kind {
            case .denied: "access denied: \(cause)"
            case .hung: "accepted the connection, but the request timed out"
            case .timedOut: "timed out, which can also mean a firewall or a busy node"
            case .other: cause
            }
        let subject = name.map { "\($0) at \(url)" } ?? url
        return "\(subject): \(outcome)\(outcome.hasSuffix(".") ? "" : ".")"
    }

    private static func address(of url: String) -> String {
        ClusterSurvey.normalized(url).replacing("https://", with: "http://")
    }
}
