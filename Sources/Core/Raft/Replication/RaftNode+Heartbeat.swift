/// Heartbeats assert leadership, carry the commit index, and collect confirmations of the leader.
extension RaftNode {
    // MARK: Leader: timers

    var leaderDeadline: Instant {
        guard let leadership else { preconditionFailure("a \(election.role.rawValue) has no leader's deadline") }
        var deadline = min(leadership.heartbeatDue, quorumContact + settings.electionTimeout)
        if leadership.peers.contains(where: { needsCommitNotice($0) }) {
            deadline = min(deadline, leadership.nextCommitNotice)
        }
        for peer in leadership.peers where peer.next <= log.lastIndex {
            guard let opening = peer.window.opening(after: peer.flights, settings), opening > now else { continue }
            deadline = min(deadline, opening)
        }
        // Steady reads can keep postponing the heartbeat timer, if their rounds go to all members.
        deadline = min(deadline, leadership.lastStallCheck + (settings.electionTimeout + settings.idlePause))
        deadline = min(deadline, transferDeadline ?? deadline)
        return min(deadline, backupDeadline(leadership) ?? deadline)
    }

    func leaderDeadlineReached() {
        // Dissertation §6.2: "a leader steps down if an election timeout elapses without a successful round of
        // heartbeats to a majority of its cluster". C7: it also stops its heartbeats, so that others may be elected.
        if now >= quorumContact + settings.electionTimeout { return becomeFollower() }
        abortTransferWhenDue()
        guard let leadership, !stepDownIfStalled(leadership), now >= leadership.heartbeatDue else { return }
        broadcastHeartbeat()
    }

    /// The last time at which a quorum, including this node, was in contact.
    private var quorumContact: Instant {
        leadership?.reached(by: quorum, own: isVoter ? now : nil) { $0.silentSince ?? .zero } ?? .zero
    }

    func broadcastHeartbeat() {
        guard let leading = leadership else { return }
        leading.pause = pause(after: leading)
        leading.round += 1
        leading.askAllAt = nil
        leading.nextHeartbeat = now + settings.heartbeatInterval
        for place in leading.peers.indices { announcements.append(heartbeat(to: place, of: leading)) }
    }

    func heartbeat(to place: Int, of leading: Leadership) -> Outbound {
        let peer = leading.peers[place]
        // A3: cap the commit index at `match`, because the follower's later entries may differ.
        let known = min(peer.match, commit)
        leading.peers[place].toldCommit = max(peer.toldCommit, known)
        var heartbeat = Heartbeat(
            term: term,
            commit: known,
            leaderCommit: commit,
            round: leading.round,
            pause: leading.pause
        )
        if let mark = historyMark(for: peer, in: leading) {
            heartbeat.mark = mark
            heartbeat.verdict = verdict(at: mark.entry.index, against: peer.id, of: leading.peers)
        }
        return .request(.heartbeat(heartbeat), to: peer.id)
    }

    // MARK: Commit notifications

    /// Followers normally learn the commit index from the next append. If there is none, an extra heartbeat keeps their
    /// reads fresh, at most twelve times per heartbeat interval.
    func sendCommitNotice() {
        guard let leading = leadership else { return }
        guard now >= leading.nextCommitNotice else {
            // Postpone the notice under a steady write load, because the appends carry the commit index.
            if log.hasUnsubmitted, !leading.peers.contains(where: { needsCommitNotice($0) }) {
                leading.nextCommitNotice = now + commitNoticeInterval
            }
            return
        }
        var sentAny = false
        for place in leading.peers.indices where needsCommitNotice(leading.peers[place]) {
            announcements.append(heartbeat(to: place, of: leading))
            sentAny = true
        }
        if sentAny { leading.nextCommitNotice = now + commitNoticeInterval }
    }

    private var commitNoticeInterval: Duration { .nanoseconds(Int64(settings.heartbeatInterval.wholeNanoseconds / 12)) }

    func needsCommitNotice(_ peer: Progress) -> Bool {
        peer.kind != .witness && !peer.isRefused && !peer.isPaused && peer.toldCommit < min(peer.match, commit)
    }

    // MARK: Follower

    func receive(_ request: Heartbeat, from leader: NodeID, token: ReplyToken) {
        guard request.term >= term else { return sendReply(request, Heartbeat.Comparison(), to: leader, token: token) }
        adopt(request.term)
        follow(leader, pausing: request.pause)
        guard fault == nil else { return }
        guard request.commit <= log.lastIndex else {
            return halt(
                .acknowledgedEntriesMissing,
                "leader \(leader) expects this node at entry \(request.commit), but its log ends at \(log.lastEntry)"
            )
        }
        let history = compareHistory(with: leader, request)
        if history.different == nil { learnCommit(request.commit) }
        sendReply(request, history, to: leader, token: token)
    }

    /// Replies to a heartbeat. The reply acknowledges no entries, so it waits only for the term to be durable, and not
    /// for log writes.
    private func sendReply(
        _ request: Heartbeat,
        _ history: Heartbeat.Comparison,
        to leader: NodeID,
        token: ReplyToken
    ) {
        let reply = Heartbeat.Reply(term: term, round: request.round, history: history)
        replyOnceTermIsDurable(.reply(.heartbeat(reply), to: leader, token: token))
    }

    // MARK: Leader: replies

    func receive(_ reply: Heartbeat.Reply, from peer: NodeID) {
        if reply.term > term { return adopt(reply.term) }
        // Ignore a reply to a round that has not started.
        guard reply.term == term, let leading = leadership, reply.round <= leading.round,
            let place = leading.place(of: peer)
        else { return }
        recordHistory(reply.history, of: place)
        guard let peers = leadership?.peers else { return }
        if let different = peers[place].history.different {
            // After a history mismatch, count the peer as in contact only while the verdict is open. Otherwise the
            // leader would lose its quorum before the mismatch is resolved.
            guard verdict(at: different.entry.index, against: peer, of: peers) == .open else { return }
            leadership?.peers[place].heard(now: now)
            return
        }
        leadership?.peers[place].heard(now: now, pausing: reply.round == leading.round ? leading.pause : .zero)
        leadership?.peers[place].confirmed(reply.round, now: now)
        leadership?.peers[place].probeIfStalled(for: settings.appendTimeout, now: now)
        probeDiskIfStalled(of: peers[place], leading)
        confirmReads()
    }
}
