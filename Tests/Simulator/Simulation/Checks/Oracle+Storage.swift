import TandemRaft
import TandemReplica
import TandemStorage

// Checks what nodes write, and what is on disk after a crash.
extension Oracle {
    func handedOut(_ persist: Persist, by replica: SimulatedReplica) {
        let number = replica.machine.number
        if persist.token.rawValue != records[number].lastToken.rawValue + 1 {
            blame(replica, .writesOutOfOrder, "goes from write \(records[number].lastToken) to \(persist.token)")
        }
        records[number].lastToken = persist.token
        if let snapshot = persist.install { check(snapshot, by: replica) }
        if let index = persist.truncateAfter, index < records[number].handedOut {
            blame(replica, .appliedDifferently, "cuts its log after \(index), which is applied")
        }
        records[number].written.apply(persist)
        records[number].unsynced.append(persist)
        for entry in persist.entries {
            recordEntry(entry.id, entry.chain)
            if let membership = entry.decodedMembership { note(membership, entry.id, by: replica) }
        }
        if replica.machine.kind == .witness { checkWritten(persist, byWitness: replica) }
        replica.world.hash.mix(6)
        replica.world.hash.mix(number)
        replica.world.hash.mix(persist.token.rawValue)
        replica.world.hash.mix(UInt64(persist.entries.last?.chain.rawValue ?? 0))
        replica.world.hash.mix(persist.hardState?.term.rawValue ?? 0)
    }

    /// §5.3, Log Matching: entries with the same index and term are identical, and so are all earlier entries. The
    /// chain value identifies that entire prefix.
    private func recordEntry(_ id: EntryID, _ chain: ChainValue) {
        guard let known = chains.updateValue(chain, forKey: id), known != chain else { return }
        violation(.logMatching, "two histories end in entry \(id): \(known) and \(chain)")
    }

    /// §5.2: "Each server will vote for at most one candidate in a given term".
    func recordVote(of replica: SimulatedReplica, for candidate: NodeID, in term: Term) {
        let vote = Vote(voter: replica.machine.number, term: term)
        if let known = votes[vote], known != candidate {
            blame(replica, .oneVoteATerm, "votes for \(known) and \(candidate) in term \(term)")
        }
        votes[vote] = candidate
    }

    /// A snapshot must match the committed log.
    private func check(_ snapshot: Snapshot, by replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        guard let known = committed.entry(at: snapshot.last.index), known == (snapshot.last, snapshot.chain) else {
            return blame(replica, .appliedDifferently, "goes on from \(snapshot.last), never committed")
        }
        if snapshot.last.index <= record.handedOut {
            blame(replica, .appliedDifferently, "goes back to \(snapshot.last)")
        }
        // E5: a snapshot has exactly the membership that was committed at its index.
        if committed.membership(at: snapshot.last.index) != snapshot.membership {
            blame(replica, .membershipDiffers, "goes on from \(snapshot.last) with other members")
        }
        checkDiscardedLog(of: replica)
        record.handedOut = snapshot.last.index
    }

    /// Records that the log on disk was trimmed to this snapshot.
    func trimmed(_ base: StoredSnapshot, by replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        if base.entry.index > record.handedOut {
            blame(replica, .durableThingsLost, "folds away \(base.entry), which it has not applied")
        }
        record.stored.trim(through: base.entry)
        record.written.trim(through: base.entry)
    }

    /// Records that a log with lost entries was repaired with another member's snapshot.
    func restoredSnapshot(from base: StoredSnapshot, _ machine: Machine) {
        if committed.entry(at: base.entry.index).map({ $0 == (base.entry, base.chain) }) != true {
            violation(.appliedDifferently, "\(machine.id) goes on from \(base.entry), never committed")
        }
        records[machine.number].stored.trim(through: base.entry)
        records[machine.number].written.trim(through: base.entry)
        records[machine.number].handedOut = max(records[machine.number].handedOut, base.entry.index)
    }

    /// Records that these writes are durable.
    func persisted(_ batch: [Persist], by replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        for persist in batch {
            record.stored.apply(persist)
            if let hardState = persist.hardState {
                record.storedHardState = hardState
                if let vote = hardState.vote { recordVote(of: replica, for: vote, in: hardState.term) }
            }
        }
        record.unsynced.removeFirst(batch.count)
        let summary = replica.directory.log.summary
        let ours = record.stored.entry(at: record.stored.last)
        if let ours, ours != (summary.last, summary.lastChain) {
            blame(replica, .storageDiffers, "has \(summary.last) on disk instead of \(ours.id)")
        }
        if replica.machine.kind == .witness { checkElectable(beside: replica) }
        if replica.directory.hardState != record.storedHardState {
            blame(replica, .storageDiffers, "has \(replica.directory.hardState) on disk")
        }
    }

    /// Records a process exit. Its unsynced writes may or may not be on disk.
    func ended(_ replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        record.role = .follower
        record.commit = .zero
    }

    /// Checks the state that a process recovered from its disk.
    func recovered(_ machine: Machine, _ directory: DataDirectory) throws(StorageError) {
        let record = records[machine.number]
        let found: ShadowLog
        do throws(StorageError) {
            found = try ShadowLog(directory)
        } catch  where error.isCorruption {
            throw error
        } catch {
            return violation(.nodeCannotStart, "\(machine.id) can't read its log: \(error)")
        }
        // The last entry that unsynced writes can't have truncated.
        var certain = record.stored.last
        for persist in record.unsynced { certain = min(certain, persist.truncateAfter ?? certain) }
        let isReplaced = record.unsynced.contains { $0.install != nil }
        if !isReplaced, certain > found.base, let expected = record.stored.entry(at: certain),
            found.entry(at: certain).map({ $0 != expected }) ?? true
        {
            violation(
                .durableThingsLost,
                "\(machine.id) had \(expected.id) on disk and finds \(directory.log.summary.last)"
            )
        }
        let hardState = directory.hardState
        let states = [record.storedHardState] + record.unsynced.compactMap(\.hardState)
        if record.storedHardState != .initial, !states.contains(hardState) {
            violation(.durableThingsLost, "\(machine.id) had \(record.storedHardState) on disk and finds \(hardState)")
        }
        if let (id, chain) = found.entry(at: found.last) { recordEntry(id, chain) }
        // Bootstrap writes entry 1 before the replica starts.
        if let first = found.entry(at: 1)?.id { memberships[first] = found.membership(at: 1) }
        recordRestart(with: found.baseEntry)
        records[machine.number].stored = found
        records[machine.number].handedOut = max(found.base, directory.recovered.checkpoint?.entry.index ?? .zero)
        records[machine.number].written = found
        records[machine.number].storedHardState = hardState
        records[machine.number].unsynced = []
        records[machine.number].lastToken = PersistToken(0)
        records[machine.number].term = hardState.term
        records[machine.number].membership = nil
    }
}

extension ShadowLog {
    init(_ directory: DataDirectory) throws(StorageError) {
        let log = directory.log
        let summary = log.summary
        var terms: [Term] = []
        for (place, run) in summary.termRuns.enumerated() {
            let end =
                place + 1 < summary.termRuns.count ? summary.termRuns[place + 1].firstIndex : summary.last.index.next
            terms += [Term](repeating: run.term, count: run.firstIndex.distance(to: end))
        }
        let chains = try log.chains(summary.base.index...summary.last.index)
        let base = try Snapshot(directory: directory)
        var memberships = [MembershipVersion(index: summary.base.index, membership: base?.membership ?? .empty)]
        for index in summary.membershipIndexes {
            guard let membership = try log.entry(at: index).decodedMembership else { continue }
            memberships.append(MembershipVersion(index: index, membership: membership))
        }
        self.init(base: summary.base, terms: terms, chains: Array(chains.dropFirst()), memberships: memberships)
    }
}
