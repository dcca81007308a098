import TandemFormat

/// Membership changes: one voter at a time, effective as soon as the entry is appended (dissertation chapter 4).
extension RaftNode {
    /// The membership at `index`, even if that entry was compacted. Never returns a later membership (E5).
    package func membership(at index: LogIndex) -> Membership { memberships.membership(at: index) }

    /// Whether this node counts towards a quorum. True for a witness too.
    var isVoter: Bool { ownKind != nil && ownKind != .learner }

    var isWitness: Bool { ownKind == .witness }

    /// Whether this leader must raise the cluster's format before the shell proposes anything. That need not wait for
    /// the commit, because no later entry commits without it.
    package var awaitsFormat: Bool { role == .leader && membership.format < settings.formatMin }

    // MARK: The log

    /// Appends an entry and applies the membership that it carries, if any.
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

    /// Nil if the payload is invalid, belongs to another cluster, or has an unsupported format.
    func decodedMembership(_ entry: Entry) -> Membership? {
        guard let (membership, cluster) = try? MembershipCoding.decode(entry.payload), cluster == self.cluster,
            membership.format <= settings.reads
        else { return nil }
        return membership
    }

    // MARK: Changes

    func changeMembership(_ ticket: Ticket, _ change: MembershipChange) {
        let next: Membership
        do {
            next = try membership(after: change)
        } catch {
            return settled.append(.rejected(ticket, error))
        }
        appendMembership(next, for: ticket)
    }

    /// Why a learner that keeps asking to become a voter, or that was one before a promotion, is not one yet.
    func voterRefusal(of peer: Progress) -> MembershipChange.Refusal? {
        guard !peer.isVoter, let last = peer.lastVoterRefusal else { return nil }
        return now < last.time + settings.stallTimeout ? last.reason : nil
    }

    /// - Parameter ticket: the request that caused the change; nil if the leader started it itself.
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
        // E1: a leader must commit an entry of its own term before it appends a membership (Ongaro, raft-dev, 2015).
        // E2: the previous change must also be committed (dissertation §4.1).
        guard isLeaderReady, memberships.latest.index <= commit else { throw .change(.unsettled) }
        let next: Membership
        do throws(MembershipChange.Refusal) {
            next = try membership.changed(by: change)
            // C15: a removed node can rejoin only as a new incarnation, because peers ignore the old one permanently.
            if case .add(let member) = change, memberships.everIncluded(member.incarnation) {
                throw .duplicateMember
            }
            if case .makeVoter(let learner) = change {
                try requireCaughtUp(learner, leadership)
                if next.quorum > membership.quorum { try requireNameIsFree(for: learner, leadership) }
            }
            if case .remove(let id) = change, next.isOneNodeAndAWitness, isAvailable(id, leadership) {
                throw .witnessRules
            }
        } catch {
            if case .makeVoter(let learner) = change {
                leadership.peers.first { $0.id == learner }?.lastVoterRefusal = (error, now)
            }
            throw .change(error)
        }
        // Without a quorum of the new voters, the change could never be committed.
        let available = next.voters.count { isAvailable($0.id, leadership) }
        guard available >= next.quorum, isQuorumAvailable, canCommit(leadership) else { throw .noQuorum }
        // A voter with a full or hung disk still responds. If the new quorum needed it, nothing could commit any more,
        // not even the change that would undo this one.
        let stuck = leadership.peers.filter { peer in
            isAvailable(peer) && isStuck(peer, leadership) && next.voters.contains { $0.id == peer.id }
        }
        if let peer = stuck.first, available - stuck.count < next.quorum {
            throw .change(.lagging(peer.id, entries: peer.match.distance(to: log.lastIndex)))
        }
        return next
    }

    private func isAvailable(_ member: NodeID, _ leadership: Leadership) -> Bool {
        member == identity.id || leadership.peers.contains { $0.id == member && isAvailable($0) }
    }

    /// Whether the peer stores no entries, or is so far behind that a pair commits without it.
    private func isStuck(_ peer: Progress, _ leadership: Leadership) -> Bool {
        let isOutOfSync = leadership.backup?.id == peer.id && leadership.backup?.isOut == true
        return isOutOfSync || peer.lag.stall(at: now) >= settings.degradeAfter
    }

    /// E7: a lagging new voter could block all commits.
    private func requireCaughtUp(_ learner: NodeID, _ leadership: Leadership) throws(MembershipChange.Refusal) {
        guard let peer = leadership.peers.first(where: { $0.id == learner }) else { throw .unknownMember }
        let lag = peer.match.distance(to: log.lastIndex)
        // Dissertation §4.2.1: the last round "lasts less than an election timeout".
        let isClose = peer.hasCaughtUp(within: settings.electionTimeout, settings, now: now)
        guard isAvailable(peer), lag == 0 || isClose else { throw .lagging(learner, entries: lag) }
    }

    /// If the learner may reuse a removed member's name, waits until every voter has that removal. A voter that lacks
    /// it does not vote for the new incarnation, so a quorum that needs both of them might elect no leader.
    ///
    /// That matters only if the quorum grows. Otherwise every former quorum remains one, and the new voter can only
    /// help. Waiting for a dead voter would then leave the cluster one failure short of an outage.
    private func requireNameIsFree(for learner: NodeID, _ leadership: Leadership) throws(MembershipChange.Refusal) {
        guard let member = membership[learner], let start = memberships.nameIsFree(for: learner, member.incarnation)
        else { return }
        for other in leadership.peers where other.isVoter && other.match < start {
            throw .lagging(other.id, entries: other.match.distance(to: log.lastIndex))
        }
    }

    // MARK: Applying a change

    /// E3: the voters, the quorum size and the peers all derive from the same membership.
    func membershipChanged() {
        peersChanged = true
        haltIfPayloadsAreMissing()
        guard let leading = leadership else { return }
        let before = leading.peers
        leading.peers = membership.members.filter { $0.id != identity.id }.map { member in
            // A9: keep a peer's progress when its kind changes.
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
            // Assume that the witness has been sent every entry so far.
            leading.backup?.sentToWitness(through: log.lastIndex)
        }
        leading.copiesMayHaveGrown = true
        // A13: a smaller quorum may already be enough for pending entries and reads.
        advanceLeaderCommit()
        confirmReads()
    }

    /// Halts this node if it must store messages but its log lacks payloads. This happens if a leader with a compacted
    /// log adds a former witness.
    func haltIfPayloadsAreMissing() {
        guard memberships.lacksPayloads(of: identity) else { return }
        halt(
            .payloadsMissing,
            "this node was a witness and stored no messages; restart it with an empty data directory"
        )
    }

    // MARK: Leaving

    /// E6: until its removal is committed "a leader can manage a cluster that does not include itself; it replicates
    /// log entries but does not count itself in majorities" (dissertation §4.2.2). It then transfers leadership, or
    /// steps down if there is no successor.
    func endLeadership() {
        guard leadership != nil, !isVoter, memberships.latest.index <= commit, transfer == nil else { return }
        guard let target = successor(nil) else { return becomeFollower() }
        transfer = LeadershipTransfer(ticket: nil, target: target, end: now + settings.electionTimeout)
    }

    /// Whether a member's removal is committed. Its requests are rejected, and the reply may give the reason.
    package func hasRemoved(_ member: MemberIdentity) -> Bool { memberships.hasRemoved(member, commit: commit) }

    /// Whether the sender was removed, even if the removal has been compacted from this log.
    ///
    /// Only members request votes, and their logs contain the entry that added them. If the sender's last entry is
    /// committed here and the sender is not a member, it has been removed.
    package func hasRemoved(_ sender: MemberIdentity, sending request: RPCRequest, in theirs: Epoch) -> Bool {
        guard case .requestVote(let vote) = request else { return hasRemoved(sender) }
        // Answer a membership probe with "removed" only within the same epoch. A forced promotion drops the witness,
        // but an operator may still choose to continue with the old epoch.
        if hasRemoved(sender) { return !vote.isAsMember || theirs == epoch }
        guard theirs == epoch, vote.lastEntry > .zero, vote.lastEntry.index <= commit else { return false }
        return !memberships.inForce(commit: commit).contains { $0.membership.recognizes(sender) }
    }

    /// Asks peers whether this node is still a member, while no leader is known. Learners and witnesses don't campaign,
    /// so they would otherwise never learn of a missed removal. The probe also lets the primary find a node that moved.
    /// Learners are not asked, because without a leader they could mistake a stale copy of a node for the original.
    func askWhetherRemoved() {
        guard !ignoresPeers, membership.recognizes(identity) else { return }
        // Send the last committed entry only if this node was a member at that entry. Otherwise a peer could wrongly
        // conclude that this node was removed.
        let isKnown = memberships.membership(at: commit).recognizes(identity)
        let last = isKnown ? log.term(at: commit).map { EntryID(term: $0, index: commit) } : nil
        let question = RequestVote.asMember(lastEntry: last ?? .zero)
        for voter in membership.voters where voter.id != identity.id {
            announcements.append(.request(.requestVote(question), to: voter.id))
        }
    }

    /// C15: handles a member's report that this node was removed. This node then never campaigns or leads, even after a
    /// promotion. The removal entry in its own log is not enough, because it may not know that the entry is committed.
    func handleRemoval(from sender: MemberIdentity) {
        guard membership.recognizes(sender), isMember, !ignoresPeers else { return }
        removedBy = sender.id
        cancelTransfer()
        becomeFollower()
    }

    /// Whether this node ignores all peers until it restarts.
    var ignoresPeers: Bool { divergence != nil || removedBy != nil || provenDifference != nil || isPromoting }

    /// E6: a follower may learn of its leader's removal before the leadership transfer. It still accepts that leader's
    /// requests in the same term.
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

    /// The notices for a former leader that removed itself and may not know whether its last entries committed. The new
    /// term's first entry proves that they did. Nodes dropped by a forced promotion get no notice, because an operator
    /// may still choose to continue with them.
    func noticesToPredecessor(from start: LogIndex) -> [RemovalNotice] {
        guard log.term(at: memberships.latest.index) == log.lastEntry.term,
            let previous = memberships.previous?.membership, previous.epoch == membership.epoch
        else { return [] }
        return previous.members.filter { membership[$0.id] == nil }.map {
            RemovalNotice(member: $0, next: start, last: start)
        }
    }

    /// Notifies removed members once the removal commits. Each reachable one gets a single append with its missing
    /// entries. Delivery is best effort: it only keeps the removed node from campaigning.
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

    /// The nodes that this node needs connections to, sorted by name.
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
    /// The last entry to send: the removal or a later entry.
    let last: LogIndex
}
