import HTTPClient
import HTTPTypes
import Raft

/// Sends bootstrap requests to the other listed members, one at a time, blocking for each reply.
struct BootstrapClient: Sendable {
    private let configuration: NodeConfiguration
    private let client: HTTPClient

    init(configuration: NodeConfiguration, client: HTTPClient) {
        self.configuration = configuration
        self.client = client
    }

    var others: [ListedMember] { configuration.members.filter { $0.id != configuration.id } }

    /// Asks a peer for its state, or tells it about a founding. Waits for a second at most.
    func ask(_ peer: ListedMember, founded: BootstrapRecord?) -> Result<BootstrapReply, HTTPClient.NoReply> {
        let question = BootstrapRequest(
            from: configuration.id.rawValue,
            list: configuration.members.map(BootstrapRequest.Listed.init),
            founded: founded.map { BootstrapRequest.Announcement(cluster: $0.cluster, membership: $0.membership) }
        )
        return client.ask(peer.url, PeerPath.form, question)
    }
}
