/// Lost quorums: an operator lets one node go on alone.
extension RaftNode {
    /// Nil if nobody could acknowledge anything without this node, so that it has everything. Otherwise the last entry
    /// that it is known not to lack.
    package var mayLackAfter: LogIndex? { memberships.takesAllVoters(commit: commit) ? nil : commit }

    func promote(_ ticket: Ticket, _ promotion: Promotion) {
        if let refusal = refusal(of: promotion) {
            return settled.append(.rejected(ticket, .promotion(refusal)))
        }
        cancelTransfer()
        becomeFollower()
        forgetOutbound()
        election.becomeCandidate(timeout: drawElectionTimeout(), now: now)
        // The promoted node is elected by its own vote alone, which counts once it is on disk together with the new
        // epoch. Nothing is sent before that, so if the write is lost, nothing has happened.
        setHardState(HardState(term: term.next, vote: identity.id))
        let next = membership.left(to: identity.id, epoch: epoch.child(id: promotion.id, fork: log.lastIndex))
        appendMembership(next, for: ticket)
    }

    private func refusal(of promotion: Promotion) -> Promotion.Refusal? {
        if divergence != nil { return .diverged }
        if removedBy != nil { return .removed }
        if let leader = election.leader { return .leaderKnown(leader) }
        guard promotion.epoch == epoch.number else { return .otherEpoch(epoch.number) }
        guard mayCampaign, isVoter else { return .notAVoter }
        guard now >= leaderlessSince + settings.electionTimeout * 5 else { return .tooSoon }
        if !promotion.acceptsLoss, let last = mayLackAfter { return .mayLoseMessages(after: last) }
        return nil
    }

    private var leaderlessSince: Instant { max(election.leaderHeard, lastLed) }

    // MARK: The others come back

    /// Makes the voters of the former epoch voters again, one at a time, each once it has everything.
    func takeBackVoters() {
        for id in membership.returning {
            guard let next = try? membership(after: .makeVoter(id)) else { continue }
            return appendMembership(next, for: nil)
        }
    }
}
