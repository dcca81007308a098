/// A leadership transfer in progress (dissertation §3.10).
struct LeadershipTransfer: Hashable, Sendable {
    /// The request that started the transfer; nil if the leader started it itself.
    let ticket: Ticket?
    let target: NodeID
    /// When the leader aborts the transfer and continues to lead.
    var end: Instant
    /// When TimeoutNow was last sent to the target; nil until the target has caught up.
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

    /// The transfer target: `wanted`, or else the most up-to-date voter. It must be reachable and not a witness.
    func successor(_ wanted: NodeID?) -> NodeID? {
        let able = leadership?.peers.filter { $0.kind == .voter && isAvailable($0) } ?? []
        if let wanted { return able.first { $0.id == wanted }?.id }
        return able.max { $0.match < $1.match }?.id
    }

    /// Sends TimeoutNow once the target has every entry, and repeats it every heartbeat interval. Proposals are
    /// rejected meanwhile. A leader that is leaving the cluster first commits its whole log, so that its clients get
    /// their results.
    func tellSuccessor() {
        guard let leadership, let transfer, let place = leadership.place(of: transfer.target),
            leadership.peers[place].match >= log.lastIndex, isVoter || commit == log.lastIndex
        else { return }
        if let told = transfer.told, now < told + settings.heartbeatInterval { return }
        announcements.append(.request(.timeoutNow(TimeoutNow(term: term)), to: transfer.target))
        self.transfer?.told = now
        // Catching up and taking over each need a round trip, so each gets its own timeout.
        if transfer.told == nil { self.transfer?.end = now + settings.electionTimeout }
    }

    /// When the leader must next check the transfer.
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

    /// Completes the transfer on hearing from the leader of a later term: the target, or a node that won first.
    func concludeTransfer(to leader: NodeID) {
        guard let transfer else { return }
        concludeTransfer {
            leader == transfer.target ? .transferred($0, to: leader) : .rejected($0, .notLeader(leader: leader))
        }
    }

    /// Fails the transfer: this node has stepped down, and has not heard from a new leader in time.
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
            // C13: TimeoutNow does not override the conditions for campaigning.
            if mayCampaign { campaignForTransfer() }
        }
        promises.append(.reply(.timeoutNow(TimeoutNow.Reply(term: term)), to: leader, token: token))
    }
}
