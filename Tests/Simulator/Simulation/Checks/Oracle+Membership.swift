import TandemRaft
import TandemReplica

// Membership checks: each node uses the membership in its own log, and all converge on the committed one.
extension Oracle {
    /// The committed membership, and every later membership that is in some node's log.
    var possibleMemberships: [Membership] {
        let settled = committed.memberships[committed.memberships.count - 1]
        let known = records.flatMap { $0.stored.memberships + $0.written.memberships }
        // Include later memberships. The filter below drops those from a former epoch, which will be truncated.
        let possible = known.filter { $0.index > settled.index }
        // The committed membership is empty until the first entry is committed.
        return ([settled.membership] + possible.map(\.membership)).filter { $0 != .empty && $0.epoch == epoch }
    }

    /// The machine that runs the node with this identity.
    func number(of member: Membership.Member) -> Int? {
        machines.firstIndex { $0.id == member.id && $0.incarnation == member.incarnation }
    }

    func isHeldByQuorum(_ id: EntryID, of membership: Membership) -> Bool {
        let holders = membership.voters.count { voter in
            number(of: voter).map { records[$0].holds(id) } ?? false
        }
        return membership != .empty && holders >= membership.quorum
    }

    /// The machines that count as copies: all data-holding voters at this entry or later, according to this node's log.
    func voters(since index: LogIndex, by replica: SimulatedReplica) -> [Int] {
        let written = records[replica.machine.number].written
        let first = written.memberships.lastIndex { $0.index <= index } ?? 0
        let members = written.memberships[first...].flatMap { $0.membership.members.filter { $0.kind == .voter } }
        return Set(members.compactMap(number)).sorted()
    }

    /// Raft §6: a node uses the latest membership in its log, committed or not, and reverts to the previous one if that
    /// entry is truncated (E4).
    func checkMembership(of replica: SimulatedReplica) {
        let written = records[replica.machine.number].written
        if replica.node.membership != written.membership {
            violation(
                .membershipDiffers,
                "\(replica.machine.id) goes by \(replica.node.membership.members.map(\.id)), its log by "
                    + "\(written.membership.members.map(\.id))"
            )
        }
        checkDivergence(of: replica)
        if let teller = replica.node.removedBy, !hasRemoved(replica.machine.identity) {
            blame(replica, .membershipDiffers, "believes \(teller) that it was removed")
        }
    }

    /// Whether the member was removed in this timeline, or in a later epoch that the node does not know.
    private func hasRemoved(_ identity: MemberIdentity) -> Bool {
        !committed.membership.recognizes(identity) || children.contains { $0.hasRemoved(identity) }
    }

    /// Records a written membership entry. Only the first write is checked.
    func note(_ membership: Membership, _ id: EntryID, by replica: SimulatedReplica) {
        guard memberships[id] == nil else { return }
        memberships[id] = membership
        let former = records[replica.machine.number].written.formerMembership ?? .empty
        // The first membership of a cluster has no predecessor.
        guard replica.node.role == .leader, former != .empty else { return }
        // E1, E2: the previous change must be committed, so that all possible leaders start from it.
        let written = records[replica.machine.number].written
        let commit = replica.node.commit
        let isSettled = written.memberships.dropLast().last.map {
            // Entries that the leader has just committed are checked later.
            $0.index <= commit && ($0.index > committed.last || committed.membership(at: $0.index) == $0.membership)
        }
        let hasCommitted = (committed.entry(at: commit) ?? written.entry(at: commit))?.id.term == id.term
        if isSettled != true || !hasCommitted {
            blame(replica, .changeTooSoon, "begins change \(id) before the last is settled")
        }
        if !Self.quorumsIntersect(former, membership) {
            blame(replica, .changeTooSoon, "begins change \(id): old and new quorums may be apart")
        }
    }

    /// Whether every quorum of `one` shares a voter with every quorum of `other` (dissertation §4.1).
    static func quorumsIntersect(_ one: Membership, _ other: Membership) -> Bool {
        let voters = Set(one.voters.map(\.incarnation)), others = Set(other.voters.map(\.incarnation))
        return one.quorum + other.quorum > voters.union(others).count
    }

    /// §5.2: a leader has the votes of a majority of the membership in its own log.
    func checkElection(of replica: SimulatedReplica) {
        let (term, membership) = (replica.node.term, replica.node.membership)
        let given = membership.voters.count { voter in
            number(of: voter).map { votes[Vote(voter: $0, term: term)] == replica.machine.id } ?? false
        }
        if given < membership.quorum {
            blame(replica, .electedWithoutQuorum, "leads in term \(term) with \(given) votes")
        }
    }

    // MARK: Responses to operators

    /// Checks that a change reported as successful is committed at this index.
    func changed(_ call: AdministrationCall, at index: LogIndex, by replica: SimulatedReplica) {
        guard let id = call.entry, index == id.index, committed.entry(at: index)?.id == id else {
            return blame(replica, .operatorMisled, "reports \(index) done, which is not the change")
        }
        reached(call.update, at: index, by: replica)
    }

    /// Records a change that was reported as failed. It must never be committed.
    func refused(_ call: AdministrationCall) {
        if let id = call.entry, chains[id] != nil { refusedChanges.append(id) }
    }

    /// Checks that the committed membership at this index reflects an update that was reported as complete.
    func reached(_ update: MemberUpdate, at index: LogIndex, by replica: SimulatedReplica) {
        let isPresent = committed.membership(at: index)?.members.contains {
            $0.incarnation == update.incarnation && $0.kind == (update.kind ?? $0.kind)
                && $0.url == (update.url ?? $0.url)
        }
        if isPresent == update.isRemoval {
            blame(replica, .operatorMisled, "wrongly reports \(update) as complete at \(index)")
        }
    }

    func concludeChanges() {
        for id in refusedChanges where committed.entry(at: id.index)?.id == id {
            violation(.operatorMisled, "the change \(id) was reported as not made, and is committed")
        }
    }
}
