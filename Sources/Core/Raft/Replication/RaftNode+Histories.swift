/// Divergence detection. A chain value identifies the history up to its entry, and heartbeats compare these values. A
/// node whose history differs from a majority's stops replicating and serving.
///
/// Histories are compared at entries with the same index and term whose chain values both sides still know. While two
/// voters differ and no third one breaks the tie, the leader replicates nothing, because a follower that accepted its
/// entries could no longer judge independently.
extension RaftNode {
    /// A history mismatch that makes this node's data suspect. It has stopped the node, or is still undecided.
    package var historyDifference: HistoryDifference? { provenDifference ?? doubt?.difference ?? undecidedDifference }

    /// The point at which a follower's history appears to differ from the leader's.
    struct SuspectedMismatch: Hashable, Sendable {
        let difference: HistoryDifference
        let term: Term

        /// The mark that the leader sent.
        var mark: HistoryMark { HistoryMark(entry: difference.entry, chain: difference.there) }
    }

    /// Whether histories can be compared. False on a non-member that is joining an epoch: such a node can't identify
    /// and truncate the old epoch's entries, which may have the same index and term as new ones.
    var mayCompare: Bool { !isJoining || isMember }

    // MARK: Follower

    /// Compares the local history with the leader's mark.
    func compare(_ mark: HistoryMark?) -> Heartbeat.Comparison {
        var comparison = Heartbeat.Comparison()
        guard let mark, mayCompare else { return comparison }
        guard log.contains(mark.entry), let own = log.chain(at: mark.entry.index) else {
            let last = log.lastEntry(atOrBelow: mark.entry.index, termAtMost: mark.entry.term)
            comparison.end = log.chain(at: last.index).map { HistoryMark(entry: last, chain: $0) }
            return comparison
        }
        if own == mark.chain {
            comparison.equalThrough = mark.entry.index
        } else {
            comparison.different = mark
            comparison.own = own
        }
        return comparison
    }

    /// The mark at which an append contradicts the local history; nil if it matches or cannot be compared.
    func difference(in request: AppendEntries) -> HistoryMark? {
        guard mayCompare else { return nil }
        let previous = request.previousChain.map { HistoryMark(entry: request.previous, chain: $0) }
        if let previous, compare(previous).different != nil { return previous }
        return request.entries.lazy.map { HistoryMark(entry: $0.id, chain: $0.chain) }
            .first { compare($0).different != nil }
    }

    /// Compares histories at the heartbeat's mark, and records or clears a mismatch.
    func compareHistory(with leader: NodeID, _ request: Heartbeat) -> Heartbeat.Comparison {
        var comparison = compare(request.mark)
        if let equal = comparison.equalThrough, let doubt, doubt.mark.entry.index <= equal { self.doubt = nil }
        if let mark = comparison.different { recordHistory(mark, of: leader, verdict: request.verdict) }
        // Also report a mismatch found in an append, which the leader does not know about yet.
        if comparison.different == nil, let doubt, doubt.term == term, doubt.difference.peer == leader {
            comparison.different = doubt.mark
            comparison.own = doubt.difference.here
        }
        return comparison
    }

    /// Records that the current leader's history differs, and stops this node if the verdict is final.
    func recordHistory(_ mark: HistoryMark, of leader: NodeID, verdict: HistoryVerdict) {
        guard let here = log.chain(at: mark.entry.index) else { return }
        let difference = HistoryDifference(
            peer: leader,
            entry: mark.entry,
            here: here,
            there: mark.chain,
            verdict: verdict
        )
        guard verdict == .open else { return stop(difference) }
        if let doubt, doubt.term == term, doubt.mark.entry <= mark.entry { return }
        doubt = SuspectedMismatch(difference: difference, term: term)
    }

    /// Stops replicating and serving permanently.
    private func stop(_ difference: HistoryDifference) {
        provenDifference = difference
        cancelTransfer()
        becomeFollower()
        forgetOutbound()
    }

    /// Replies to heartbeats on a stopped node with a history comparison, so that the leader learns why it stopped.
    func replyWithComparison(
        _ request: RPCRequest,
        from sender: NodeID,
        _ theirs: Epoch,
        token: ReplyToken
    ) {
        guard case .heartbeat(let heartbeat) = request, theirs == epoch else { return dropped.append(token) }
        let reply = Heartbeat.Reply(
            term: heartbeat.term,
            round: heartbeat.round,
            history: compare(heartbeat.mark)
        )
        announcements.append(.reply(.heartbeat(reply), to: sender, token: token))
    }

    // MARK: Leader: choosing marks

    /// The entry at which to compare histories with a peer: the last committed entry that the peer is known to have.
    /// The fallback is the commit index or the entry before this term, whichever is later, or an earlier entry if the
    /// peer's log conflicts there. After a mismatch, uses the last entry that another voter has confirmed, to break the
    /// tie.
    func historyMark(for peer: Progress, in leading: Leadership) -> HistoryMark? {
        if let different = peer.history.different { return lowerMark(for: peer, of: leading.peers) ?? different }
        let start = max(commit, leading.termStart.previous)
        return mark(at: min(peer.match, commit)) ?? mark(at: min(peer.history.sharedAtMost ?? start, start))
    }

    private func lowerMark(for peer: Progress, of peers: [Progress]) -> HistoryMark? {
        guard let different = peer.history.different else { return nil }
        let others = peers.filter { $0.id != peer.id && $0.isVoter }.compactMap(\.history.agreedThrough)
        return others.filter { $0 < different.entry.index && $0 > (peer.history.equalThrough ?? .zero) }.max()
            .flatMap { mark(at: $0) }
    }

    private func mark(at index: LogIndex) -> HistoryMark? {
        guard index > .zero, let term = log.term(at: index), let chain = log.chain(at: index) else { return nil }
        return HistoryMark(entry: EntryID(term: term, index: index), chain: chain)
    }

    /// The voters' verdict on the leader's chain value at `index`.
    ///
    /// - Parameter peer: the node being judged. Its earlier agreement does not count.
    func verdict(at index: LogIndex, against peer: NodeID, of peers: [Progress]) -> HistoryVerdict {
        let others = peers.count { $0.id != peer && $0.isVoter && ($0.history.agreedThrough ?? .zero) >= index }
        let agreeing = others + (isVoter ? 1 : 0)
        if agreeing >= quorum { return .majority }
        return membership.voters.count - agreeing < quorum ? .nobody : .open
    }

    // MARK: Leader: replies

    /// Records a peer's comparison of its history with the leader's.
    func recordHistory(_ comparison: Heartbeat.Comparison, of place: Int) {
        if let equal = comparison.equalThrough { leadership?.peers[place].history.equal(through: equal) }
        if let end = comparison.end {
            // If this log lacks that entry too, have the next heartbeat compare at an earlier index.
            leadership?.peers[place].history.sharedAtMost =
                log.lastEntry(atOrBelow: end.entry.index, termAtMost: end.entry.term).index
            if log.contains(end.entry), let own = log.chain(at: end.entry.index) {
                if own == end.chain {
                    leadership?.peers[place].history.equal(through: end.entry.index)
                } else {
                    let mark = HistoryMark(entry: end.entry, chain: own)
                    leadership?.peers[place].history.differs(at: mark, there: end.chain)
                }
            }
        }
        if let different = comparison.different, let there = comparison.own, log.contains(different.entry) {
            leadership?.peers[place].history.differs(at: different, there: there)
        }
        stopIfOutvoted()
    }

    /// Stops this node if so many voters differ from it that no majority can agree with it.
    private func stopIfOutvoted() {
        let differing = leadership?.peers.filter { $0.isVoter && $0.history.different != nil } ?? []
        guard let first = differing.first, membership.voters.count - differing.count < quorum,
            let difference = difference(from: first, differing.count >= quorum ? .majority : .nobody)
        else { return }
        let finalHeartbeats = lastHeartbeats()
        stop(difference)
        announcements += finalHeartbeats
    }

    /// Final heartbeats for peers that must also stop, and would otherwise wait for this node's verdict.
    private func lastHeartbeats() -> [Outbound] {
        guard let leading = leadership else { return [] }
        return leading.peers.indices.compactMap { place in
            let peer = leading.peers[place]
            guard let mark = peer.history.different,
                verdict(at: mark.entry.index, against: peer.id, of: leading.peers) != .open
            else { return nil }
            return heartbeat(to: place, of: leading)
        }
    }

    private func difference(from peer: Progress, _ verdict: HistoryVerdict) -> HistoryDifference? {
        guard let mark = peer.history.different, let there = peer.history.there else { return nil }
        return HistoryDifference(peer: peer.id, entry: mark.entry, here: mark.chain, there: there, verdict: verdict)
    }

    /// The difference between this leader and a voter, if no majority has decided between them yet.
    var undecidedDifference: HistoryDifference? {
        guard let peers = leadership?.peers else { return nil }
        for peer in peers where peer.isVoter {
            guard let mark = peer.history.different,
                verdict(at: mark.entry.index, against: peer.id, of: peers) == .open
            else { continue }
            return difference(from: peer, .open)
        }
        return nil
    }
}

/// Whether a peer's log history matches the leader's.
struct HistoryAgreement: Hashable, Sendable {
    /// The histories matched through this index.
    private(set) var equalThrough: LogIndex?
    /// The leader's mark at which the peer's history differs, and the peer's chain value there.
    private(set) var different: HistoryMark?
    private(set) var there: ChainValue?
    /// The last index that both logs can share, judging by their terms.
    var sharedAtMost: LogIndex?

    /// The index through which the peer confirms the leader's history; nil after a mismatch.
    var agreedThrough: LogIndex? { different == nil ? equalThrough : nil }

    mutating func equal(through index: LogIndex) {
        equalThrough = max(equalThrough ?? .zero, index)
        guard let different, different.entry.index <= index else { return }
        self.different = nil
        there = nil
    }

    mutating func differs(at mark: HistoryMark, there chain: ChainValue) {
        if let equalThrough, equalThrough >= mark.entry.index { self.equalThrough = nil }
        if let different, different.entry.index <= mark.entry.index { return }
        different = mark
        there = chain
    }
}
