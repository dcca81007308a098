import TandemSecurity

/// An accepted connection that has not reached a loop yet.
struct IncomingConnection: Sendable {
    /// How long a connection has to prove that it belongs to a peer.
    static let proofTimeout = Duration.seconds(2)

    let socket: Socket
    /// The client's address. It is looked up only if TLS, proxies or a per-address limit are configured.
    var address = IPAddress(bits: 0)
    var transport = Transport.plain
    var session: TLSSession?
    var permit: AddressLimiter.Permit?
    var ticket: EvictionQueue.Ticket?
    /// Whether the connection exceeds the server's limit, so that only a peer or a health check may use it.
    var isSurplus = false
    /// Whether the connection closes after its first response.
    var isServedOnce = false

    var isOverAddressLimit: Bool { permit?.isOverLimit == true }
    var isProvisional: Bool { isSurplus || isOverAddressLimit }
}

/// Assigns connections to loops by their first request, for the acceptor and the handshake threads.
struct Dispatcher: Sendable {
    let configuration: HTTPServerConfiguration
    let loops: [LoopHandle]
    let counters: ServerCounters
    let refusal: @Sendable (Refusal, RequestSummary?) -> Response

    /// Returns false if the server is full. The caller then still owns the connection, and must refuse it.
    func dispatch(_ incoming: IncomingConnection, _ request: RequestSummary?) -> Bool {
        let path = RequestPeek.path(of: request?.target ?? "")
        let mayBePeer = incoming.transport == .peer || configuration.credentials.mode != .on
        let kind: HTTPServerMetrics.LoopKind =
            if mayBePeer, configuration.peerPaths.contains(where: { $0 == path }) {
                .peers
            } else if let request, configuration.isStream(request.target, request.accept) {
                .streams
            } else {
                .requests
            }
        var incoming = incoming
        incoming.ticket = nil
        if kind == .peers { incoming.permit = nil }
        if incoming.isOverAddressLimit {
            closeForAddressLimit(incoming)
            return true
        }
        incoming.isServedOnce = incoming.isSurplus && configuration.probePaths.contains { $0 == path }
        if incoming.isSurplus, kind != .peers, !incoming.isServedOnce {
            // Forwarded requests may use half of the peers' reserve. Replication needs the rest.
            let served = counters.connections.value - counters.waiting.value
            let limit = configuration.connectionsMax + configuration.connectionsReservedForPeers / 2
            guard incoming.transport == .peer, served < limit else { return false }
        }
        counters.waiting.subtract(1)
        let candidates = loops.lazy.filter { $0.kind == kind }
        guard let loop = candidates.min(by: { $0.counters.connections.value < $1.counters.connections.value }) else {
            preconditionFailure("no loop of kind \(kind)")
        }
        loop.counters.connections.add(1)
        loop.counters.connectionsTotal.add(1)
        loop.inbox.post(.serve(incoming))
        return true
    }

    func closeForAddressLimit(_ incoming: IncomingConnection) {
        counters.addressLimited.add(1)
        incoming.socket.close()
        forgetWaiting()
    }

    /// Stops counting a connection that never reached a loop.
    func forgetWaiting() {
        counters.waiting.subtract(1)
        counters.connectionEnded()
    }

    func finalResponse(_ reason: Refusal, _ request: RequestSummary? = nil) -> [UInt8] {
        refusal(reason, request).finalResponse(serverName: configuration.serverName)
    }
}
