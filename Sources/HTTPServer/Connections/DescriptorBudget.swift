/// Divides the process's file descriptor limit among its uses.
struct DescriptorBudget: Equatable {
    /// For connections of clients.
    var clients: Int
    /// Reserved for connections of peers.
    var peers: Int
    /// For connections to other nodes that wait for long.
    var waits: Int

    /// With fewer descriptors, a node can't open its log, its index and its peers.
    static let limitMin = 128
    /// For everything but connections that are accepted or wait for long, if there are many descriptors.
    private static let othersMax = 512
    private static let waitsMax = 1024

    /// Nil if the limit is below `limitMin`. A TLS connection uses three descriptors: its own and a socket pair.
    init?(of limit: Int, peersMax: Int, usesTLS: Bool = false) {
        guard limit >= Self.limitMin else { return nil }
        let others = min(Self.othersMax + Self.waitsMax, limit / 2)
        waits = max(others / 4, others - Self.othersMax)
        let connections = (limit - others) / (usesTLS ? 3 : 1)
        peers = min(peersMax, connections / 4)
        clients = connections - peers
    }
}
