import Dispatch
import HTTPTypes
import Synchronization
import TandemAPI
import TandemFormat
import TandemHTTPClient
import TandemHTTPTransport
import TandemRaft
import TandemReplica
import TandemStorage

/// Sends RPCs to peers over HTTP, and reports their replies.
final class PeerTransport: Sendable {
    private let node: NodeRuntime
    private let cluster: ClusterID
    private let refusals = Mutex<[NodeID: AppendRefusal]>([:])

    /// The timeout for an append. It is very long because the stall timeout catches failures, and slow links need time.
    private static let appendTimeout = Duration.seconds(3600)
    /// An append that makes no progress for this long counts as lost.
    private static let appendStallTimeout = Duration.seconds(2)
    /// How long the reply to a lost append still counts. Each retry has newer entries and waits for another sync, so a
    /// peer whose syncs exceed the stall timeout could otherwise never acknowledge anything.
    private static let appendGracePeriod = Duration.seconds(30)
    /// The minimum rate at which a peer is assumed to persist entries. It extends the wait for the reply.
    private static let bytesPerSecondMin = 4 << 20
    /// Fits the minimum MTU of IPv6. No node can replace the primary of a degraded pair, so its appends must reach the
    /// witness even with a wrong MTU. They have no message contents, so the additional packets are few.
    private static let witnessSegmentBytes: Int32 = 1200

    init(_ node: NodeRuntime, cluster: ClusterID) {
        self.node = node
        self.cluster = cluster
    }

    /// The latest refusal of each peer, however old.
    var appendRefusals: [NodeID: AppendRefusal] { refusals.withLock { $0 } }

    private var ownBoots: EncodedBoots { node.replyEncoder.ownBoots }

    /// Called once for each request, from any thread, and again if its reply arrives after its timeout.
    private func report(_ completion: RPCCompletion) { node.inbox.send(.replica(.rpcCompletion(completion))) }

    /// Sends an RPC without blocking.
    func send(_ message: OutboundRPC) {
        guard message.request.isLarge else { return encodeAndSend(message) }
        CodecWorkers.queue.async { [self] in encodeAndSend(message) }
    }

    private func encodeAndSend(_ message: OutboundRPC) {
        let clock = message.clock.map { PeerClock(sent: Clocks.wallMicroseconds(), note: $0) }
        let address = node.addresses[message.url]
        func undelivered(_ reason: String) { report(RPCCompletion(of: message, .undelivered(reason: reason))) }
        let known = address.known
        if case .notFound = known { return undelivered("the host name is not resolved yet") }
        var outgoing: HTTPClientRequest
        do {
            outgoing = try httpRequest(for: message, at: known.address, clock: clock)
        } catch {
            return undelivered("can't encode the request: \(error)")
        }
        if let health = node.published.healthHeader { outgoing.headers[HealthVerdict.fieldName] = health }
        if message.isForWitness { outgoing.segmentBytesMax = Self.witnessSegmentBytes }
        let isControl = message.request.lane == .control
        if !isControl { outgoing.gracePeriod = Self.appendGracePeriod }
        outgoing.onLateResponse = { [self] response in
            // The request has failed already, so only a valid reply is news.
            guard response.status == .ok, let late = try? answer(to: message, response, clock) else { return }
            if case .answered = late.outcome { report(late) }
        }
        (isControl ? node.controlClient : node.client).send(outgoing) { [self] result in
            switch result {
            case .success(let response) where response.status == .ok:
                do {
                    report(try answer(to: message, response, clock))
                } catch {
                    report(RPCCompletion(of: message, .undelivered(reason: "invalid response: \(error)")))
                }
            case .success(let response):
                if !isControl {
                    let refusal = AppendRefusal(status: response.status, time: Clocks.monotonic())
                    refusals.withLock { $0[message.receiver.id] = refusal }
                }
                // Resolve the name again, because its address may belong to another node now.
                if response.status == .conflict { address.doubt() }
                let text = String(decoding: response.body.prefix(300), as: UTF8.self)
                let reason = "returned \(response.status.code): \(text)"
                let isPeer = response.status == .serviceUnavailable
                report(RPCCompletion(of: message, isPeer ? .notReady(reason: reason) : .undelivered(reason: reason)))
            case .failure(let error):
                address.doubt()
                let outcome: RPCCompletion.Outcome =
                    error.code == .refused ? .refused(reason: error.message) : .undelivered(reason: error.message)
                report(RPCCompletion(of: message, outcome))
            }
        }
    }

    // MARK: Requests

    private func httpRequest(for message: OutboundRPC, at ipAddress: String?, clock: PeerClock?) throws
        -> HTTPClientRequest
    {
        let path: String
        let body: [UInt8]
        switch message.request {
        case .appendEntries(let append):
            path = PeerPath.replicate
            body = try encode(ReplicateBody(append), message, clock, entries: append.entries, isCompact: true)
        case .heartbeat(let heartbeat):
            path = PeerPath.replicate
            body = try encode(ReplicateBody(heartbeat), message, clock, isCompact: true)
        case .requestVote(let vote):
            path = PeerPath.vote
            body = try encode(vote, message, clock)
        case .readIndex(let question):
            path = PeerPath.readIndex
            body = try encode(question, message, clock)
        case .timeoutNow(let handOver):
            path = PeerPath.takeOver
            body = try encode(handOver, message, clock)
        case .installSnapshot(let snapshot):
            path = PeerPath.snapshot
            body = try encode(SnapshotBody(snapshot, cluster: cluster), message, clock)
        }
        let isAppend = message.request.lane == .append
        let controlTimeout = node.configuration.settings.electionTimeout
        let answerTimeout = message.request.asksForVote ? node.configuration.settings.voteTimeout : controlTimeout
        return .toPeer(
            at: message.url,
            address: ipAddress,
            path,
            body,
            // Allows time to connect, if necessary, and then to receive the reply.
            timeout: isAppend ? Self.appendTimeout : controlTimeout + answerTimeout,
            stallTimeout: isAppend
                ? Self.appendStallTimeout + .milliseconds(1000 * body.count / Self.bytesPerSecondMin) : answerTimeout
        )
    }

    private func encode(
        _ body: some WirePlaceholder,
        _ message: OutboundRPC,
        _ clock: PeerClock?,
        entries: [Entry] = [],
        isCompact: Bool = false
    ) throws -> [UInt8] {
        let envelope = RequestEnvelope(
            cluster: cluster,
            from: node.own,
            to: message.receiver,
            epoch: EpochMetadata(message.epoch),
            boot: ownBoots.history.count,
            knownBoot: message.known?.count ?? 0,
            boots: ownBoots.note(known: message.known, isNoted: message.knowsBoot),
            hlc: message.hlc,
            clock: clock,
            url: clock == nil ? nil : node.configuration.url,
            addresses: message.addresses,
            body: body
        )
        return try isCompact ? CompactFrame.encode(envelope, entries: entries) : WireJSON.encode(envelope)
    }

    // MARK: Replies

    private typealias Times = (sent: Int64, returned: Int64)

    private func answer(
        to message: OutboundRPC,
        _ response: HTTPClientResponse,
        _ clock: PeerClock?
    ) throws -> RPCCompletion {
        let times = clock.map { (sent: $0.sent, returned: Clocks.wallMicroseconds()) }
        func decode<Body: WireValue>(_ reply: (Body) -> RPCReply?) throws -> RPCCompletion {
            let answer = try ReplyEnvelope<Body>.decode(from: response)
            return try completion(of: message, answer, answer.body.flatMap(reply), times)
        }
        return switch message.request {
        case .appendEntries, .heartbeat: try decode { (body: ReplicateReplyBody) in body.reply }
        case .requestVote: try decode(RPCReply.requestVote)
        case .readIndex: try decode(RPCReply.readIndex)
        case .timeoutNow: try decode(RPCReply.timeoutNow)
        case .installSnapshot: try decode(RPCReply.installSnapshot)
        }
    }

    private func completion<Body>(
        of message: OutboundRPC,
        _ answer: ReplyEnvelope<Body>,
        _ reply: RPCReply?,
        _ times: Times?
    ) throws -> RPCCompletion {
        let from = answer.from
        guard let epoch = EpochMetadata.epoch(answer.epoch) else {
            throw WireJSON.Incomplete()
        }
        let known = BootMetadata.known(answer.boots, count: answer.knownBoot)
        func report(_ outcome: RPCCompletion.Outcome) -> RPCCompletion {
            RPCCompletion(of: message, knowsBoot: known == ownBoots.history.latest, outcome)
        }
        if answer.removed == true { return report(.removed(by: from)) }
        if answer.duplicateProcess == true { return report(.duplicateProcess(by: from)) }
        if answer.body == nil, let known, ownBoots.history.lacks(known) { return report(.outdated(known, by: from)) }
        if answer.body == nil { return report(.otherEpoch(epoch, from: from)) }
        guard let reply else { throw WireJSON.Incomplete() }
        if answer.indexLags == true {
            node.throttle.peerLags(until: Clocks.monotonic() + node.configuration.settings.heartbeatInterval * 2)
        }
        let exchange = times.flatMap { times in
            answer.clock.map { clock in
                ClockExchange(
                    sent: times.sent,
                    received: clock.received,
                    answered: clock.answered,
                    returned: times.returned
                )
            }
        }
        return report(
            .answered(
                InboundReply(
                    reply: reply,
                    from: from,
                    epoch: epoch,
                    boots: BootMetadata.history(answer.boots, count: answer.boot),
                    hlc: answer.hlc,
                    diskFull: answer.diskFull,
                    roomBytes: answer.roomBytes ?? .max,
                    missedErasure: answer.missedErasure,
                    isDiskSlow: answer.diskSlow == true,
                    addresses: answer.addresses ?? [:],
                    // Treat a format that this release does not know as the latest one.
                    reads: answer.reads.map { Format(rawValue: $0) ?? .latest } ?? .first,
                    exchange: exchange
                )
            )
        )
    }
}
