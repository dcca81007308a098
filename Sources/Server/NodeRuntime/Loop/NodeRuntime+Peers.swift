import Dispatch
import TandemAPI
import TandemHTTPClient
package import TandemRaft
import TandemReplica
import TandemStorage

// Peer RPCs and connection events.
extension NodeRuntime {
    /// Handles an RPC. `respond` is called exactly once, from any thread.
    ///
    /// - Parameter digest: the request's `Content-Digest` header.
    package func handleRPC(
        path: String,
        body: [UInt8],
        digest: String?,
        respond: @escaping @Sendable (PeerHTTPResponse) -> Void
    ) {
        guard body.count >= CodecWorkers.largeBytes else {
            return decodeAndHandle(path: path, body: body, digest: digest, respond: respond)
        }
        CodecWorkers.queue.async { [self] in decodeAndHandle(path: path, body: body, digest: digest, respond: respond) }
    }

    private func decodeAndHandle(
        path: String,
        body: [UInt8],
        digest: String?,
        respond: @escaping @Sendable (PeerHTTPResponse) -> Void
    ) {
        let hasOwnChecksum = path == PeerPath.replicate && CompactFrame.matches(body)
        if !hasOwnChecksum, let reason = ContentDigest.mismatch(of: body, with: digest) {
            return respond(.malformed(reason))
        }
        guard path != PeerPath.form, let cluster = directory.identity.cluster else {
            let handle = path == PeerPath.form ? lifecycle.reply : lifecycle.reject
            do { return try handle(body, respond) } catch { return respond(.malformed("invalid request: \(error)")) }
        }
        if path == PeerPath.delivered { return receiveDeliveryReport(body, respond: respond) }
        let identity = InboundRPC.Receiver(cluster: cluster, member: own)
        let received = Clocks.wallMicroseconds()
        if path == PeerPath.repair { return copies.answer(body, receiver: identity, respond: respond) }
        let answering = InboundRPC.ReplyTarget(coding: replyEncoder, received: received, respond: respond)
        switch InboundRPC.decode(path: path, body: body, receiver: identity, answering: answering) {
        case .success(let request): inbox.send(.replica(.inboundRPC(request)))
        case .failure(let refusal):
            recordClaim(body)
            respond(refusal)
        }
    }

    /// Inspects a misaddressed RPC. It may show that another cluster lists a member with this node's name and address.
    private func recordClaim(_ body: [UInt8]) {
        let now = Clocks.monotonic()
        guard status.members.count == 1, let (head, _) = try? WireJSON.decodeHead(EnvelopeHeader.self, of: body),
            head.cluster != directory.identity.cluster,
            let claim = Claim(cluster: head.cluster, by: head.from.id, to: head.to, own: own, at: now)
        else { return }
        inbox.send(.replica(.claimed(claim)))
    }

    /// Reports that a connection from or to `peer` has closed. If the peer is the leader and its host refuses new
    /// connections, an election starts immediately instead of after a timeout.
    package func connectionEnded(with peer: NodeID) {
        guard published.leader?.id == peer else { return }
        leaderProbes.start { [weak self] in self?.probeLeader() }
    }

    private func probeLeader() {
        guard let leader = published.leader, leader.id != own.id else { return }
        let address = addresses[leader.url].known.address
        let timeout = configuration.settings.electionTimeout
        if PortProbe.probe(url: leader.url, at: address, timeout: timeout) == .refused {
            connectionRefused(by: leader.id)
        }
    }

    /// Reports that a connection to `peer` was refused, which means that its process is not listening.
    package func connectionRefused(by peer: NodeID) {
        inbox.send(.replica(.connectionRefused(peer)))
    }
}
