import TandemAPI
import TandemRaft
import TandemReplica

extension InboundRPC {

    /// The receiving node. It rejects RPCs addressed to any other node, so that a wrong URL does no harm.
    struct Receiver: Sendable {
        var cluster: ClusterID
        var member: MemberIdentity
    }

    /// The context and the callback needed to reply to an RPC.
    struct ReplyTarget: Sendable {
        let coding: ReplyEncoder
        /// When the request arrived, in microseconds since 1970.
        let received: Int64
        let respond: @Sendable (PeerHTTPResponse) -> Void
    }

    /// Decodes the body of a request to any of the paths that carry an RPC.
    static func decode(
        path: String,
        body: [UInt8],
        receiver: Receiver,
        answering: ReplyTarget
    ) -> Result<InboundRPC, PeerHTTPResponse> {
        func accept<Body: WirePlaceholder>(_ request: (Body) -> RPCRequest) throws -> Result<
            InboundRPC, PeerHTTPResponse
        > {
            let envelope = try WireJSON.decode(RequestEnvelope<Body>.self, from: body)
            return passOn(envelope, request(envelope.body), receiver, answering)
        }
        do {
            switch path {
            case PeerPath.replicate:
                let (envelope, entries) = try WireJSON.decodeHead(RequestEnvelope<ReplicateBody>.self, of: body)
                guard let request = envelope.body.request(followedBy: entries) else {
                    return .failure(.malformed("the body is not a valid append or heartbeat"))
                }
                return passOn(envelope, request, receiver, answering, isCompact: CompactFrame.matches(body))
            case PeerPath.vote: return try accept(RPCRequest.requestVote)
            case PeerPath.readIndex: return try accept(RPCRequest.readIndex)
            case PeerPath.takeOver: return try accept(RPCRequest.timeoutNow)
            case PeerPath.snapshot:
                let envelope = try WireJSON.decode(RequestEnvelope<SnapshotBody>.self, from: body)
                guard let request = envelope.body.request else {
                    return .failure(.malformed("the snapshot's membership is invalid"))
                }
                return passOn(envelope, request, receiver, answering)
            default:
                return .failure(.malformed("\(path) is not an internal endpoint"))
            }
        } catch {
            return .failure(.malformed("invalid peer request: \(error)"))
        }
    }

    private static func passOn<Body>(
        _ envelope: RequestEnvelope<Body>,
        _ request: RPCRequest,
        _ receiver: Receiver,
        _ answering: ReplyTarget,
        isCompact: Bool = false
    ) -> Result<InboundRPC, PeerHTTPResponse> {
        if let refusal = refusal(of: envelope, receiver) { return .failure(refusal) }
        guard let epoch = EpochMetadata.epoch(envelope.epoch) else {
            return .failure(.malformed("the epoch is invalid"))
        }
        let question = ReplyEncoder.RequestContext(
            sender: envelope.from,
            received: envelope.clock.map { _ in answering.received },
            isCompact: isCompact
        )
        return .success(
            InboundRPC(
                request: request,
                from: envelope.from,
                boots: BootMetadata.history(envelope.boots, count: envelope.boot),
                recordedBoot: BootMetadata.known(envelope.boots, count: envelope.knownBoot),
                epoch: epoch,
                hlc: envelope.hlc,
                clock: envelope.clock?.note,
                url: envelope.url,
                addresses: envelope.addresses,
                respond: { answering.respond(answering.coding.response($0, to: question)) }
            )
        )
    }

    /// Returns a refusal if the request is not addressed to this node.
    static func refusal<Body>(of envelope: RequestEnvelope<Body>, _ receiver: Receiver) -> PeerHTTPResponse? {
        guard envelope.cluster == receiver.cluster else {
            return .foreign("this node belongs to cluster \(receiver.cluster)")
        }
        guard envelope.to == receiver.member else {
            func name(_ node: MemberIdentity) -> String { "\(node.id) (\(node.incarnation.rawValue.hexadecimal))" }
            return .foreign("this node is \(name(receiver.member)), not \(name(envelope.to))")
        }
        return nil
    }
}
