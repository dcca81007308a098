import TandemBroker
package import TandemRaft
import TandemStorage

/// Admits RPCs from peers, passes them to the Raft node, and sends its replies.
package final class RPCReceiver: ReplicaComponent {
    let context: ReplicaContext
    private let clock: ClockMonitor
    private let peers: RPCSender
    private let disk: DiskSpaceMonitor
    private let members: MembershipMonitor
    private(set) var pending: PendingRPCs
    private(set) var early = EarlyAppends()
    /// When this node last heard from a leader.
    package private(set) var leaderHeardAt: Instant?
    package private(set) var primaryProgress = PrimaryProgress()
    /// Whether a write has not finished for seconds. An idle primary can learn that only from this node's replies.
    package var isDiskHung = false

    init(clock: ClockMonitor, peers: RPCSender, disk: DiskSpaceMonitor, members: MembershipMonitor) {
        context = peers.context
        self.clock = clock
        self.peers = peers
        self.disk = disk
        self.members = members
        pending = PendingRPCs(appendsInFlightMax: peers.settings.raft.appendsInFlightMax)
    }

    func receive(_ request: InboundRPC, isLogSynced: Bool) {
        acceptFromKnownSender(request, isLogSynced: isLogSynced)
        while let next = early.takeNext(after: node.lastIndex) { acceptFromKnownSender(next, isLogSynced: isLogSynced) }
    }

    func endTurn() { early.rejectOverdue(now: now) }

    private func acceptFromKnownSender(_ request: InboundRPC, isLogSynced: Bool) {
        let sender = request.from
        let isMember = node.membership.recognizes(sender)
        if let url = request.url {
            if isMember { peers.learnAddress(url, of: sender.id) }
            peers.learnAddresses(request.addresses)
            // Don't forward again, or two removed nodes that list each other would loop forever.
            if request.addresses == nil || !isMember { members.forwardAddresses() }
        }
        if isMember, context.isOutdated(request.recordedBoot, asNotedBy: sender.id) {
            return request.respond(.unavailable("this node's data directory is a stale copy"))
        }
        switch peers.admission(of: sender, request.boots, asking: request.request) {
        case .now: accept(request, isLogSynced: isLogSynced)
        case .afterPersisting(let member):
            shell.begin(.persistBoot(member, request.boots, thenHandle: .inboundRPC(request)))
        case .notIntroduced:
            request.respond(.unavailable("the primary has not recorded this boot of \(sender.id) yet"))
        case .duplicateProcess: refuse(request, .duplicateProcess)
        case .never: refuse(request, .outdated)
        }
    }

    private func accept(_ request: InboundRPC, isLogSynced: Bool) {
        context.observer?.accepts(request.from, request.boots, isReply: false)
        peers.recordContact(request.from.id, hlc: request.hlc)
        if let note = request.clock, node.membership.recognizes(request.from) {
            clock.record(note, from: request.from.id)
        }
        // Record the primary's commit index before stepping the node, or the node would appear caught up too early.
        // Accept it from non-members too, because a joining node does not know the members yet.
        if let commit = request.request.leaderCommit {
            primaryProgress.observe(commit, from: request.from.id, now: now)
        }
        if let reason = reasonToRefuse(request, isLogSynced) { return request.respond(.unavailable(reason)) }
        if early.hold(request, for: node, now: now) { return }
        let token = pending.wait(for: request, knowsBoot: request.recordedBoot == context.boots.latest)
        context.step(.request(request.request, from: request.from, epoch: request.epoch, token: token))
        if node.leader == request.from.id { leaderHeardAt = now }
    }

    /// Why to reject a request before Raft sees it; nil to accept it. If Raft accepted entries that can't be written,
    /// all later replies would wait for that write. The sender retries.
    private func reasonToRefuse(_ request: InboundRPC, _ isLogSynced: Bool) -> String? {
        switch request.request {
        case .appendEntries(let append):
            return disk.checkSpace(for: append, isLogSynced: isLogSynced) ? nil : "this node's disk is full"
        case .installSnapshot(let install):
            // Validate the snapshot before it replaces this node's log.
            do {
                _ = try request.snapshot?.state.get()
                return disk.checkSpace(for: install.snapshot) ? nil : "this node's disk has no space for the snapshot"
            } catch {
                return "can't read the snapshot: \(error)"
            }
        case .requestVote, .heartbeat, .readIndex, .timeoutNow: return nil
        }
    }

    func rejectAll() {
        let requests = pending.takeAll().map(\.request) + early.takeAll()
        for request in requests { request.respond(.unavailable("this node is stopping")) }
    }

    func send(_ reply: RPCReply, _ token: ReplyToken, in epoch: Epoch) {
        guard let waiting = pending.take(token) else { return }
        var outbound = makeReply(to: waiting.request.from, .reply(reply), epoch, knowsBoot: waiting.knowsBoot)
        if waiting.request.clock != nil { outbound.addresses = peers.namedAddresses }
        waiting.request.respond(.answer(outbound))
    }

    /// Tells the sender that it is a duplicate or stale copy of a member, so that it exits.
    private func refuse(_ request: InboundRPC, _ content: OutboundReply.Content) {
        request.respond(.answer(makeReply(to: request.from, content, node.epoch, knowsBoot: false)))
    }

    /// Responds to a request that Raft dropped, for example because its sender was removed or is in another epoch.
    func reject(_ token: ReplyToken) {
        guard let waiting = pending.take(token) else { return }
        let request = waiting.request
        guard node.isEpochDurable else {
            return request.respond(.unavailable("this node's promotion is not persisted yet"))
        }
        let isRemoved = node.hasRemoved(request.from, sending: request.request, in: request.epoch)
        guard isRemoved || node.historyDifference == nil else {
            return request.respond(.unavailable("this node's log has diverged from a peer's: see its /status"))
        }
        guard isRemoved || request.epoch != node.epoch else {
            return request.respond(.foreign("the sender is not a member of this node's cluster"))
        }
        let content: OutboundReply.Content = isRemoved ? .removed : .otherEpoch
        request.respond(.answer(makeReply(to: request.from, content, node.epoch, knowsBoot: waiting.knowsBoot)))
    }

    private func makeReply(
        to peer: MemberIdentity,
        _ content: OutboundReply.Content,
        _ epoch: Epoch,
        knowsBoot: Bool
    ) -> OutboundReply {
        OutboundReply(
            content: content,
            epoch: epoch,
            hlc: clock.state.latest,
            known: context.directory.recordedBoot(of: peer),
            knowsBoot: knowsBoot,
            diskFull: !disk.diskSpace.acceptsProposals,
            roomBytes: disk.roomBytes,
            missedErasure: context.missedErasure,
            isDiskSlow: isDiskHung || node.slowDiskAverage != nil
        )
    }
}

extension RPCRequest {
    /// The sender's commit index, if the request carries one.
    fileprivate var leaderCommit: LogIndex? {
        switch self {
        case .appendEntries(let append): append.commit
        case .heartbeat(let heartbeat): heartbeat.leaderCommit
        case .requestVote, .readIndex, .timeoutNow, .installSnapshot: nil
        }
    }
}
