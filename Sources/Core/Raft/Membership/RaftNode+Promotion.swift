/// Forced promotion: after quorum loss, an operator makes one node the only voter.
extension RaftNode {
    /// The index after which this node may lack committed entries. Nil if every commit needed this node, in which case
    /// it lacks none, unless its directory is an old copy. Only the operator knows that, and then accepts a loss.
    package func mayLackAfter(_ promotion: Promotion) -> LogIndex? {
        if promotion.lacksCarries { return .zero }
        return !promotion.acceptsLoss && isVoter && memberships.takesAllVoters(commit: commit) ? nil : commit
    }

    /// The last entry that a recovery from this node keeps. Entries after the commit index may have been acknowledged,
    /// so they stay, unless this node appended them as leader and failed to commit them. A later leader may have given
    /// their IDs to other messages.
    package var lastRecoverable: LogIndex {
        let last = log.lastEntry
        guard last.term > .zero, election.role == .leader || last.term == lastTermLed else { return last.index }
        let beforeTerm = log.lastEntry(atOrBelow: last.index, termAtMost: Term(last.term.rawValue - 1))
        return max(commit, beforeTerm.index)
    }

    func promote(_ ticket: Ticket, _ promotion: Promotion) {
        if let refusal = refusal(of: promotion) {
            return settled.append(.rejected(ticket, .promotion(refusal)))
        }
        cancelTransfer()
        becomeFollower()
        forgetOutbound()
        let child = epoch.child(id: promotion.id, fork: log.lastIndex, mayLackEntries: mayLackAfter(promotion) != nil)
        let next = membership.left(to: identity.id, epoch: child)
        if promotion.skipsIDs {
            setHardState(HardState(term: term.next, vote: identity.id))
            promoting = (ticket, next)
            return
        }
        election.becomeCandidate(timeout: drawElectionTimeout(), now: now)
        // The node elects itself once its vote and the new epoch are durable. Nothing is sent earlier, so a crash has
        // no effect.
        setHardState(HardState(term: term.next, vote: identity.id))
        appendMembership(next, for: ticket)
    }

    private func refusal(of promotion: Promotion) -> Promotion.Refusal? {
        if isPromoting { return .inProgress }
        if divergence != nil { return .diverged }
        if removedBy != nil { return .removed }
        if let leader = election.leader { return .leaderKnown(leader) }
        guard promotion.epoch == epoch.number else { return .otherEpoch(epoch.number) }
        guard isFitToLead, ownKind == .voter || ownKind == .learner else { return .notEligible }
        guard now >= leaderlessSince + settings.electionTimeout * 5 else { return .tooSoon }
        guard !promotion.acceptsLoss, let last = mayLackAfter(promotion) else { return nil }
        return promotion.lacksCarries ? .lacksCarries : .mayLoseMessages(after: last)
    }

    private var leaderlessSince: Instant { max(election.leaderHeard, lastLed) }

    // MARK: Skipping IDs

    /// Whether a promotion waits for the shell to replace the log. The node ignores its peers and writes nothing.
    package var isPromoting: Bool { promoting != nil }

    /// The membership for the new log's snapshot, once all of this node's writes are durable.
    package var membershipAwaitingSkip: Membership? { hardStateDurability == .durable ? promoting?.membership : nil }

    /// Continues with the new log, as the only voter.
    func skippedIDs(_ restored: RestoredState) {
        guard let (ticket, next) = promoting.take() else { preconditionFailure("IDs were skipped without a promotion") }
        precondition(restored.membership == next, "the new log has another membership than its promotion")
        log = RaftLog(restored)
        begin(after: restored.base.index, with: next)
        settled.append(.committed(ticket, indexes: log.lastIndex...log.lastIndex, copies: 1))
        campaignIfAllowed()
    }

    /// Continues with the old log, in the old epoch.
    func didNotSkipIDs(because reason: String) {
        guard let (ticket, _) = promoting.take() else { preconditionFailure("a skip failed without a promotion") }
        settled.append(.rejected(ticket, .promotion(.idsNotSkipped(reason: reason))))
    }

    // MARK: Returning voters

    /// Until when the shell must hold clients' writes; nil if it need not. A sole voter that has just started needs no
    /// reply to commit, but only a reply can tell it that a learner was promoted in its absence, and has removed it.
    package var writesHeldUntil: Instant? {
        guard let epochAsSoleVoter, epochAsSoleVoter == epoch, lastTermLed == nil, let leadership else { return nil }
        guard leadership.peers.contains(where: \.isUntried) else { return nil }
        return leadership.electedAt + settings.electionTimeout
    }

    /// Restores the voters of the previous epoch one at a time, as each catches up.
    func takeBackVoters() {
        for id in membership.returning {
            guard let next = try? membership(after: .makeVoter(id)) else { continue }
            return appendMembership(next, for: nil)
        }
    }
}
