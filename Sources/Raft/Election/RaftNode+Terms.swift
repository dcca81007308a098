/// Terms and roles: what several RPCs have in common.
extension RaftNode {
    package var term: Term { hardState.term }
    var quorum: Int { membership.quorum }

    /// Whether this node may campaign: only a voter of this very incarnation may. A learner does not vote, a witness
    /// has no messages to lead with, and a node that lost its disk is another member.
    ///
    /// Dissertation §4.2.2: a node that an uncommitted entry removes may campaign too, for "it might still be needed
    /// until the C_new entry is committed": nobody else may have as much in its log.
    ///
    /// B14: a node that lost entries which may be uncommitted must not lead, because it could not send them to anybody.
    var mayCampaign: Bool {
        // A node that is about to take over another epoch's log does not speak for the voters of its own.
        guard !hasStopped, !isJoining else { return false }
        guard corruptThrough ?? .zero <= commit else { return false }
        func isVoter(_ membership: Membership) -> Bool {
            membership.recognises(identity) && membership[identity.id]?.kind == .voter
        }
        if isVoter(membership) { return true }
        guard memberships.latest.index > commit, let previous = memberships.previous else { return false }
        return isVoter(previous.membership)
    }

    /// §5.1: "If one server’s current term is smaller than the other’s, then it updates its current term to the larger
    /// value. If a candidate or leader discovers that its term is out of date, it immediately reverts to follower."
    ///
    /// B4: a term seen is not a vote given.
    func adopt(_ newer: Term) {
        guard newer > term else { return }
        setHardState(HardState(term: newer, vote: nil))
        becomeFollower()
    }

    /// Steps down. B3: the vote stays what it is. The election timer goes on, except for a former leader, which had
    /// none.
    func becomeFollower() {
        let led = election.role == .leader
        election.becomeFollower()
        guard led else { return }
        lastLed = now
        committedLeading = commit
        if leadership?.removalNotices.isEmpty == false { peersChanged = true }
        leadership = nil
        proposals.loseLeadership()
        failReads()
        election.wait(drawElectionTimeout(), now: now)
    }

    /// A leader of this term was heard: an append or a heartbeat came from it.
    ///
    /// - Parameter pause: how much longer than usual it may be silent now.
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

    /// §5.2: "Raft uses randomized election timeouts": between once and twice the setting, drawn anew each time (C9).
    func drawElectionTimeout() -> Duration {
        settings.electionTimeout + draw(below: settings.electionTimeout) + hesitation
    }

    /// How much longer this node waits, so that others have the time to miss the leader and elect another.
    var hesitation: Duration { hesitates ? settings.electionTimeout * 3 : .zero }

    func hesitate(_ hesitates: Bool) {
        guard hesitates != self.hesitates else { return }
        self.hesitates = hesitates
        if election.role == .follower { election.wait(drawElectionTimeout(), now: now) }
    }

    func draw(below bound: Duration) -> Duration {
        .nanoseconds(Int64(random.next(below: bound.wholeNanoseconds)))
    }

    func halt(_ code: RaftFault.Code, _ explanation: String) {
        fault = RaftFault(code: code, explanation: "\(identity.id): \(explanation)")
    }
}
