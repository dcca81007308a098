/// A leadership transfer in progress (dissertation §3.10).
struct LeadershipTransfer: Hashable, Sendable {
    /// The request behind the hand-over; nil if the leader leaves by itself.
    let ticket: Ticket?
    let target: NodeID
    /// When the leader gives the hand-over up, and goes on leading.
    let end: Instant
    /// When the target was last told to campaign; nil while it lacks entries.
    var told: Instant?
}

/// Leadership transfer (dissertation §3.10): "the prior leader sends its log entries to the target server, then the
/// target server runs an election without waiting for an election timeout to elapse".
extension RaftNode {
    func transferLeadership(_ ticket: Ticket, to wanted: NodeID?) {
        guard leadership != nil else { return settled.append(.rejected(ticket, .notLeader(leader: election.leader))) }
        guard transfer == nil else { return settled.append(.rejected(ticket, .transferring)) }
        if wanted == identity.id { return settled.append(.transferred(ticket, to: identity.id)) }
        guard let target = successor(wanted) else { return settled.append(.rejected(ticket, .noSuccessor)) }
        transfer = LeadershipTransfer(ticket: ticket, target: target, end: now + settings.electionTimeout)
    }

    /// The successor: the one named, or the voter that lacks least. Only a voter that holds messages and can be
    /// reached.
    func successor(_ wanted: NodeID?) -> NodeID? {
        let able = leadership?.peers.filter { $0.kind == .voter && isAvailable($0) } ?? []
        if let wanted { return able.first { $0.id == wanted }?.id }
        return able.max { $0.match < $1.match }?.id
    }

    /// Tells the successor to campaign once it has every entry; no proposals are taken meanwhile. Repeated at heartbeat
    /// pace, because the request may get lost. A leader that also leaves the cluster first waits until its whole log is
    /// committed, because no successor would tell it.
    func tellSuccessor() {
        guard let leadership, let transfer, let place = leadership.place(of: transfer.target),
            leadership.peers[place].match >= log.lastIndex, isVoter || commit == log.lastIndex
        else { return }
        if let told = transfer.told, now < told + settings.heartbeatInterval { return }
        announcements.append(.request(.timeoutNow(TimeoutNow(term: term)), to: transfer.target))
        self.transfer?.told = now
    }

    /// When a leader must check its hand-over again.
    var transferDeadline: Instant? {
        guard let transfer else { return nil }
        return min(transfer.end, transfer.told.map { $0 + settings.heartbeatInterval } ?? transfer.end)
    }

    /// "If leadership transfer does not complete after about an election timeout, the prior leader aborts the transfer
    /// and resumes accepting client requests."
    func abortTransferWhenDue() {
        guard let transfer, now >= transfer.end else { return }
        concludeTransfer { .rejected($0, .transferTimedOut) }
        if !isVoter, memberships.latest.index <= commit { becomeFollower() }
    }

    /// Ends the hand-over: a leader of a later term was heard, the successor or another node that was faster.
    func concludeTransfer(to leader: NodeID) {
        guard let transfer else { return }
        concludeTransfer {
            leader == transfer.target ? .transferred($0, to: leader) : .rejected($0, .notLeader(leader: leader))
        }
    }

    /// Gives the hand-over up: this node no longer leads, and heard of no new leader in the time it waits for one.
    func cancelTransfer() {
        concludeTransfer { .rejected($0, .notLeader(leader: nil)) }
    }

    private func concludeTransfer(_ requestResult: (Ticket) -> RequestResult) {
        if let ticket = transfer?.ticket { settled.append(requestResult(ticket)) }
        transfer = nil
    }

    // MARK: The target

    func receive(_ request: TimeoutNow, from leader: NodeID, token: ReplyToken) {
        if request.term >= term {
            adopt(request.term)
            follow(leader)
            guard fault == nil else { return }
            // C13: a node that may not campaign does not do so here either.
            if mayCampaign { campaignForTransfer() }
        }
        promises.append(.reply(.timeoutNow(TimeoutNow.Reply(term: term)), to: leader, token: token))
    }
}
