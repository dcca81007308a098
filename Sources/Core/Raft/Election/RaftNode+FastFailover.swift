/// Fast failover: a refused connection shows that the leader's process is gone, long before the election timeout.
/// Pre-vote makes this safe, because an unnecessary campaign causes no disruption.
extension RaftNode {
    func refused(by peer: NodeID) {
        switch election.role {
        case .leader:
            if let place = leadership?.place(of: peer) { leadership?.peers[place].refuse() }
        case .follower:
            guard election.leader == peer else { return }
            election.forgetLeader()
            guard mayCampaign else { return }
            // Fast failover lasts at most the maximum election timeout. Then normal timing resumes.
            election.expedite(
                for: draw(below: settings.refusedLeaderDelayMax) + campaignDelay,
                until: now + settings.electionTimeout * 2,
                now: now
            )
        case .preCandidate: expediteAfterRefusal()
        case .candidate: break
        }
    }

    /// Retries a rejected pre-vote quickly during fast failover. The other voters may not have detected the leader's
    /// failure yet, or two nodes may have campaigned simultaneously.
    func expediteAfterRefusal() {
        guard election.isExpedited(now: now) else { return }
        election.retry(in: drawPreVoteRetry(), now: now)
    }

    func drawPreVoteRetry() -> Duration {
        settings.refusedPreVoteRetry + draw(below: settings.refusedPreVoteRetry)
    }

    /// Handles a lost request or reply.
    func lost(to peer: NodeID, lane: RPCRequest.Lane, wasDeclined: Bool) {
        switch election.role {
        case .leader:
            guard lane == .append, let place = leadership?.place(of: peer) else { return }
            if !wasDeclined { leadership?.peers[place].lostAppends += 1 }
            leadership?.peers[place].loseFlights()
        case .preCandidate: expediteAfterRefusal()
        case .follower, .candidate: break
        }
    }
}
