/// Log replication (Raft §5.3).
extension RaftNode {
    // MARK: Leader: sending

    /// Sends each peer its next entries. Called once per batch of events, so that concurrent proposals share one
    /// append.
    func sendAppends() {
        guard undecidedDifference == nil, let leading = leadership else { return }
        for peer in leading.peers {
            while let allowed = sendLimit(for: peer, leading),
                case let limit = relaxationForWithheldChange(leading)?.limit(for: peer, allowed) ?? allowed,
                peer.canSend(through: limit, settings, now: now)
            {
                announcements.append(nextRequest(to: peer, through: limit))
                if peer.kind == .witness { leading.backup?.sentToWitness(through: limit) }
            }
        }
    }

    private func nextRequest(to peer: Progress, through limit: LogIndex) -> Outbound {
        let previous = peer.next.previous
        guard peer.phase != .lacking, previous >= log.base.index else { return snapshotRequest(to: peer) }
        guard let previousTerm = log.term(at: previous) else {
            preconditionFailure("next \(peer.next) of \(peer.id) is behind the log, which ends at \(log.lastEntry)")
        }
        var append = AppendEntries(
            term: term,
            previous: EntryID(term: previousTerm, index: previous),
            previousChain: log.chain(at: previous),
            entries: [],
            commit: commit
        )
        if !peer.isNextEmpty {
            guard peer.next >= log.firstInMemory else {
                let from = peer.next
                peer.sentFromLog(now: now)
                let through = min(limit, log.firstInMemory.previous)
                return .requestFromLog(append: append, from: from, through: through, to: peer.id)
            }
            let factor = peer.next <= commit ? settings.catchUpFactor : 1
            let isSmall = peer.kind == .witness && leadership?.backup?.sendsSmallAppends == true
            append.entries = log.batches(
                from: peer.next,
                through: limit,
                entriesMax: isSmall ? BackupSyncState.smallAppendEntries : settings.appendEntriesMax * factor,
                bytesMax: settings.appendBytesMax * factor
            )
            if peer.kind == .witness { append.entries = append.entries.map(\.withoutPayload) }
        }
        let last = append.entries.last?.index ?? previous
        peer.sent(through: last, bytes: append.entries.reduce(0) { $0 + $1.payload.count }, now: now)
        peer.toldCommit = max(peer.toldCommit, min(commit, last))
        return .request(.appendEntries(append), to: peer.id)
    }

    // MARK: Follower

    func receive(_ request: AppendEntries, from leader: NodeID, token: ReplyToken) {
        // §5.1: "If a server receives a request with a stale term number, it rejects the request."
        guard request.term >= term else { return refuse(request, to: leader, token: token) }
        guard isIntact(request) else {
            corruptAppends += 1
            return dropped.append(token)
        }
        adopt(request.term)
        follow(leader)
        guard fault == nil else { return }
        if let mark = difference(in: request) {
            recordHistory(mark, of: leader, verdict: .open)
            return dropped.append(token)
        }
        // §5.3: "If the follower does not find an entry in its log with the same index and term, then it refuses the
        // new entries." A6: compacted entries are committed, so they always match.
        guard request.previous.index < log.base.index || log.contains(request.previous) else {
            guard request.previous.index > commit else {
                return refuseCommittedConflict(with: request.previous, of: leader, token: token)
            }
            return refuse(request, to: leader, token: token)
        }
        store(request.entries, from: leader, token: token)
        guard fault == nil, !ignoresPeers else { return }
        // A2, A8: acknowledge only what this request verified, even if the log is longer.
        let match = request.proves
        // Figure 2: "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)".
        learnCommit(min(request.commit, match))
        // B5: the reply waits for the disk even if no entry was new, because an earlier write may still be in flight.
        sendReply(.accepted(match: match), to: leader, token: token)
    }

    /// Rejects the append with a hint that lets the leader skip one term per round trip (end of §5.3).
    private func refuse(_ request: AppendEntries, to leader: NodeID, token: ReplyToken) {
        let hint = log.lastEntry(atOrBelow: request.previous.index, termAtMost: request.previous.term)
        sendReply(.conflict(rejected: request.previous.index, hint: hint), to: leader, token: token)
    }

    private func sendReply(_ outcome: AppendEntries.Reply.Outcome, to leader: NodeID, token: ReplyToken) {
        promises.append(
            .reply(.appendEntries(AppendEntries.Reply(term: term, outcome: outcome)), to: leader, token: token)
        )
    }

    /// §5.3: "If an existing entry conflicts with a new one (same index but different terms), delete the existing entry
    /// and all that follow it", and "append any new entries not already in the log". A4: truncate only on a conflict.
    private func store(_ entries: [Entry], from leader: NodeID, token: ReplyToken) {
        // Exception to A6: a force-promoted leader may lack entries that this node has compacted.
        if let atBase = entries.first(where: { $0.index == log.base.index }), !log.contains(atBase.id) {
            return refuseCommittedConflict(with: atBase.id, of: leader, token: token)
        }
        guard let firstNew = entries.firstIndex(where: { $0.index > log.base.index && !log.contains($0.id) }) else {
            return
        }
        let conflict = entries[firstNew]
        if conflict.index <= log.lastIndex {
            guard conflict.index > commit else {
                return refuseCommittedConflict(with: conflict.id, of: leader, token: token)
            }
            // Don't truncate entries of the old epoch that may have been acknowledged without the promoted leader.
            guard !isJoining || didCommitsNeedPromotedNode(of: epoch) else {
                return divergeWhileJoining(from: leader, token: token)
            }
            truncateLog(after: conflict.index.previous)
        }
        for entry in entries[firstNew...] { appendToLog(isWitness ? entry.withoutPayload : entry) }
    }

    /// Validates an append without side effects: its entries must be contiguous, have non-decreasing terms, form whole
    /// batches, and have chain values that follow from the preceding entry.
    private func isIntact(_ request: AppendEntries) -> Bool {
        guard let last = request.entries.last else { return true }
        guard !last.continues, last.term <= request.term else { return false }
        // Only a witness accepts entries without payloads. A new member may not know yet that it is a witness.
        let mayLackPayloads = isWitness || !membership.recognizes(identity)
        guard mayLackPayloads || !request.entries.contains(where: \.payloadElsewhere) else { return false }
        var before = request.previous
        var chain = request.previousChain ?? (log.contains(before) ? log.chain(at: before.index) : nil)
        for entry in request.entries {
            guard before.index < entry.index, before.index == entry.index.previous, entry.term >= before.term else {
                return false
            }
            if let chain, !entry.follows(chain) { return false }
            if entry.kind == .membership, decodedMembership(entry) == nil { return false }
            if !mayCompare, log.contains(entry.id), (log.chain(at: entry.index) ?? entry.chain) != entry.chain {
                return false
            }
            before = entry.id
            chain = entry.chain
        }
        return true
    }

    /// A7: handles a conflict with a committed entry, which is never replaced. A leader of another epoch can cause this
    /// legitimately, because it may have been promoted without the entry. Within one epoch, the conflict violates
    /// Raft's safety, so this node halts.
    func refuseCommittedConflict(with entry: EntryID, of leader: NodeID, token: ReplyToken) {
        guard !isJoining else { return divergeWhileJoining(from: leader, token: token) }
        let ours = log.term(at: entry.index).map { "\($0).\(entry.index)" } ?? "nothing"
        halt(
            .committedEntryConflicts,
            "a leader of term \(term) has entry \(entry) where this log has \(ours), committed up to \(commit)"
        )
    }

    func divergeWhileJoining(from leader: NodeID, token: ReplyToken) {
        diverge(from: leader, epoch, holding: log.lastIndex)
        dropped.append(token)
    }

    // MARK: Leader: replies

    func receive(_ reply: AppendEntries.Reply, from peer: NodeID) {
        if reply.term > term { return adopt(reply.term) }
        guard reply.term == term, let place = leadership?.place(of: peer) else { return }
        leadership?.peers[place].heard(now: now)
        switch reply.outcome {
        case .accepted(let match):
            // Ignore an acknowledgement of entries that this log does not have. No correct peer sends one.
            guard match <= log.lastIndex else { return }
            leadership?.peers[place].accepted(match, settings, now: now)
            leadership?.copiesMayHaveGrown = true
            advanceLeaderCommit()
        case .conflict(let rejected, let hint):
            // Resend at once. Otherwise the entries would wait until the append is considered stalled.
            if let peer = leadership?.peers[place], peer.wasReordered(rejected: rejected) {
                return peer.backUp(to: rejected)
            }
            guard leadership?.peers[place].isCurrentConflict(rejected: rejected) == true else { return }
            // §5.3: "After a rejection, the leader decrements nextIndex", here to the last index that can match.
            if rejected <= log.base.index { leadership?.peers[place].lacksBase(); return }
            let common = log.lastEntry(atOrBelow: min(hint.index, rejected.previous), termAtMost: hint.term)
            leadership?.peers[place].backUp(to: common.index)
        }
    }
}

extension AppendEntries {
    /// The last entry that the follower shares with the leader once it accepts the request.
    var proves: LogIndex { entries.last?.index ?? previous.index }
}
