/// Epochs: who is heard, who has to follow, and who has to stop.
extension RaftNode {
    /// The epoch of this node's log, or the one it is about to take over.
    package var epoch: Epoch {
        guard let joining, joining.number > membership.epoch.number else { return membership.epoch }
        return joining
    }

    /// Whether this node stays in its epoch after a crash. Others must not hear of a promotion before it is on disk:
    /// they would stop for an epoch that may never have existed.
    package var isEpochDurable: Bool {
        epoch != membership.epoch || memberships.membership(at: log.durableIndex).epoch == membership.epoch
    }

    /// Whether this node's disk has the epoch too. Until then nothing counts as committed here: after a crash this node
    /// would be back in the former epoch, where another entry may be committed at the same index.
    var isEpochOnDisk: Bool { !isJoining && isEpochDurable }

    /// Whether this node follows a leader of a later epoch than its log has. The voters of that log may not campaign.
    var isJoining: Bool { epoch != membership.epoch }

    /// Whether a member's request may be answered, judged by the epoch of the sender.
    func mayAccept(_ request: RPCRequest, from sender: NodeID, in theirs: Epoch) -> Bool {
        guard !hasStopped else { return false }
        if theirs == epoch { return true }
        guard theirs.number >= epoch.number, isAcceptedAcrossEpochs(request) else { return false }
        // A new member has not read its own admission yet, so it can't judge epochs.
        guard isMember else { return join(theirs) }
        guard theirs.isChild(of: epoch) else {
            diverge(from: sender, theirs)
            return false
        }
        // Entries that may have been acknowledged are never removed.
        guard commit <= theirs.fork, log.lastIndex <= theirs.fork || memberships.takesAllVoters(commit: commit) else {
            diverge(from: sender, theirs, holding: log.lastIndex)
            return false
        }
        return join(theirs)
    }

    /// A member answered that it is of this epoch. Who is no member itself has no messages to choose between.
    func handleEpoch(_ theirs: Epoch, from sender: MemberIdentity) {
        guard isMember, membership.recognises(sender), !hasStopped, isSplitBrain(theirs) else { return }
        diverge(from: sender.id, theirs)
    }

    /// Whether the other epoch began without this node's: both nodes were promoted, or this node missed more than one
    /// promotion.
    private func isSplitBrain(_ theirs: Epoch) -> Bool {
        theirs.number >= epoch.number && theirs != epoch && !theirs.isChild(of: epoch)
    }

    var isMember: Bool { memberships.inForce(commit: commit).contains { $0.membership.recognises(identity) } }

    /// Only a leader's request shows that somebody went on in another epoch.
    private func isAcceptedAcrossEpochs(_ request: RPCRequest) -> Bool {
        switch request {
        case .appendEntries, .heartbeat, .installSnapshot: true
        case .requestVote, .timeoutNow, .readIndex: false
        }
    }

    /// Takes over another epoch: from now on this node ignores members of its former one. Its entries after the fork
    /// were never acknowledged, because that would have needed the promoted node. Entries of both epochs may have equal
    /// terms there, so they are removed.
    private func join(_ theirs: Epoch) -> Bool {
        becomeFollower()
        forgetOutbound()
        if isMember {
            truncateLog(after: theirs.fork)
            for pending in proposals.popOrphaned(after: theirs.fork) { settled.append(.overwritten(pending.ticket)) }
        }
        joining = theirs
        return true
    }

    /// Drops messages of the former epoch that are not sent yet: in the new epoch they would be believed.
    func forgetOutbound() {
        for outbound in announcements + promises {
            if case .reply(_, _, let token) = outbound { dropped.append(token) }
        }
        announcements.removeAll()
        promises.removeAll()
    }

    func diverge(from peer: NodeID, _ theirs: Epoch, holding last: LogIndex? = nil) {
        divergence = Divergence(peer: peer, epoch: theirs, holding: last)
        cancelTransfer()
        becomeFollower()
    }
}
