/// Term and role changes shared by several RPCs.
extension RaftNode {
    package var term: Term { hardState.term }
    var quorum: Int { membership.quorum }

    /// Whether this node may campaign. Its current incarnation must be a voter: a learner has no vote, a witness has no
    /// messages, and a node that lost its disk is a different member.
    ///
    /// Dissertation §4.2.2: a node may campaign while its removal is uncommitted, because it may have the most
    /// up-to-date log: "it might still be needed until the C_new entry is committed".
    var mayCampaign: Bool {
        guard isFitToLead else { return false }
        func isVoter(_ membership: Membership) -> Bool {
            membership.recognizes(identity) && membership[identity.id]?.kind == .voter
        }
        if isVoter(membership) { return true }
        guard memberships.latest.index > commit, let previous = memberships.previous else { return false }
        return isVoter(previous.membership)
    }

    /// Whether this node could lead, if it were a voter.
    ///
    /// B14: a node with corrupt entries that may be uncommitted must not lead, because it could not replicate them.
    var isFitToLead: Bool {
        // A node that is joining another epoch must not campaign among the voters of its old epoch.
        guard !ignoresPeers, !isJoining else { return false }
        guard (corruptThrough ?? .zero) <= commit else { return false }
        return true
    }

    /// §5.1: "If one server’s current term is smaller than the other’s, then it updates its current term to the larger
    /// value. If a candidate or leader discovers that its term is out of date, it immediately reverts to follower."
    ///
    /// B4: adopting a term does not cast a vote.
    func adopt(_ newer: Term) {
        guard newer > term else { return }
        setHardState(HardState(term: newer, vote: nil))
        becomeFollower()
    }

    /// Steps down, but keeps the vote (B3). A former leader starts a new election timer; other nodes keep theirs.
    func becomeFollower() {
        let led = election.role == .leader
        election.becomeFollower()
        guard led else { return }
        lastLed = now
        lastTermLed = log.lastEntry.term
        committedLeading = commit
        if leadership?.removalNotices.isEmpty == false { peersChanged = true }
        leadership = nil
        proposals.loseLeadership()
        failReads()
        election.wait(drawElectionTimeout(), now: now)
    }

    /// Records an append or heartbeat from the leader of the current term.
    ///
    /// - Parameter pause: the extra delay that the leader announced for its next heartbeat.
    func follow(_ leader: NodeID, pausing pause: Duration = .zero) {
        if let known = election.leader, known != leader {
            return halt(
                .twoLeaders,
                "\(known) and \(leader) both lead in term \(term): two nodes share an identity, or one lost its vote"
            )
        }
        // §5.2: "If the leader’s term is at least as large as the candidate’s current term, then the candidate
        // recognizes the leader as legitimate and returns to follower state."
        if election.role != .follower { becomeFollower() }
        election.heard(leader, pausing: pause, now: now)
        concludeTransfer(to: leader)
    }

    /// §5.2: "Raft uses randomized election timeouts". C9: each wait draws a new one, 1 to 2 times the setting.
    func drawElectionTimeout() -> Duration {
        settings.electionTimeout + draw(below: settings.electionTimeout) + campaignDelay
    }

    /// An extra delay before campaigning, so that other nodes can detect the leader's failure and be elected first.
    var campaignDelay: Duration { delaysCampaigns ? settings.electionTimeout * 3 : .zero }

    func delayCampaigns(_ delaysCampaigns: Bool) {
        guard delaysCampaigns != self.delaysCampaigns else { return }
        self.delaysCampaigns = delaysCampaigns
        if election.role == .follower { election.wait(drawElectionTimeout(), now: now) }
    }

    func draw(below bound: Duration) -> Duration {
        .nanoseconds(Int64(random.next(below: bound.wholeNanoseconds)))
    }

    func halt(_ code: RaftFault.Code, _ explanation: String) {
        fault = RaftFault(code: code, explanation: "\(identity.id): \(explanation)")
    }
}
