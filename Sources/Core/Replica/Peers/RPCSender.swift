import TandemBroker
import TandemCoding
package import TandemFormat
package import TandemRaft
import TandemStorage

/// Sends RPCs and handles their results. Owns what they reveal about peers: addresses, reachability and formats.
package final class RPCSender: ReplicaComponent {
    let context: ReplicaContext
    private let clock: ClockMonitor
    package private(set) var channels = PeerMap<PeerChannel>()
    package let reachability = Reachability()
    /// The newest format that each peer can read, as reported under the current leader.
    package private(set) var formats = PeerMap<Format>()
    private(set) var replicationTimes = LatencyHistogram()
    private var lastMessage: UInt64 = 0
    /// When peers first reported that another process runs as this node.
    private var duplicateSince: Instant?

    init(_ context: ReplicaContext, clock: ClockMonitor) { (self.context, self.clock) = (context, clock) }

    /// Keeps channels to these peers only. RPCs in flight to former peers still complete.
    func updateChannels(to peers: [Membership.Member]) {
        var kept = PeerMap<PeerChannel>()
        for peer in peers {
            let known = channels[peer.id].flatMap { $0.leads(to: peer) ? $0 : nil }
            kept[peer.id] = known ?? PeerChannel(to: peer, flagged: settings.flagged[peer.id])
        }
        channels = kept
    }

    /// Sends a request, or queues it if its lane is full. Drops requests to former members.
    ///
    /// - Parameter epoch: the node's epoch when it produced the request.
    func send(_ request: RPCRequest, to peer: NodeID, in epoch: Epoch, isFromDisk: Bool = false) {
        guard let channel = channels[peer] else { return }
        context.observer?.sends(request, to: peer, in: epoch, isFromDisk: isFromDisk)
        lastMessage += 1
        let message = OutboundRPC(
            number: lastMessage,
            receiver: channel.member.identity,
            request: request,
            epoch: epoch,
            hlc: clock.state.latest
        )
        // A vote bypasses the lanes, because its reply waits for the voter's disk and must not block other RPCs.
        if request.asksForVote {
            channel.votes.insert(message.number)
            return transmit(message, on: channel)
        }
        // So does the primary's probe of a peer's disk.
        if case .requestVote = request, node.role == .leader { return transmit(message, on: channel) }
        let lane = request.lane
        // A heartbeat is presumed lost after one interval, so that it can't delay the next. Appends have their own
        // timeouts.
        let timeout = lane == .control ? settings.raft.heartbeatInterval : nil
        let maySend = channel[lane].maySend(message, now: now, inFlightMax: inFlightMax(lane), timeout: timeout)
        if maySend { transmit(message, on: channel) }
    }

    private func inFlightMax(_ lane: RPCRequest.Lane) -> Int {
        lane == .append ? settings.raft.appendsInFlightMax : 1
    }

    private func transmit(_ message: OutboundRPC, on channel: PeerChannel) {
        var message = message
        let peer = message.receiver.id
        message.url = channel.route.next(now: now)
        if message.request.lane == .control { message.clock = clock.takeNote(for: peer) }
        if context.hasLeft { message.addresses = namedAddresses }
        message.known = context.directory.recordedBoot(of: message.receiver)
        message.knowsBoot = channel.knowsBoot
        message.isForWitness = node.membership[peer]?.kind == .witness
        shell.send(message)
    }

    // MARK: Results

    func receive(_ report: RPCCompletion) {
        let channel = channels[report.peer]
        let time = channel?[report.lane].age(of: report.number, now: now)
        // A candidate may send nothing but votes, so their results must reveal that a voter has moved.
        let isVote = channel?.votes.remove(report.number) != nil
        // The route ignores other requests, such as one to an earlier member with this name or address.
        let isTracked = time != nil || isVote
        let limit = inFlightMax(report.lane)
        if let channel {
            let released = channel[report.lane].finish(report.number, now: now, inFlightMax: limit)
            for message in released { transmit(message, on: channel) }
        }
        if let channel, isTracked, report.isAnswered {
            channel.route.answered(at: report.url)
            channel.knowsBoot = report.knowsBoot
            if let time, report.lane == .append { replicationTimes.add(time) }
        }
        let (peer, lane) = (report.peer, report.lane)
        switch report.outcome {
        case .answered(var inbound):
            inbound.wasAwaited = isTracked
            return receive(inbound)
        case .otherEpoch(let epoch, let sender): context.step(.otherEpoch(epoch, from: sender))
        case .removed(let member): context.step(.removed(by: member))
        case .outdated(let start, let sender):
            if node.membership.recognizes(sender) { _ = context.isOutdated(start, asNotedBy: sender.id) }
        case .duplicateProcess(let sender):
            if node.membership.recognizes(sender) { recordDuplicateProcess(sender.id) }
        case .undelivered(let reason):
            if isTracked { _ = recordFailure(report, reason) }
            reachability.recordUnanswered(peer, now: now)
        case .notReady(let reason):
            if isTracked { _ = recordFailure(report, reason) }
            reachability.recordNotReady(peer)
            return context.step(.undelivered(to: peer, lane: lane, wasDeclined: true))
        case .refused(let reason):
            let wasThere = isTracked && recordFailure(report, reason)
            context.step(.undelivered(to: peer, lane: lane))
            return wasThere ? recordRefused(peer) : reachability.recordUnanswered(peer, now: now)
        }
        context.step(.undelivered(to: peer, lane: lane))
    }

    /// - Returns: whether the request went to the peer's last working address.
    private func recordFailure(_ report: RPCCompletion, _ reason: String) -> Bool {
        shell.log(.debug, "peer request failed", ["peer": "\(report.peer)", "reason": "\(reason)"])
        return channels[report.peer]?.route.failed(at: report.url, reason, now: now) ?? false
    }

    func recordRefused(_ peer: NodeID) {
        guard channels[peer] != nil else { return }
        reachability.recordRefused(peer, now: now)
        context.step(.refused(peer))
    }

    func receive(_ inbound: InboundReply) {
        switch admission(of: inbound.from, inbound.boots, asking: nil) {
        case .now: accept(inbound)
        case .afterPersisting(let member):
            // A removed node ignores the reply. It is not told of later boots, so it can't tell if the peer is a stale
            // copy.
            guard !context.hasLeft else { return }
            shell.begin(.persistBoot(member, inbound.boots, thenHandle: .inboundReply(inbound)))
        case .notIntroduced, .duplicateProcess: break
        case .never(let start):
            shell.log(
                .error,
                "ignoring a reply from a member that is running on a stale copy of its data",
                ["member": "\(inbound.from.id)", "start": "\(inbound.boots.count)", "not": "\(start.count)"]
            )
        }
    }

    private func accept(_ inbound: InboundReply) {
        let peer = inbound.from.id
        context.observer?.accepts(inbound.from, inbound.boots, isReply: true)
        duplicateSince = nil
        formats[peer] = inbound.reads
        learnAddresses(inbound.addresses)
        if let exchange = inbound.exchange {
            clock.record(exchange, with: peer)
            updateWindow(after: inbound)
        }
        recordContact(peer, hlc: inbound.hlc)
        // A repeated reply reports space that may be used up, and writes would then take the peer's reserve.
        if inbound.wasAwaited {
            reachability.recordDisk(of: peer, isFull: inbound.diskFull, roomBytes: inbound.roomBytes)
        }
        reachability.missedErasures[peer] = inbound.missedErasure
        reachability.isDiskSlow[peer] = inbound.isDiskSlow
        context.step(.reply(inbound.reply, from: inbound.from, epoch: inbound.epoch))
    }

    private func updateWindow(after inbound: InboundReply) {
        guard node.role == .leader else { return }
        // The limit covers an exchange during which a clock was set.
        let roundTrip = min(clock.state.offsets.roundTrip(to: inbound.from.id), settings.raft.appendTimeout)
        // A full disk takes only one append at a time.
        context.step(.roundTrip(inbound.diskFull ? .zero : roundTrip, to: inbound.from.id))
    }

    /// - Parameter request: nil for a reply.
    func admission(of sender: MemberIdentity, _ boots: BootHistory, asking request: RPCRequest?) -> PeerAdmission {
        let silenceMax = settings.raft.electionTimeout + node.pause
        return context.directory.admission(
            of: sender,
            boots,
            asking: request,
            AdmissionContext(
                own: context.identity.id,
                membership: node.membership,
                leader: node.leader,
                isAlive: reachability.isAlive(sender.id, within: silenceMax, now: now)
            )
        )
    }

    /// Fails the replica if peers keep reporting a duplicate process. After an ordinary restart, such reports stop
    /// once the former process has been silent for an election timeout and an idle pause.
    private func recordDuplicateProcess(_ peer: NodeID) {
        guard let since = duplicateSince else {
            duplicateSince = now
            return
        }
        let afterRestartMax = settings.raft.electionTimeout * 2 + settings.raft.idleHeartbeatInterval
        let limit = max(settings.tuning.duplicateProcessMax, afterRestartMax)
        guard now >= since + limit, context.failure == nil else { return }
        context.fail(
            "node \(context.identity.id) is already running elsewhere, with the same data or a copy of it, according "
                + "to \(peer). Stop one of the two processes. A copy can't become a new node: to add one, start it "
                + "with an empty directory, a unique --id and --join URL."
        )
        context.observer?.foundOutdated()
    }

    // MARK: Peer state

    func recordContact(_ peer: NodeID, hlc: HybridTimestamp) {
        reachability.recordContact(peer, now: now)
        clock.merge(fromPeer: hlc)
    }

    func leaderChanged(from previous: NodeID?) {
        if node.leader == nil { reachability.recordLeaderLost(previous) }
        formats = PeerMap()
    }

    func learnAddress(_ url: String, of peer: NodeID) { channels[peer]?.route.observe(url) }

    func learnAddresses(_ addresses: [String: String]?) {
        for (id, url) in addresses ?? [:] { channels[NodeID(id)]?.route.observe(url) }
    }

    /// The addresses that members reported, if they differ from the membership; nil if none does.
    var namedAddresses: [String: String]? {
        var named: [String: String]?
        for (id, channel) in channels {
            if let url = channel.route.namedElsewhere { named = (named ?? [:]).merging([id.rawValue: url]) { $1 } }
        }
        return named
    }

    /// The member's current address, as far as this node knows.
    package func address(of member: Membership.Member) -> String {
        channels[member.id]?.route.current ?? member.url
    }

    /// The primary, if it is another node.
    var otherPrimary: Primary? {
        guard let leader = node.leader, leader != context.identity.id, let member = node.membership[leader]
        else { return nil }
        return Primary(id: leader, url: address(of: member))
    }

    /// Whether, as far as this node knows, a majority of the voters may be reached.
    var mayHaveQuorum: Bool {
        let voters = node.membership.voters
        return voters.count { !reachability.isGone($0.id, now: now) } >= node.membership.quorum
    }
}
