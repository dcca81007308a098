/// Linearizable reads on followers: the leader tells how far they must see (dissertation §6.4).
extension RaftNode {
    // MARK: The follower asks

    /// The leader that this node's reads go to, if it can be reached. A witness has nothing to read.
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

    /// Sends the question for the waiting reads. Called once after a batch of events, so that reads that came together
    /// share it.
    func askForReadIndex() {
        guard let source = forwardedReads.source else { return }
        // D5: a new leader may have committed more.
        guard source == readSource else { return failForwardedReads() }
        guard let round = forwardedReads.question(now: now, patience: settings.heartbeatInterval) else { return }
        announcements.append(.request(.readIndex(ReadIndex(term: term, round: round)), to: source.leader))
    }

    private func failForwardedReads() {
        for ticket in forwardedReads.removeAll() {
            settled.append(.rejected(ticket, .notLeader(leader: election.leader)))
        }
    }

    func receive(_ reply: ReadIndex.Reply, from leader: NodeID) {
        if reply.term > term { return adopt(reply.term) }
        // A refusal is ignored: the question is repeated until this node follows another leader.
        guard let index = reply.index else { return }
        let source = ForwardedReads.Source(leader: leader, term: reply.term)
        for ticket in forwardedReads.answered(reply.round, by: source) {
            settled.append(.readable(ticket, index))
        }
    }

    /// A random first number, from the seed but not from the numbers that timeouts use. It is below 2^52, so that every
    /// reader of JSON takes it without loss.
    static func firstReadRound(seed: UInt64) -> UInt64 {
        var random = SplitMix64(seed: ~seed)
        return random.next(below: 1 << 52)
    }

    // MARK: The leader answers

    /// Answered like a read of the leader's own clients: after a heartbeat round that began since.
    func receive(_ request: ReadIndex, from asker: NodeID, token: ReplyToken) {
        adopt(request.term)
        let question = ReadQueue.Requester.peer(asker, token, round: request.round)
        guard request.term == term, let leadership, mayRead(asker), isQuorumAvailable, !reads.isFull else {
            return sendReply(question, nil)
        }
        reads.append(ReadQueue.Read(asker: question, index: max(commit, leadership.termStart)))
    }

    private func mayRead(_ asker: NodeID) -> Bool {
        guard let member = membership[asker] else { return false }
        return member.kind != .witness
    }

    /// Answers the client or follower that asked: with `index`, or that this node can't tell.
    func sendReply(_ asker: ReadQueue.Requester, _ index: LogIndex?) {
        switch asker {
        case .client(let ticket):
            settled.append(index.map { .readable(ticket, $0) } ?? .rejected(ticket, .notLeader(leader: leader)))
        case .peer(let peer, let token, let round):
            let reply = ReadIndex.Reply(term: term, round: round, index: index)
            replyOnceTermIsDurable(.reply(.readIndex(reply), to: peer, token: token))
        }
    }
}
