import HTTPTypes
import TandemRaft

/// An HTTP error in response to entries or a snapshot. A proxy between the nodes can refuse these requests, and still
/// pass the small heartbeats.
struct AppendRefusal: Sendable {
    var status: HTTPResponse.Status
    var time: Instant

    /// The status and its remedy, for a problem in `/status`.
    ///
    /// - Parameter usual: the remedy for a status that does not reveal the cause.
    func advice(about member: NodeID, otherwise usual: String) -> String {
        let fact = "The last error from the URL of node \(member) was HTTP status \(status.code). "
        guard status == .contentTooLarge else { return fact + usual }
        return fact + "Remove the limit on request bodies from the proxy in front of each node (in nginx, set "
            + "client_max_body_size 0)."
    }
}
