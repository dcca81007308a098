import TandemRaft

// Checks the five rules of a pair with a witness (`BackupSyncState`) against the disks and the leader's view. Raft is
// safe without these rules. They keep a voter electable, and ensure that the reported copies exist.
extension Oracle {
    /// The machines of a pair that this replica leads.
    private struct Pair {
        var leader: Int
        var backup: Int
        var witness: Int
        /// The backup as the leader sees it.
        var seen: RaftStatus.Peer
        var status: RaftStatus
    }

    private func pair(ledBy replica: SimulatedReplica) -> Pair? {
        let members = replica.node.membership.members
        guard replica.node.role == .leader, let witness = members.first(where: { $0.kind == .witness })
        else { return nil }
        let voters = members.filter { $0.kind == .voter }
        let status = replica.node.status
        guard voters.count == 2, voters.contains(where: { $0.id == replica.machine.id }),
            let backup = voters.first(where: { $0.id != replica.machine.id }),
            let seen = status.peers.first(where: { $0.id == backup.id })
        else { return nil }
        return Pair(
            leader: replica.machine.number,
            backup: replica.world.machine(of: backup.identity).number,
            witness: replica.world.machine(of: witness.identity).number,
            seen: seen,
            status: status
        )
    }

    // MARK: The witness

    /// A witness must always be a follower.
    func checkWitness(_ replica: SimulatedReplica) {
        if replica.machine.kind == .witness, replica.node.role != .follower {
            violation(.witnessActs, "witness \(replica.machine.id) is a \(replica.node.role.rawValue)")
        }
    }

    /// A witness stores client entries without their payloads, and all other entries in full.
    func checkWritten(_ persist: Persist, byWitness replica: SimulatedReplica) {
        for entry in persist.entries {
            let holdsMessage = entry.kind.holdsClientData && !(entry.payloadElsewhere && entry.payload.isEmpty)
            if holdsMessage || (entry.kind == .membership && entry.payload.isEmpty) {
                violation(.witnessPayload, "witness \(replica.machine.id) is to write \(entry.id) as it must not")
            }
        }
    }

    /// Rule 1: some data-holding voter is always up to date enough to get the witness's vote.
    func checkElectable(beside replica: SimulatedReplica) {
        // Tolerance: a joining witness is not checked while it replays memberships that don't include it.
        guard replica.node.membership.recognizes(replica.machine.identity) else { return }
        let last = lastStored(on: replica.machine.number)
        let voters = replica.node.membership.members.filter { $0.kind == .voter }
            .map { replica.world.machine(of: $0.identity).number }
        // Tolerance: the witness may be ahead once a voter has lost its disk, because that disk may have had the
        // entries.
        guard !voters.contains(where: { records[$0].isForgotten }) else { return }
        if !voters.contains(where: { lastStored(on: $0) >= last }) {
            violation(.witnessAhead, "witness \(replica.machine.id) has \(last) on disk, which no voter has")
        }
    }

    // MARK: Replication to the witness

    /// Rule 1: the witness gets only entries that are on the leader's disk. While the backup is in sync, they must also
    /// be committed. Rules 4 and 5: the witness gets nothing until the backup has this term's no-op or is out of sync.
    func sendingToWitness(through last: LogIndex, by replica: SimulatedReplica) {
        let id = replica.machine.id
        guard records[replica.machine.number].stored.reaches(last) else {
            return violation(.witnessAhead, "\(id) is to send the witness entry \(last), which it has not on disk")
        }
        guard let pair = pair(ledBy: replica) else { return }
        watchPair(of: replica)
        pairs[pair.leader]?.sent(through: last)
        guard !pair.status.isDegraded else { return }
        if last > pair.status.commit {
            violation(.witnessAhead, "\(id) sends the witness entry \(last), not committed, beside a backup that is in")
        }
        if let start = pairs[pair.leader]?.start, !records[pair.backup].reaches(start) {
            violation(.backupMisjudged, "\(id) sends the witness entry \(last) before it knows how its backup stands")
        }
    }

    // MARK: Commits

    /// Rule 2: a commit needs both voters. While the backup is out of sync, the leader and the witness suffice.
    func checkCommit(ofPair replica: SimulatedReplica) {
        guard let pair = pair(ledBy: replica),
            let id = records[pair.leader].written.entry(at: pair.status.commit)?.id
        else { return }
        let isOlder = pairs[pair.leader].map { $0.term == pair.status.term && $0.isOlder(id) } ?? false
        let others = pair.status.isDegraded || isOlder ? [pair.backup, pair.witness] : [pair.backup]
        if !records[pair.leader].stored.holds(id) || !others.contains(where: { records[$0].holds(id) }) {
            let backupState = pair.status.isDegraded ? "out" : "in"
            violation(
                .committedWithoutBackup,
                "\(replica.machine.id), its backup \(backupState), commits \(id); on disk the leader has "
                    + "\(lastStored(on: pair.leader)), the backup \(lastStored(on: pair.backup)), the witness "
                    + "\(lastStored(on: pair.witness))"
            )
        }
    }

    // MARK: The backup's sync state

    /// Updates the pair's tracker. Called after an election and after each `Ready`, when the leader evaluates its
    /// backup.
    func watchPair(of replica: SimulatedReplica) {
        let number = replica.machine.number
        guard let pair = pair(ledBy: replica) else {
            pairs[number] = nil
            return
        }
        var watch =
            pairs[number].flatMap { $0.term == pair.status.term ? $0 : nil }
            ?? PairTracker(term: pair.status.term, start: pair.status.last.index, began: replica.now)
        watch.note(pair.seen, last: pair.status.last.index, now: replica.now)
        let wasDegraded = watch.isDegraded
        watch.isDegraded = pair.status.isDegraded
        pairs[number] = watch
        if watch.isDegraded, !wasDegraded, !watch.isOut(pair.seen, replica.world.settings, now: replica.now) {
            blame(replica, .backupMisjudged, "goes on without its backup: \(pair.seen), \(watch)")
        }
        // Rule 4: a backup that is back in sync must be electable if this leader fails.
        if !watch.isDegraded, wasDegraded, !records[pair.backup].reaches(watch.goal) {
            violation(
                .backupMisjudged,
                "\(replica.machine.id) takes its backup for in, which has \(lastStored(on: pair.backup)) on disk; "
                    + "\(watch.goal) was sent to the witness"
            )
        }
    }

    /// At the end of a turn, the leader must not be waiting for an out-of-sync backup or for the witness.
    func judgePair(of replica: SimulatedReplica) {
        watchPair(of: replica)
        guard let pair = pair(ledBy: replica), let watch = pairs[pair.leader] else { return }
        if !watch.isDegraded, watch.isOut(pair.seen, replica.world.settings, now: replica.now) {
            blame(replica, .backupMisjudged, "waits for its backup: \(pair.seen), \(watch)")
        }
        // F11: entries that both voters have are committed without the witness.
        let both = min(pair.status.durable, pair.seen.match)
        let commit = pair.status.commit
        if pair.status.membershipIndex <= commit, commit < both,
            records[pair.leader].written.entry(at: both)?.id.term == pair.status.term
        {
            blame(replica, .witnessAwaited, "and its backup have \(both) on disk; committed is only \(commit)")
        }
    }
}
