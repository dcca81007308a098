/// Membership changes: one voter at a time, in force as soon as their entry is in the log (dissertation chapter 4).
extension RaftNode {
    /// The membership at an entry, which may have been trimmed away. Never a later one (E5).
    package func membership(at index: LogIndex) -> Membership { memberships.membership(at: index) }

    /// Whether this node votes, and its copy counts.
    var isVoter: Bool { ownKind != nil && ownKind != .learner }

    var isWitness: Bool { ownKind == .witness }

    // MARK: The log

    /// Every entry is added to the log here, so that no membership is missed.
    func appendToLog(_ entry: Entry) {
        log.append(entry)
        guard entry.kind == .membership else { return }
        guard let membership = decodedMembership(entry) else {
            preconditionFailure("entry \(entry.id) holds no membership of cluster \(cluster)")
        }
        memberships.append(MembershipVersion(index: entry.index, membership: membership))
        membershipChanged()
    }

    func truncateLog(after index: LogIndex) {
        log.truncate(after: index)
        if memberships.truncate(after: index) { membershipChanged() }
    }

    /// Nil if the bytes are not a membership that a leader of this cluster wrote.
    func decodedMembership(_ entry: Entry) -> Membership? {
        guard let (membership, cluster) = try? MembershipCoding.decode(entry.payload), cluster == self.cluster,
            membership.format <= settings.reads
        else { return nil }
        return membership
    }

    // MARK: Changing it

    func changeMembership(_ ticket: Ticket, _ change: MembershipChange) {
        let next: Membership
        do {
            next = try membership(after: change)
        } catch {
            return settled.append(.rejected(ticket, error))
        }
        appendMembership(next, for: ticket)
    }

    /// - Parameter ticket: the request behind the change; nil if the leader makes it by itself.
    func appendMembership(_ next: Membership, for ticket: Ticket?) {
        let entry = Entry(
            id: EntryID(term: term, index: log.lastIndex.next),
            kind: .membership,
            payload: MembershipCoding.encode(next, cluster: cluster),
            after: log.lastChain
        )
        appendToLog(entry)
        guard let ticket else { return }
        proposals.append(
            PendingProposals.Pending(
                ticket: ticket,
                indexes: entry.index...entry.index,
                term: term,
                copies: 1,
                bytes: entry.footprint
            )
        )
    }

    func membership(after change: MembershipChange) throws(Rejection) -> Membership {
        guard let leadership else { throw .notLeader(leader: election.leader) }
        guard transfer == nil else { throw .transferring }
        // E1: a leader appends no membership before it has committed an entry of its own term (Ongaro, raft-dev, 2015).
        // E2: nor before the last one is committed (dissertation §4.1).
        guard isLeaderReady, memberships.latest.index <= commit else { throw .change(.unsettled) }
        let next: Membership
        do throws(MembershipChange.Refusal) {
            next = try membership.changed(by: change)
            // C15: a removed incarnation is ignored for good, and its log may hold what its new kind must not. It can
            // come back only as a new incarnation.
            if case .add(let member) = change, memberships.everHad(member.incarnation) {
                throw .duplicateMember
            }
            if case .makeVoter(let learner) = change { try requireCaughtUp(learner, leadership) }
            if case .remove(let id) = change, next.isOneNodeAndAWitness, isAvailable(id, leadership) {
                throw .witnessRules
            }
        } catch {
            throw .change(error)
        }
        // Without a quorum of the new voters, the change could never be committed.
        let available = next.voters.count { isAvailable($0.id, leadership) }
        guard available >= next.quorum, isQuorumAvailable, canCommit(leadership) else { throw .noQuorum }
        return next
    }

    private func isAvailable(_ member: NodeID, _ leadership: Leadership) -> Bool {
        member == identity.id || leadership.peers.contains { $0.id == member && isAvailable($0) }
    }

    /// E7: a new voter that lacks entries could hold up every commit.
    private func requireCaughtUp(_ learner: NodeID, _ leadership: Leadership) throws(MembershipChange.Refusal) {
        guard let peer = leadership.peers.first(where: { $0.id == learner }) else { throw .unknownMember }
        let lag = peer.match.distance(to: log.lastIndex)
        // Dissertation §4.2.1: the last round "lasts less than an election timeout".
        let isRecent = peer.catchUp.currentAsOf.map { now < $0 + settings.electionTimeout } ?? false
        let window = settings.appendEntriesMax * settings.appendsInFlightMax
        guard isAvailable(peer), lag == 0 || (isRecent && lag <= window) else { throw .lagging(learner, entries: lag) }
        // A voter whose log still ends where another incarnation had this name would not vote for the new one.
        guard let start = memberships.nameIsFree(for: learner, peer.incarnation) else { return }
        for other in leadership.peers where other.isVoter && other.match < start {
            throw .lagging(other.id, entries: other.match.distance(to: log.lastIndex))
        }
    }

    // MARK: Its effects

    /// E3: who is counted, how many make a quorum, and who is sent to all follow from the one membership.
    func membershipChanged() {
        peersChanged = true
        haltIfPayloadsAreMissing()
        guard let leading = leadership else { return }
        let before = leading.peers
        leading.peers = membership.members.filter { $0.id != identity.id }.map { member in
            // A9: what is known of a peer stays, whatever kind of member it becomes.
            guard let known = before.first(where: { $0.id == member.id && $0.incarnation == member.incarnation })
            else { return Progress(member, next: log.lastIndex, lastContact: nil) }
            known.kind = member.kind
            return known
        }
        leading.removalNotices =
            leading.removalNotices.filter { membership[$0.member.id] == nil } + removalNotices(before)
        let backup = isVoter ? Leadership.backup(among: leading.peers, settings: settings, now: now) : nil
        if backup?.id != leading.backup?.id {
            leading.backup = backup
            // The witness may have been sent any entry so far.
            leading.backup?.sentToWitness(through: log.lastIndex)
        }
        leading.copiesMayHaveGrown = true
        // A13: with fewer voters, fewer make a quorum, so waiting entries and reads may be done already.
        advanceLeaderCommit()
        confirmReads()
    }

    /// Stops this node if it must hold messages that its log lacks. A leader whose log was trimmed may not know that it
    /// adds a former witness.
    func haltIfPayloadsAreMissing() {
        guard memberships.lacksPayloads(of: identity) else { return }
        halt(
            .payloadsMissing,
            "this node was a witness and stored no messages; restart it with an empty data directory"
        )
    }

    // MARK: Leaving

    /// E6: until its removal is committed "a leader can manage a cluster that does not include itself; it replicates
    /// log entries but does not count itself in majorities" (dissertation §4.2.2). Then it hands over, or steps down
    /// where nobody can take over.
    func endLeadership() {
        guard leadership != nil, !isVoter, memberships.latest.index <= commit, transfer == nil else { return }
        guard let target = successor(nil) else { return becomeFollower() }
        transfer = LeadershipTransfer(ticket: nil, target: target, end: now + settings.electionTimeout)
    }

    /// Whether a member was removed for good. It is ignored, and may be told why.
    package func hasRemoved(_ member: MemberIdentity) -> Bool { memberships.hasRemoved(member, commit: commit) }

    /// Whether the sender of this request was removed for good, even if this log no longer says so.
    ///
    /// Only members ask for votes, and their logs have the entry that admitted them. If that entry is committed here
    /// and the sender is no member, it was removed since.
    package func hasRemoved(_ sender: MemberIdentity, sending request: RPCRequest, in theirs: Epoch) -> Bool {
        guard case .requestVote(let vote) = request else { return hasRemoved(sender) }
        // A node that only asks whether it is a member believes its own epoch only. A promotion leaves the witness out,
        // and an operator may yet continue with the other nodes instead.
        if hasRemoved(sender) { return !vote.isAsMember || theirs == epoch }
        guard theirs == epoch, vote.lastEntry > .zero, vote.lastEntry.index <= commit else { return false }
        return !memberships.inForce(commit: commit).contains { $0.membership.recognises(sender) }
    }

    /// Learners and witnesses don't campaign, so they would never be told that they were removed while they were away.
    /// While they hear of no leader, they ask. The primary finds them by that, if they have moved. Learners are not
    /// asked: one that knows no leader would take an older copy of a node for the node.
    func askWhetherRemoved() {
        guard !hasStopped, membership.recognises(identity) else { return }
        // The entry that admitted this node may never have been committed: then it was not removed.
        let isKnown = memberships.membership(at: commit).recognises(identity)
        let last = isKnown ? log.term(at: commit).map { EntryID(term: $0, index: commit) } : nil
        let question = RequestVote.asMember(lastEntry: last ?? .zero)
        for voter in membership.voters where voter.id != identity.id {
            announcements.append(.request(.requestVote(question), to: voter.id))
        }
    }

    /// C15: a node that was removed while it was away asks for votes in vain, until a member tells it why. From then on
    /// it neither campaigns nor leads, whatever its own log says, even if it was promoted since. Its log may have the
    /// removal, but after a start it does not know that it is committed.
    func handleRemoval(from sender: MemberIdentity) {
        guard membership.recognises(sender), isMember, !hasStopped else { return }
        removedBy = sender.id
        cancelTransfer()
        becomeFollower()
    }

    /// Whether this node ignores everybody until it is started again.
    var hasStopped: Bool { divergence != nil || removedBy != nil || stopped != nil }

    /// E6: a follower may know of its leader's removal before that leader has handed over. The leader is still heard in
    /// its own term.
    func isOutgoingLeader(_ sender: MemberIdentity, _ request: RPCRequest) -> Bool {
        request.isFromLeader && election.leader == sender.id && request.term == term && membership[sender.id] == nil
            && hasRemoved(sender)
    }

    private func removalNotices(_ before: [Progress]) -> [RemovalNotice] {
        guard let previous = memberships.previous?.membership else { return [] }
        return before.compactMap { peer in
            guard membership[peer.id] == nil, let member = previous[peer.id], isAvailable(peer) else { return nil }
            return RemovalNotice(member: member, next: peer.match.next, last: memberships.latest.index)
        }
    }

    /// A leader that removed itself may lose its office before it knows what became of its last entries. Its successor
    /// no longer counts it as a member, but tells it by the first entry of the new term: whatever is before that is
    /// committed too. Whom a promotion left out is told nothing: an operator may yet go on with those instead.
    func noticesToPredecessor(from start: LogIndex) -> [RemovalNotice] {
        guard log.term(at: memberships.latest.index) == log.lastEntry.term,
            let previous = memberships.previous?.membership, previous.epoch == membership.epoch
        else { return [] }
        return previous.members.filter { membership[$0.id] == nil }.map {
            RemovalNotice(member: $0, next: start, last: start)
        }
    }

    /// Tells removed members so, once that is committed: each is sent one append with the entries it lacks, if it can
    /// be reached. Nothing depends on its arrival, but a node that knows of its removal does not campaign.
    func sendRemovalNotices() {
        guard let leading = leadership, leading.removalNotices.contains(where: { $0.last <= commit }) else { return }
        for removalNotice in leading.removalNotices where removalNotice.last <= commit {
            if let append = lastAppend(removalNotice) {
                announcements.append(.request(.appendEntries(append), to: removalNotice.member.id))
            }
        }
        leadership?.removalNotices.removeAll { $0.last <= commit }
        peersChanged = true
    }

    private func lastAppend(_ removalNotice: RemovalNotice) -> AppendEntries? {
        guard removalNotice.next >= log.firstInMemory, let previousTerm = log.term(at: removalNotice.next.previous)
        else { return nil }
        var entries = log.batches(
            from: removalNotice.next,
            through: removalNotice.last,
            entriesMax: settings.appendEntriesMax,
            bytesMax: settings.appendBytesMax
        )
        guard entries.last?.index == removalNotice.last else { return nil }
        if removalNotice.member.kind == .witness { entries = entries.map(\.withoutPayload) }
        return AppendEntries(
            term: term,
            previous: EntryID(term: previousTerm, index: removalNotice.next.previous),
            previousChain: log.chain(at: removalNotice.next.previous),
            entries: entries,
            commit: removalNotice.last
        )
    }

    // MARK: Peers

    /// The nodes that this one must be able to send to, sorted by name.
    package var peers: [Membership.Member] {
        let members = membership.members.filter { $0.id != identity.id }
        guard let removalNotices = leadership?.removalNotices, !removalNotices.isEmpty else { return members }
        return Membership(members + removalNotices.map(\.member).filter { membership[$0.id] == nil }).members
    }
}

/// A pending notification to a member that it was removed.
struct RemovalNotice: Hashable, Sendable {
    let member: Membership.Member
    /// The first entry that the member is not known to have.
    let next: LogIndex
    /// The last entry that the member is told: the one that removes it, or one after that.
    let last: LogIndex
}
