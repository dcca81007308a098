/// Linearizable reads on followers, which get the read index from the leader (dissertation §6.4).
extension RaftNode {
    // MARK: Follower

    /// The leader to ask for a read index; nil if this node cannot serve reads, for example as a witness.
    private var readSource: ForwardedReads.Source? {
        guard let leader = election.leader, election.role == .follower, membership[leader] != nil, doubt == nil,
            membership[identity.id]?.kind != .witness
        else { return nil }
        return ForwardedReads.Source(leader: leader, term: term)
    }

    func readThroughLeader(_ ticket: Ticket) {
        guard let source = readSource else {
            return settled.append(.rejected(ticket, .notLeader(leader: election.leader)))
        }
        if forwardedReads.source != source { failForwardedReads() }
        guard !forwardedReads.isFull else { return settled.append(.rejected(ticket, .overloaded)) }
        forwardedReads.append(ticket, for: source)
    }

    /// Requests a read index for the waiting reads. Called once per batch of events, so that concurrent reads share one
    /// request.
    func askForReadIndex() {
        guard let source = forwardedReads.source else { return }
        // D5: fail the reads if the leader changed, because a new leader may have committed more.
        guard source == readSource else { return failForwardedReads() }
        guard let round = forwardedReads.question(now: now, timeout: settings.heartbeatInterval) else { return }
        announcements.append(.request(.readIndex(ReadIndex(term: term, round: round)), to: source.leader))
    }

    private func failForwardedReads() {
        for ticket in forwardedReads.removeAll() {
            settled.append(.rejected(ticket, .notLeader(leader: election.leader)))
        }
    }

    func receive(_ reply: ReadIndex.Reply, from leader: NodeID) {
        if reply.term > term { return adopt(reply.term) }
        // Ignore a rejection: the request is retried until this node follows another leader.
        guard let index = reply.index else { return }
        let source = ForwardedReads.Source(leader: leader, term: reply.term)
        for ticket in forwardedReads.answered(reply.round, by: source) {
            settled.append(.readable(ticket, index))
        }
    }

    /// A random first round, derived from the seed independently of the timeouts. It is below 2^52, so that every JSON
    /// parser represents it exactly.
    static func firstReadRound(seed: UInt64) -> UInt64 {
        var random = SplitMix64(seed: ~seed)
        return random.next(below: 1 << 52)
    }

    // MARK: Leader

    /// Replies once a quorum has confirmed this leader since the follower's reads arrived.
    func receive(_ request: ReadIndex, from asker: MemberIdentity, token: ReplyToken) {
        adopt(request.term)
        let question = ReadQueue.Requester.peer(asker.id, token, round: request.round)
        guard request.term == term, let leadership, mayRead(asker.id), isQuorumAvailable, !reads.isFull else {
            return sendReply(question, nil)
        }
        leadership.busyAt = now
        if formsQuorum(with: asker, leadership) { return sendReply(question, commit) }
        reads.append(ReadQueue.Read(asker: question, index: max(commit, leadership.termStart)))
    }

    /// Whether the request needs no heartbeat round. The follower sent it after its reads arrived, and was still in
    /// this term then. The request is thus its confirmation, which is enough if two voters are a quorum.
    private func formsQuorum(with asker: MemberIdentity, _ leading: Leadership) -> Bool {
        guard isVoter, quorum <= 2, isLeaderReady, undecidedDifference == nil,
            !readNeedsAllMembers(leading), let peer = leading.peers.first(where: { $0.identity == asker })
        else { return false }
        // An entry of this term shows that the follower has compared its history with the leader's.
        return peer.isVoter && peer.match >= leading.termStart && peer.history.different == nil
    }

    private func mayRead(_ asker: NodeID) -> Bool {
        guard let member = membership[asker] else { return false }
        return member.kind != .witness
    }

    /// Replies to a client or follower with `index`, or with a rejection if it is nil.
    func sendReply(_ asker: ReadQueue.Requester, _ index: LogIndex?) {
        switch asker {
        case .client(let ticket):
            settled.append(index.map { .readable(ticket, $0) } ?? .rejected(ticket, .notLeader(leader: leader)))
        case .peer(let peer, let token, let round):
            // The follower must apply `index` before it responds, and may not have been part of the round.
            if let leadership, let place = leadership.place(of: peer), needsCommitNotice(leadership.peers[place]) {
                announcements.append(heartbeat(to: place, of: leadership))
            }
            let reply = ReadIndex.Reply(term: term, round: round, index: index)
            replyOnceTermIsDurable(.reply(.readIndex(reply), to: peer, token: token))
        }
    }
}
