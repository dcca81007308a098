/// Fast failover: a refused connection shows that the leader's process is gone, long before the election timeout would.
/// Pre-vote keeps this safe, because a needless campaign disturbs nobody.
extension RaftNode {
    func refused(by peer: NodeID) {
        switch election.role {
        case .leader:
            if let place = leadership?.place(of: peer) { leadership?.peers[place].refuse() }
        case .follower:
            guard election.leader == peer else { return }
            election.forgetLeader()
            guard mayCampaign else { return }
            // The hurry lasts at most as long as an election may take. Then the ordinary pace returns.
            election.hurry(
                for: draw(below: settings.refusedLeaderDelayMax) + hesitation,
                until: now + settings.electionTimeout * 2,
                now: now
            )
        case .preCandidate: hurryAfterRefusal()
        case .candidate: break
        }
    }

    /// In a fast failover, a refused pre-vote is repeated soon: the other voters may not have missed the leader yet, or
    /// two nodes may have campaigned at once.
    func hurryAfterRefusal() {
        guard election.isHurried(now: now) else { return }
        election.retry(in: drawPreVoteRetry(), now: now)
    }

    func drawPreVoteRetry() -> Duration {
        settings.refusedPreVoteRetry + draw(below: settings.refusedPreVoteRetry)
    }

    /// A request, or the answer to one, did not arrive.
    func lost(to peer: NodeID, lane: RPCRequest.Lane) {
        switch election.role {
        case .leader:
            guard lane == .append, let place = leadership?.place(of: peer) else { return }
            leadership?.peers[place].loseFlights()
        case .preCandidate: hurryAfterRefusal()
        case .follower, .candidate: break
        }
    }
}
