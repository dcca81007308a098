import TandemFormat
import TandemRaft
import TandemReplica
import TandemStorage

/// Encodes RPC replies.
struct ReplyEncoder: Sendable {
    let own: MemberIdentity
    let ownBoots: EncodedBoots
    let reads: Format
    var isIndexOverloaded: @Sendable () -> Bool = { false }

    /// The fields of a request that are needed to encode its reply.
    struct RequestContext: Sendable {
        let sender: MemberIdentity
        /// When the request arrived, in microseconds since 1970; nil if the request had no clock data.
        let received: Int64?
        /// A reply uses the encoding of its request, unless it has a field that needs JSON.
        var isCompact = false
    }

    func response(_ reply: RPCDisposition, to question: RequestContext) -> PeerHTTPResponse {
        switch reply {
        case .foreign(let reason): return .foreign(reason)
        case .unavailable(let reason): return .unavailable(reason)
        case .answer(let answer):
            do {
                return .answer(try encode(answer, question), sender: question.sender.id)
            } catch {
                return .unavailable("failed to encode the reply: \(error)")
            }
        }
    }

    private func encode(_ answer: OutboundReply, _ question: RequestContext) throws -> [UInt8] {
        func encode(_ body: (some WireValue)?) throws -> [UInt8] {
            var coded = ReplyEnvelope(
                from: own,
                epoch: EpochMetadata(answer.epoch),
                boot: ownBoots.history.count,
                knownBoot: answer.known?.count,
                boots: ownBoots.note(known: answer.known, isNoted: answer.knowsBoot),
                hlc: answer.hlc,
                diskFull: answer.diskFull,
                roomBytes: answer.roomBytes,
                reads: reads.rawValue,
                body: body
            )
            switch answer.content {
            case .reply:
                coded.addresses = answer.addresses
                coded.missedErasure = answer.missedErasure
                if answer.isDiskSlow { coded.diskSlow = true }
                if isIndexOverloaded() { coded.indexLags = true }
                coded.clock = question.received.map { received in
                    PeerClock.ReplyMetadata(received: received, answered: Clocks.wallMicroseconds())
                }
            case .removed: coded.removed = true
            case .duplicateProcess: coded.duplicateProcess = true
            case .otherEpoch, .outdated: break
            }
            let isCompact = question.isCompact && coded.missedErasure == nil
            return try isCompact ? coded.compactFrame() : WireJSON.encode(coded)
        }
        guard case .reply(let reply) = answer.content else { return try encode(ReplicateReplyBody?.none) }
        return switch reply {
        case .appendEntries(let reply): try encode(ReplicateReplyBody(reply))
        case .heartbeat(let reply): try encode(ReplicateReplyBody(reply))
        case .requestVote(let reply): try encode(reply)
        case .readIndex(let reply): try encode(reply)
        case .timeoutNow(let reply): try encode(reply)
        case .installSnapshot(let reply): try encode(reply)
        }
    }
}
