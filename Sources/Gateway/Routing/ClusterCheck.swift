import HTTPServer
import HTTPTypes

/// Prevents a client that was given nodes of two clusters from mixing them up. The client sends the id of the cluster
/// that first answered it, or `?` before, in the header field `Tandem-Cluster`. Requests without the field are not
/// checked.
struct ClusterCheck: Sendable {
    /// The cluster of this node; nil while it belongs to none.
    let cluster: @Sendable () -> String?

    private static let unknown = "?"

    /// The exchange to answer. Its answer names the cluster if the client asks for that.
    func check(_ exchange: any Responder) throws(Problem) -> any Responder {
        guard let expected = exchange.request.header(.cluster) else { return exchange }
        if let cluster = cluster(), expected != cluster, expected != Self.unknown {
            throw Problem(
                .anotherCluster,
                "This node belongs to cluster \(cluster), but the client expects \(expected). Use URLs of one cluster."
            )
        }
        // The cluster may have been formed by the time of the answer.
        return TransformingResponder(exchange: exchange) { $0.headers[.cluster] = cluster() }
    }
}
