/// Client proposals: admission, appending and results.
extension RaftNode {
    func propose(_ proposal: Proposal) {
        precondition(!proposal.payloads.isEmpty, "proposal \(proposal.ticket.rawValue) is empty")
        let bytes = proposal.payloads.reduce(0) { $0 + $1.count + Entry.overhead }
        if let rejection = rejection(copies: proposal.copies, bytes: bytes) {
            return settled.append(.rejected(proposal.ticket, rejection))
        }
        let first = log.lastIndex.next
        append(proposal)
        proposals.append(
            PendingProposals.Pending(
                ticket: proposal.ticket,
                indexes: first...log.lastIndex,
                term: term,
                copies: proposal.copies,
                bytes: bytes
            )
        )
    }

    func confirm(_ ticket: Ticket, _ indexes: ClosedRange<LogIndex>, copies: Int) {
        precondition(indexes.upperBound <= handedOut, "\(indexes) is confirmed before it is committed")
        guard leadership != nil else {
            return settled.append(.rejected(ticket, .notLeader(leader: election.leader)))
        }
        settle(PendingProposals.Pending(ticket: ticket, indexes: indexes, term: term, copies: copies, bytes: 0))
    }

    /// Why a proposal cannot make progress now; nil if it can. Rejecting it early lets the client retry elsewhere.
    package func rejection(copies wanted: Int, bytes: Int) -> Rejection? {
        guard let leadership else { return .notLeader(leader: election.leader) }
        guard transfer == nil else { return .transferring }
        guard isQuorumAvailable, canCommit(leadership) else { return .noQuorum }
        // A witness stores no messages, so it does not count as a copy.
        let copies = leadership.peers.count { isCopyAvailable($0, leadership) } + (isVoter ? 1 : 0)
        guard copies >= wanted else { return .tooFewCopies(available: copies) }
        // A14: a leader that can't commit must not collect proposals without limit.
        let isFirst = proposals.current.isEmpty
        guard isFirst || proposals.bytes + bytes <= settings.uncommittedBytesMax else { return .overloaded }
        guard wanted <= copiesOfACommit || mayAwaitCopies(bytes: bytes) else { return .overloaded }
        return nil
    }

    /// Whether another proposal may wait for extra copies. Such proposals have their own limit, so that they never
    /// delay other proposals.
    private func mayAwaitCopies(bytes: Int) -> Bool {
        let isFirst = proposals.awaitingCount == 0
        return isFirst
            || proposals.awaitingCount < PendingProposals.waitingMax
                && proposals.awaitingBytes + bytes <= settings.uncommittedBytesMax
    }

    /// The memory used by this leader's uncommitted proposals.
    package var uncommittedBytes: Int { proposals.bytes }

    package var lastIndex: LogIndex { log.lastIndex }

    package var lastEntry: EntryID { log.lastEntry }

    var isQuorumAvailable: Bool {
        guard let leadership, undecidedDifference == nil else { return false }
        return leadership.peers.count { $0.isVoter && mayReply($0, leadership) } + (isVoter ? 1 : 0) >= quorum
    }

    /// Whether a peer is available, or has not had the time to reply to a new leader. In a rolling restart, the only
    /// voter that elected the leader can stop before any other one has replied.
    func mayReply(_ peer: Progress, _ leading: Leadership) -> Bool {
        let isLeaderNew = now < leading.electedAt + settings.electionTimeout
        return isAvailable(peer) || (peer.isUntried && isLeaderNew)
    }

    func isAvailable(_ peer: Progress) -> Bool { peer.isAvailable(within: settings.electionTimeout, now: now) }

    /// §5.3: "The leader appends the command to its log as a new entry". The payloads form one batch.
    private func append(_ proposal: Proposal) {
        let payloads = proposal.payloads
        for (place, payload) in payloads.enumerated() {
            log.append(
                Entry(
                    id: EntryID(term: term, index: log.lastIndex.next),
                    kind: proposal.kind(at: place),
                    continues: place < payloads.count - 1,
                    payload: payload,
                    after: log.lastChain
                )
            )
        }
    }

    // MARK: Results

    /// Reports the results of committed proposals. A proposal that waits for more copies does not block later ones.
    func settleProposals() {
        guard !proposals.isEmpty else { return }
        // Handle the proposals of earlier terms first. They have lower indexes, and each lane of waiting proposals must
        // stay in index order.
        for pending in proposals.popOrphaned(through: handedOut, in: log.term(at: handedOut) ?? .zero) {
            // An entry committed with the same term is the same entry (Log Matching). If the term differs, the proposal
            // can never be committed.
            if log.term(at: pending.indexes.lowerBound) == pending.term {
                settle(pending)
            } else {
                settled.append(.overwritten(pending.ticket))
            }
        }
        while let pending = proposals.popCurrent(through: handedOut) { settle(pending) }
        settleAwaitingCopies()
    }

    private func settle(_ pending: PendingProposals.Pending) {
        let copies = copies(of: pending.indexes.upperBound)
        guard copies >= pending.copies else { return proposals.awaitCopies(pending) }
        settled.append(.committed(pending.ticket, indexes: pending.indexes, copies: copies))
    }

    private func settleAwaitingCopies() {
        guard leadership?.copiesMayHaveGrown == true else { return }
        leadership?.copiesMayHaveGrown = false
        guard proposals.awaitingCount > 0 else { return }
        let held = (durableOnVoters + (isVoter ? [log.durableIndex] : [])).sorted(by: >)
        for pending in proposals.popAwaitingCopies(held: held) { settle(pending) }
    }

    /// The match indexes of the other voters, excluding the witness.
    var durableOnVoters: [LogIndex] {
        leadership.map { $0.peers.filter { $0.kind == .voter }.map(\.match) } ?? []
    }

    /// The minimum number of copies of a committed entry: a quorum, minus the witness, which stores no messages.
    private var copiesOfACommit: Int { max(1, quorum - membership.members.count { $0.kind == .witness }) }

    /// How many voters are known to have a committed entry on disk.
    private func copies(of index: LogIndex) -> Int {
        guard let leadership else { return copiesOfAnOrphan(at: index) }
        let isHere = isVoter && log.durableIndex >= index
        // A peer that has installed a snapshot matches the entries before it, but has them only with their carries.
        let needed = index <= carried.floor ? max(index, carried.lastCarry) : index
        return leadership.peers.count { $0.kind == .voter && $0.match >= needed } + (isHere ? 1 : 0)
    }

    /// A lower bound on the copies of an entry that this node proposed in an earlier term. The local copy counts if
    /// this node votes. The commit needed a quorum of the voters at that entry; the bound assumes one voter fewer,
    /// because this node may have missed a membership change. A witness holds no copy, and a force-promoted node may
    /// have committed the entry alone.
    private func copiesOfAnOrphan(at index: LogIndex) -> Int {
        let membership = memberships.membership(at: index)
        let tookQuorum = membership.epoch == epoch || index <= committedLeading
        let fewest = tookQuorum ? (membership.voters.count - 1) / 2 + 1 : 1
        let isHere = membership.recognizes(identity) && membership[identity.id]?.kind == .voter
        let leaderVotes = leader.map { membership[$0]?.kind == .voter } ?? false
        let isOnLeaderToo = isHere && leaderVotes && index > committedLeading
        return max(isOnLeaderToo ? 2 : 1, fewest - membership.members.count { $0.kind == .witness })
    }
}
