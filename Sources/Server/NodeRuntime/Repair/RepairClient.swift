import TandemAPI
import TandemBroker
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica
import TandemStorage

/// Fetches copies of entries from one peer, blocking for each reply.
struct RepairClient: CopySource {
    let peer: Membership.Member
    let cluster: ClusterID
    let own: MemberIdentity
    let client: HTTPClient

    var id: NodeID { peer.id }

    /// The longest time without receiving a byte. A large batch may take as long as the network needs.
    private static let stallTimeout = Duration.seconds(10)
    private static let timeout = Duration.seconds(600)
    /// The response size limit. Copies are sent in chunks, but a batch of messages is never split.
    private static let responseBytesMax = 512 << 20

    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable> {
        ask(range).flatMap { reply in
            guard let entries = EntryCoding.decode(Array(reply.entries)[...]) else {
                return .failure(CopyUnavailable(reason: "\(peer.id) sent invalid entries"))
            }
            let isWanted = entries.first?.index == range.lowerBound
            return isWanted ? .success(entries) : .failure(absence(of: range, reply))
        }
    }

    private func absence(of range: ClosedRange<LogIndex>, _ reply: RepairReplyBody) -> CopyUnavailable {
        if range.lowerBound.rawValue <= reply.base {
            return CopyUnavailable(
                reason: "\(peer.id) has compacted its log through entry \(reply.base)",
                base: reply.state?.base
            )
        }
        if range.lowerBound.rawValue > reply.last {
            return CopyUnavailable(reason: "the log of \(peer.id) ends at entry \(reply.last)")
        }
        return CopyUnavailable(reason: "\(peer.id) can't read entry \(range.lowerBound) either")
    }

    private func ask(_ range: ClosedRange<LogIndex>) -> Result<RepairReplyBody, CopyUnavailable> {
        let question = RequestEnvelope(
            cluster: cluster,
            from: own,
            to: peer.identity,
            hlc: .zero,
            body: RepairBody(range)
        )
        do {
            let request = HTTPClientRequest.toPeer(
                at: peer.url,
                PeerPath.repair,
                try WireJSON.encode(question),
                timeout: Self.timeout,
                stallTimeout: Self.stallTimeout,
                responseBytesMax: Self.responseBytesMax
            )
            let reply: ReplyEnvelope<RepairReplyBody> = try WireJSON.reply(from: client.exchange(request)).get()
            return reply.body.map { .success($0) } ?? .failure(.init(reason: "\(peer.id) sent an empty reply"))
        } catch {
            let reason = (error as? NoReply)?.message ?? "\(error)"
            return .failure(CopyUnavailable(reason: "the request to \(peer.id) failed: \(reason)"))
        }
    }
}
