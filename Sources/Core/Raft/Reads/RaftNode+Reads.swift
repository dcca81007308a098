/// Linearizable reads without writing: ReadIndex (dissertation §6.4).
extension RaftNode {
    func read(_ ticket: Ticket) {
        guard let leadership else { return readThroughLeader(ticket) }
        guard isQuorumAvailable else { return settled.append(.rejected(ticket, .noQuorum)) }
        guard !reads.isFull else { return settled.append(.rejected(ticket, .overloaded)) }
        // "The leader saves its current commit index in a local variable readIndex." D1: the index is at least this
        // term's first entry, because until that commits, the leader does not know what earlier leaders committed.
        reads.append(ReadQueue.Read(asker: .client(ticket), index: max(commit, leadership.termStart)))
    }

    /// "The leader needs to make sure it hasn’t been superseded by a newer leader of which it is unaware. It issues a
    /// new round of heartbeats and waits for their acknowledgments from a majority of the cluster."
    ///
    /// One round is in flight at a time. Reads that arrive meanwhile share the next one.
    func beginReadRound() {
        guard isLeaderReady, reads.wantsRound, let leadership else { return }
        if let voters = votersForRead(leadership) { ask(voters, leadership) } else { broadcastHeartbeat() }
        reads.begin(leadership.round)
        confirmReads()
    }

    /// The places of just enough voters for a quorum: those that confirmed the latest round first. Nil if the round
    /// must go to all members. The choice affects only speed, because `confirmReads` counts the replies.
    private func votersForRead(_ leading: Leadership) -> ArraySlice<Int>? {
        guard !readNeedsAllMembers(leading) else { return nil }
        let peers = leading.peers
        let needed = quorum - (isVoter ? 1 : 0)
        let voters = peers.indices.filter { peers[$0].isVoter }
        guard needed < voters.count else { return nil }
        let fastest = voters.sorted { peers[$0].hasConfirmed(aheadOf: peers[$1]) }.prefix(needed)
        // If the regular heartbeat is due soon, this round replaces it. A peer gets one heartbeat at a time, so a
        // separate one would delay the next read by a round trip.
        return replyDeadline(of: fastest, leading) < leading.nextHeartbeat ? fastest : nil
    }

    /// Whether a read ends an idle pause, which every member must learn, or needs the former voters' confirmations.
    func readNeedsAllMembers(_ leading: Leadership) -> Bool {
        leading.pause > .zero || relaxationForWithheldChange(leading) != nil
    }

    /// Starts a round for some voters. The regular heartbeats stay due, and show whether another voter is faster.
    private func ask(_ voters: ArraySlice<Int>, _ leading: Leadership) {
        leading.round += 1
        for place in voters { announcements.append(heartbeat(to: place, of: leading)) }
        leading.askAllAt = replyDeadline(of: voters, leading)
    }

    /// When these voters should have confirmed a round that starts now.
    private func replyDeadline(of voters: ArraySlice<Int>, _ leading: Leadership) -> Instant {
        let roundTrip = voters.lazy.map { leading.peers[$0].window.roundTrip }.max() ?? .zero
        return now + (roundTrip * 3 + Self.replyAllowance)
    }

    /// How long a busy voter may take for its reply, apart from the network's round trip.
    private static let replyAllowance = Duration.milliseconds(4)

    /// D2: rounds are numbered within a term, so a reply to an earlier round cannot confirm a later one.
    func confirmReads() {
        guard let leadership, let round = reads.round, undecidedDifference == nil else { return }
        let confirmed = leadership.peers.count { $0.isVoter && $0.confirmedRound >= round } + (isVoter ? 1 : 0)
        guard confirmed >= quorum else { return }
        // The former voters must confirm too, because a voter that lacks the membership change could have been
        // force-promoted.
        if let end = relaxationForWithheldChange(leadership), !end.isConfirmed(round, by: leadership) { return }
        leadership.askAllAt = nil
        for read in reads.confirmed(round) { sendReply(read.asker, read.index) }
    }

    /// D5: fails all pending reads, because a new leader may have committed more.
    func failReads() {
        for read in reads.removeAll() { sendReply(read.asker, nil) }
    }
}
