/// Epochs: whether to accept another epoch's RPCs, join that epoch, or stop.
extension RaftNode {
    /// The epoch of this node's log, or the epoch that it is joining.
    package var epoch: Epoch {
        guard let joining, joining.number > membership.epoch.number else { return membership.epoch }
        return joining
    }

    /// False while a new epoch is in the log but not yet durable. Peers must not learn of the promotion until it is
    /// durable: they might stop because of it, and a crash could then undo it.
    package var isEpochDurable: Bool {
        guard !isPromoting else { return false }
        return epoch != membership.epoch || memberships.membership(at: log.durableIndex).epoch == membership.epoch
    }

    /// Whether the current epoch is in the durable log. Until then the commit index must not advance, because a crash
    /// would return this node to the old epoch, which may commit different entries.
    var isEpochOnDisk: Bool { !isJoining && isEpochDurable }

    /// Whether this node follows a leader whose epoch is later than the one in this log. If so, it must not campaign.
    var isJoining: Bool { epoch != membership.epoch }

    /// Whether to accept a request from a sender in epoch `theirs`. As a side effect, this node may join that epoch or
    /// stop.
    func mayAccept(_ request: RPCRequest, from sender: NodeID, in theirs: Epoch) -> Bool {
        guard !ignoresPeers else { return false }
        if theirs == epoch { return true }
        guard theirs.number >= epoch.number, isAcceptedAcrossEpochs(request) else { return false }
        // A new member simply joins the epoch. It can't compare epochs before it has the entry that adds it.
        guard isMember else { return join(theirs) }
        guard theirs.isChild(of: epoch) else {
            diverge(from: sender, theirs)
            return false
        }
        // Join only if no entry after the fork may have been acknowledged.
        guard commit <= theirs.fork, log.lastIndex <= theirs.fork || didCommitsNeedPromotedNode(of: theirs) else {
            diverge(from: sender, theirs, holding: log.lastIndex)
            return false
        }
        return join(theirs)
    }

    /// Whether every commit of this node's log needed the node that was promoted to begin the child epoch. That node
    /// then has all acknowledged entries.
    func didCommitsNeedPromotedNode(of child: Epoch) -> Bool {
        !child.mayLackEntries && memberships.takesAllVoters(commit: commit)
    }

    /// Handles a rejection from a member in another epoch. A non-member has no data to protect, and ignores it.
    func handleEpoch(_ theirs: Epoch, from sender: MemberIdentity) {
        guard isMember, membership.recognizes(sender), !ignoresPeers, isSplitBrain(theirs) else { return }
        diverge(from: sender.id, theirs)
    }

    /// Whether the other epoch neither precedes nor directly follows this node's: both nodes were promoted, or this
    /// node missed more than one promotion.
    private func isSplitBrain(_ theirs: Epoch) -> Bool {
        theirs.number >= epoch.number && theirs != epoch && !theirs.isChild(of: epoch)
    }

    var isMember: Bool { memberships.inForce(commit: commit).contains { $0.membership.recognizes(identity) } }

    /// Whether this kind of request is accepted from another epoch. Only requests from a leader are, because they prove
    /// that the other epoch is active.
    private func isAcceptedAcrossEpochs(_ request: RPCRequest) -> Bool {
        switch request {
        case .appendEntries, .heartbeat, .installSnapshot: true
        case .requestVote, .timeoutNow, .readIndex: false
        }
    }

    /// Joins another epoch, and ignores the old one from then on. Truncates the entries after the fork, because their
    /// terms may collide with the new epoch's. They were never acknowledged, because committing them needed the
    /// promoted node.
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

    /// Drops the unsent RPCs of the old epoch, which peers would otherwise attribute to the new one.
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
