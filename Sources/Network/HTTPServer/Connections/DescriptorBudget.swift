/// Divides the process's file descriptor limit among its uses.
struct DescriptorBudget: Equatable {
    /// The number of client connections.
    var clients: Int
    /// The number of connections reserved for peers.
    var peers: Int
    /// The number of outgoing connections for long-running requests to other nodes.
    var waits: Int
    private let descriptorsPerConnection: Int

    /// The minimum that a node needs to open its log, its index and its peer connections.
    static let limitMin = 128
    /// The most descriptors to set aside for files and all other uses.
    private static let othersMax = 512
    private static let waitsMax = 1024

    /// Nil if the limit is below `limitMin`. A TLS connection uses three descriptors: its own and a socket pair.
    init?(of limit: Int, peersMax: Int, usesTLS: Bool = false) {
        guard limit >= Self.limitMin else { return nil }
        let others = min(Self.othersMax + Self.waitsMax, limit / 2)
        waits = max(others / 4, others - Self.othersMax)
        descriptorsPerConnection = usesTLS ? 3 : 1
        let connections = (limit - others) / descriptorsPerConnection
        peers = min(peersMax, connections / 4)
        clients = connections - peers
    }

    /// The descriptors that are left over if the server accepts at most this many clients.
    func spare(clientsMax: Int) -> Int { max(0, clients - clientsMax) * descriptorsPerConnection }
}

extension HTTPServerConfiguration {
    /// How many of the process's file descriptors are set aside neither for connections nor for other uses.
    package var spareDescriptors: Int {
        let limit = DescriptorLimit.raise()
        let budget = DescriptorBudget(of: limit, peersMax: connectionsReservedForPeers, usesTLS: usesTLS)
        return budget?.spare(clientsMax: connectionsMax) ?? 0
    }
}
