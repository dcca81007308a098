import HTTPTypes
import TandemHTTPServer

/// Prevents a client that was given nodes of two clusters from mixing them up. In the `Tandem-Cluster` header, the
/// client sends the id of the first cluster that responded, or `?` until it knows one. Requests without the header are
/// not checked. A node that forwards a request sends the id of its own cluster.
struct ClusterCheck: Sendable {
    /// This node's cluster id; nil until it belongs to a cluster.
    let cluster: @Sendable () -> String?

    private static let unknown = "?"

    /// Returns the responder to use. It adds the cluster id to the response if the request has the header.
    ///
    /// - Parameter isAnonymous: if so, the id stays secret, and only a forwarded request, such as a hook's, is checked.
    func check(_ exchange: any Responder, isAnonymous: Bool) throws(Problem) -> any Responder {
        guard let expected = exchange.request.header(.cluster) else { return exchange }
        guard !isAnonymous || exchange.request.isForwarded else { return exchange }
        if let cluster = cluster(), expected != cluster, expected != Self.unknown {
            guard !isAnonymous else { throw Problem(.anotherCluster, "This node belongs to another cluster.") }
            throw Problem(
                .anotherCluster,
                "This node belongs to cluster \(cluster), but the client expects \(expected). Use URLs of one cluster."
            )
        }
        guard !isAnonymous else { return exchange }
        // Read the id when responding, because the cluster may be bootstrapped in the meantime.
        return TransformingResponder(exchange: exchange) { $0.headers[.cluster] = cluster() }
    }
}
