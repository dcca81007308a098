/// One member of a Raft cluster, without a clock, threads or I/O. The shell passes events to `step`, then calls
/// `takeReady` and performs the returned work in field order.
///
/// Deterministic: equal restored states, seeds, events and times give equal outputs. It is a class because the compiler
/// would copy a struct of this size on many calls.
package final class RaftNode {
    package let identity: MemberIdentity
    package let settings: RaftSettings
    package let cluster: ClusterID
    /// Set once, when this node detects a violated invariant. It then ignores all events and sends nothing.
    package internal(set) var fault: RaftFault?
    /// The number of appends and snapshots dropped as invalid, which indicates corruption in transit.
    package internal(set) var corruptAppends = 0

    /// The time of the event being stepped.
    var now: Instant
    var random: SplitMix64
    var hardState: HardState
    var hardStateDurability = HardStateDurability.durable
    var log: RaftLog
    var memberships: MembershipHistory {
        didSet {
            membership = memberships.latest.membership
            ownKind = membership.kind(of: identity)
        }
    }
    /// The latest membership in the log. It takes effect before it is committed.
    package private(set) var membership: Membership
    /// This node's kind in the latest membership; nil if it is not a member.
    private(set) var ownKind: Membership.Member.Kind?
    var election: RaftElection
    /// The highest entry known to be committed. It is not persisted, so a restarted node relearns most of it.
    package internal(set) var commit: LogIndex
    /// The commit index when this node last stepped down as leader.
    var committedLeading: LogIndex = .zero
    /// The last index passed to the shell to be applied.
    var handedOut: LogIndex
    /// When this node last led, or when it started if it never did.
    var lastLed: Instant
    /// The term of that leadership; nil if this node has not led since it started.
    var lastTermLed: Term?
    /// The epoch at the start, if this node was then the only voter.
    let epochAsSoleVoter: Epoch?
    /// When this node last stepped down because its appends did not arrive.
    package internal(set) var lastBlocked: Instant?
    /// After giving way, this node starts no election before this time.
    var nextCampaign = Instant.zero
    /// The leader's epoch, until this node's log records it.
    var joining: Epoch?
    /// A forced promotion that waits for the shell to skip IDs, and the membership that it leads to.
    var promoting: (ticket: Ticket, membership: Membership)?
    /// Set once, when this node's epoch and another have diverged. The node then ignores all peers and does not
    /// campaign.
    package internal(set) var divergence: Divergence?
    /// The member that reported this node's removal. Once set, the node ignores all peers, as after a divergence.
    package internal(set) var removedBy: NodeID?
    /// Set once, when this node's history cannot match a majority's. The node then stops participating.
    var provenDifference: HistoryDifference?
    var doubt: SuspectedMismatch?
    /// The last corrupt entry on this node's disk.
    var corruptThrough: LogIndex?
    /// Nil unless leading.
    var leadership: Leadership?
    /// The leadership transfer in progress. Kept until this node hears from a new leader.
    var transfer: LeadershipTransfer?
    /// Whether this node delays its campaigns, so that others are elected first.
    package internal(set) var delaysCampaigns = false
    /// Compaction has copied what remains of the entries through `floor` into later ones, which end at `lastCarry`.
    /// The shell keeps this current, because Raft does not read payloads.
    package var carried: (floor: LogIndex, lastCarry: LogIndex) = (.zero, .zero)
    var proposals = PendingProposals()
    var reads = ReadQueue()
    var forwardedReads: ForwardedReads
    var lastToken = PersistToken(0)
    var diskSpeed = DiskSpeed()
    /// An installed snapshot that has not been passed to the shell yet.
    var pendingSnapshot: Snapshot?

    // Output queued for the next `takeReady`, in addition to what it derives from the log.
    var announcements: [Outbound] = []
    var promises: [Outbound] = []
    var settled: [RequestResult] = []
    var dropped: [ReplyToken] = []
    var peersChanged = false
    /// The last deadline returned to the shell; nil once it has fired.
    var toldDeadline: Instant?

    /// - Parameter seed: must differ on every boot, so that replies to an earlier boot's read requests are ignored
    ///   (D2).
    package init(
        identity: MemberIdentity,
        settings: RaftSettings,
        seed: UInt64,
        restored: RestoredState,
        now: Instant
    ) {
        self.identity = identity
        self.settings = settings
        self.now = now
        lastLed = now
        cluster = restored.cluster
        let memberships = MembershipHistory(
            base: MembershipVersion(index: restored.base.index, membership: restored.membership),
            later: restored.laterMemberships
        )
        (self.memberships, membership) = (memberships, memberships.latest.membership)
        let initial = memberships.latest.membership
        epochAsSoleVoter = initial.voters.map(\.identity) == [identity] ? initial.epoch : nil
        hardState = restored.hardState
        log = RaftLog(restored)
        commit = max(restored.applied, restored.committed)
        handedOut = restored.applied
        var random = SplitMix64(seed: seed)
        let spread = random.next(below: settings.electionTimeout.wholeNanoseconds)
        election = RaftElection(timeout: settings.electionTimeout + .nanoseconds(Int64(spread)), now: now)
        self.random = random
        forwardedReads = ForwardedReads(firstRound: Self.firstReadRound(seed: seed))
        doubt = restored.divergentHistory.map { SuspectedMismatch(difference: $0, term: .zero) }
        ownKind = membership.kind(of: identity)
        haltIfPayloadsAreMissing()
        if log.lastEntry.term > hardState.term {
            halt(
                .hardStateOlderThanLog,
                "the log ends in term \(log.lastEntry.term), but the vote file is stale at term \(hardState.term)"
            )
        }
    }

    /// Processes one event. Call it any number of times, then call `takeReady`.
    package func step(_ event: RaftEvent, now: Instant) {
        guard fault == nil else { return }
        self.now = max(self.now, now)
        switch event {
        case .request(let request, let sender, let epoch, let token):
            receive(request, from: sender, epoch, token: token)
        case .reply(let reply, let sender, let epoch): receive(reply, from: sender, epoch)
        case .otherEpoch(let epoch, let sender): handleEpoch(epoch, from: sender)
        case .removed(let sender): handleRemoval(from: sender)
        case .undelivered(let peer, let lane, let wasDeclined): lost(to: peer, lane: lane, wasDeclined: wasDeclined)
        case .refused(let peer): refused(by: peer)
        case .roundTrip(let time, let peer): leadership?.peers.first { $0.id == peer }?.window.roundTrip = time
        case .sendSnapshot(let peer): sendSnapshot(to: peer)
        case .propose(let proposal): propose(proposal)
        case .confirm(let ticket, let indexes, let copies): confirm(ticket, indexes, copies: copies)
        case .read(let ticket): read(ticket)
        case .transferLeadership(let ticket, let target): transferLeadership(ticket, to: target)
        case .changeMembership(let ticket, let change): changeMembership(ticket, change)
        case .promote(let ticket, let promotion): promote(ticket, promotion)
        case .skippedIDs(let restored): skippedIDs(restored)
        case .didNotSkipIDs(let reason): didNotSkipIDs(because: reason)
        case .persisted(let token): persisted(token)
        case .trimmed(let last, let chain): trimmed(through: last, chain: chain)
        case .damaged(let last): corruptThrough = last
        case .campaign: campaignIfAllowed()
        case .delayCampaigns(let delaysCampaigns): delayCampaigns(delaysCampaigns)
        case .deadline: deadlineReached()
        }
    }

    /// Returns and clears the pending work, or nil if there is none. The caller must perform all of it, in field order.
    package func takeReady() -> Ready? {
        guard fault == nil else { return nil }
        // A node that is joining an epoch applies nothing until that epoch's log arrives, so it may evict all durable
        // entries.
        log.release(through: isJoining ? log.durableIndex : handedOut, keeping: settings.retainedBytesMax)
        beginReadRound()
        endPauseIfBusy()
        askForReadIndex()
        measureLags()
        updateBackup()
        takeBackVoters()
        endLeadership()
        sendAppends()
        tellSuccessor()
        sendCommitNotice()
        var ready = Ready(deadline: nextDeadline)
        ready.peers = takePeers()
        sendRemovalNotices()
        ready.persist = takePersist()
        ready.committed = takeCommitted()
        settleProposals()
        swap(&ready.announcements, &announcements)
        swap(&ready.promises, &promises)
        swap(&ready.settled, &settled)
        swap(&ready.dropped, &dropped)
        guard ready.hasWork || isEarlierThanShellDeadline(ready.deadline) else { return nil }
        toldDeadline = ready.deadline
        return ready
    }

    // MARK: Dispatch

    private func receive(
        _ request: RPCRequest,
        from sender: MemberIdentity,
        _ epoch: Epoch,
        token: ReplyToken
    ) {
        let isHeard = mayAccept(sender, request, epoch) && !hasRemoved(sender, sending: request, in: epoch)
        guard isHeard || isOutgoingLeader(sender, request), request.term <= Self.termMax else {
            return dropped.append(token)
        }
        guard provenDifference == nil else { return replyWithComparison(request, from: sender.id, epoch, token: token) }
        guard mayAccept(request, from: sender.id, in: epoch) else { return dropped.append(token) }
        switch request {
        case .requestVote(let request): receive(request, from: sender.id, token: token)
        case .appendEntries(let request): receive(request, from: sender.id, token: token)
        case .heartbeat(let request): receive(request, from: sender.id, token: token)
        case .timeoutNow(let request): receive(request, from: sender.id, token: token)
        case .readIndex(let request): receive(request, from: sender, token: token)
        case .installSnapshot(let request): receive(request, from: sender.id, token: token)
        }
    }

    private func receive(_ reply: RPCReply, from sender: MemberIdentity, _ epoch: Epoch) {
        guard isPeer(sender), reply.term <= Self.termMax, epoch == self.epoch, !ignoresPeers else { return }
        switch reply {
        case .requestVote(let reply): receive(reply, from: sender.id)
        case .appendEntries(let reply): receive(reply, from: sender.id)
        case .heartbeat(let reply): receive(reply, from: sender.id)
        case .timeoutNow(let reply): adopt(reply.term)
        case .readIndex(let reply): receive(reply, from: sender.id)
        case .installSnapshot(let reply): receive(reply, from: sender.id)
        }
    }

    /// No cluster reaches this term, so a higher one indicates corruption. The limit also prevents overflow.
    private static let termMax = Term(1 << 62)

    private func mayAccept(_ sender: MemberIdentity, _ request: RPCRequest, _ theirs: Epoch) -> Bool {
        // Accept an unknown incarnation as a promoted leader: it may have replaced a member while this node was
        // offline.
        let mayFollow = election.leader == nil && theirs.isChild(of: epoch) && commit <= theirs.fork
        let isLeader = request.isFromLeader && (theirs == epoch || mayFollow)
        return sender.id != identity.id
            && memberships.mayAccept(sender, asLeader: isLeader, at: identity, commit: commit)
    }

    private func isPeer(_ sender: MemberIdentity) -> Bool {
        sender.id != identity.id && membership.recognizes(sender)
    }

    private func takePeers() -> [Membership.Member]? {
        guard peersChanged else { return nil }
        peersChanged = false
        return peers
    }

    private func deadlineReached() {
        // The deadline is consumed even if it fired early. The next `Ready` sets a new one.
        toldDeadline = nil
        switch election.role {
        case .leader: leaderDeadlineReached()
        case .follower, .preCandidate, .candidate: if now >= election.deadline { electionDeadlineReached() }
        }
    }

    // MARK: Deadlines

    private var nextDeadline: Instant {
        switch election.role {
        case .leader: leaderDeadline
        case .follower, .preCandidate, .candidate:
            min(election.deadline, forwardedReads.deadline(timeout: settings.heartbeatInterval) ?? election.deadline)
        }
    }

    /// Whether the shell must be told this deadline now. A later deadline can wait until the shell's current one fires.
    private func isEarlierThanShellDeadline(_ deadline: Instant) -> Bool {
        guard let toldDeadline else { return true }
        return deadline < toldDeadline
    }
}

extension Ready {
    /// Whether this `Ready` has more than a deadline.
    var hasWork: Bool {
        peers != nil || !announcements.isEmpty || persist != nil || !promises.isEmpty || committed != nil
            || !settled.isEmpty || !dropped.isEmpty
    }
}
