/// Elections: campaigns, pre-votes and votes.
extension RaftNode {
    // MARK: Requesting votes

    func campaignIfAllowed() {
        guard mayCampaign, election.role != .leader else { return }
        askForPreVotes()
    }

    /// §5.2: "If a follower receives no communication over a period of time called the election timeout, then it
    /// assumes there is no viable leader and begins an election to choose a new leader."
    func electionDeadlineReached() {
        // Don't campaign until the pending vote is durable. Each new term needs another write, so on a slow disk the
        // node would otherwise never finish persisting a vote.
        let isPersistingVote = hardState.vote != nil && hardStateDurability != .durable
        guard mayCampaign, now >= nextCampaign, !isPersistingVote else {
            cancelTransfer()
            election.forgetLeader()
            if !mayCampaign { askWhetherRemoved() }
            return election.wait(drawElectionTimeout(), now: now)
        }
        if election.role == .candidate, election.isUnopposed { return askForVotesAgain() }
        askForPreVotes()
    }

    /// Continues the campaign in the same term. A new term would need another write on each voter, so a voter whose
    /// writes outlast the timeout would miss every campaign. A repeated request needs none.
    private func askForVotesAgain() {
        election.wait(drawElectionTimeout(), now: now)
        askVoters(RequestVote(term: term, isPreVote: false, lastEntry: log.lastEntry))
    }

    /// Dissertation §9.6: "a candidate only increments its term if it first learns from a majority of the cluster that
    /// they would be willing to grant the candidate their votes".
    ///
    /// C10: like votes, pre-vote requests wait for the disk, so that a node with a hung disk disrupts no others.
    private func askForPreVotes() {
        cancelTransfer()
        election.becomePreCandidate(timeout: drawElectionTimeout(), now: now)
        if isVoter { election.count(identity.id, granted: true) }
        askVoters(RequestVote(term: term.next, isPreVote: true, lastEntry: log.lastEntry))
        concludeElection()
    }

    /// §5.2: "To begin an election, a follower increments its current term and transitions to candidate state. It then
    /// votes for itself and issues RequestVote RPCs in parallel to each of the other servers in the cluster."
    private func askForVotes(isTransfer: Bool = false) {
        election.becomeCandidate(timeout: drawElectionTimeout(), now: now)
        // B2: the requests are sent, and this node's own vote counts, only after the term and vote are durable.
        setHardState(HardState(term: term.next, vote: identity.id))
        askVoters(RequestVote(term: term, isPreVote: false, lastEntry: log.lastEntry, isTransfer: isTransfer))
    }

    /// Campaigns at the leader's request, without a pre-vote. Voters grant their votes even though the leader is alive.
    func campaignForTransfer() { askForVotes(isTransfer: true) }

    private func askVoters(_ request: RequestVote) {
        for voter in membership.voters where voter.id != identity.id && !election.grants.contains(voter.id) {
            promises.append(.request(.requestVote(request), to: voter.id))
        }
    }

    // MARK: Granting votes

    func receive(_ request: RequestVote, from candidate: NodeID, token: ReplyToken) {
        // Dissertation §4.2.3: "if a server receives a RequestVote request within the minimum election timeout of
        // hearing from a current leader, it does not update its term or grant its vote." A leadership transfer is
        // exempt.
        if !request.isTransfer, election.isLeaderFresh(within: settings.electionTimeout, now: now) {
            return sendReply(request, granted: false, to: candidate, token: token)
        }
        // §5.1: "If a server receives a request with a stale term number, it rejects the request." C1: the rejection
        // carries this node's term, even for a pre-vote, so that the candidate can catch up.
        guard request.term >= term else { return sendReply(request, granted: false, to: candidate, token: token) }
        if request.isPreVote {
            replyToPreVote(request, from: candidate, token: token)
        } else {
            replyToVote(request, from: candidate, token: token)
        }
    }

    private func replyToPreVote(_ request: RequestVote, from candidate: NodeID, token: ReplyToken) {
        let granted = (request.term > term || mayVote(for: candidate)) && isUpToDate(request.lastEntry)
        if granted, election.isExpedited(now: now) {
            election.postpone(for: drawPreVoteRetry(), now: now)
        }
        // After a split vote, only one pre-candidate continues. A slow voter would answer both at the same moment, and
        // they would split the vote again.
        let hasFailedCampaign = election.role == .preCandidate && hardState.vote == identity.id
        if granted, hasFailedCampaign {
            becomeFollower()
            // If their requests have crossed, both give way.
            expediteAfterRefusal()
        }
        sendReply(request, granted: granted, to: candidate, token: token)
    }

    private func replyToVote(_ request: RequestVote, from candidate: NodeID, token: ReplyToken) {
        adopt(request.term)
        let granted = mayVote(for: candidate) && isUpToDate(request.lastEntry)
        if granted {
            if election.role != .follower { becomeFollower() }
            // C5: only casting a vote resets the election timer. A repeated request does not, because a candidate that
            // can't reach a quorum would keep this node from campaigning.
            if hardState.vote == nil {
                setHardState(HardState(term: term, vote: candidate))
                election.waitAgain(now: now)
            }
        }
        sendReply(request, granted: granted, to: candidate, token: token)
    }

    /// §5.2: "Each server will vote for at most one candidate in a given term, on a first-come-first-served basis".
    private func mayVote(for candidate: NodeID) -> Bool {
        hardState.vote == candidate || (hardState.vote == nil && election.leader == nil)
    }

    /// §5.4.1: "the voter denies its vote if its own log is more up-to-date than that of the candidate." C12: `EntryID`
    /// compares the last entries by term, then by index.
    private func isUpToDate(_ candidateLast: EntryID) -> Bool { candidateLast >= log.lastEntry }

    /// Replies to a vote or pre-vote. Even a rejection waits for the disk, because it carries this node's term. C3: a
    /// granted pre-vote echoes the requested term.
    private func sendReply(_ request: RequestVote, granted: Bool, to candidate: NodeID, token: ReplyToken) {
        let reply = RequestVote.Reply(
            term: request.isPreVote && granted ? request.term : term,
            isPreVote: request.isPreVote,
            granted: granted
        )
        promises.append(.reply(.requestVote(reply), to: candidate, token: token))
    }

    // MARK: Counting votes

    func receive(_ reply: RequestVote.Reply, from voter: NodeID) {
        guard let member = membership[voter], member.kind != .learner else { return }
        if reply.term > term, !(reply.isPreVote && reply.granted) {
            // C2: adopt the term even from a rejected pre-vote. Otherwise a node with the most up-to-date log but a low
            // term could never win.
            adopt(reply.term)
            return expediteAfterRefusal()
        }
        recordDiskProbeReply(from: voter)
        let answersCampaign =
            reply.isPreVote
            ? election.role == .preCandidate && (!reply.granted || reply.term == term.next)
            : election.role == .candidate && reply.term == term
        guard answersCampaign else { return }
        election.count(voter, granted: reply.granted)
        if !reply.granted { expediteAfterRefusal() }
        concludeElection()
    }

    /// Counts this node's own vote once it is durable.
    func ownVotePersisted() {
        // C11: the term may have changed during the write.
        guard election.role == .candidate, hardState.vote == identity.id, isVoter else { return }
        election.count(identity.id, granted: true)
        // Allow extra time for the votes, because the other voters' disks may be as slow as this one.
        let writing = min(now.since(election.campaignStart), settings.voteTimeout)
        election.postpone(for: writing * 3, now: now)
        concludeElection()
    }

    private func concludeElection() {
        switch election.outcome(quorum: quorum) {
        case .open: break
        case .lost: becomeFollower()
        case .won:
            switch election.role {
            case .preCandidate: askForVotes()
            case .candidate: becomeLeader()
            case .follower, .leader: preconditionFailure("a \(election.role.rawValue) counts no votes")
            }
        }
    }
}
