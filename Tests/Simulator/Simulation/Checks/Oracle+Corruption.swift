import TandemRaft
import TandemReplica
import TandemStorage

// Disk corruption: lost entries must not be served or applied, and must be restored unchanged.
extension Oracle {
    /// Whether a machine has this entry on its disk.
    func holds(_ id: EntryID, on machine: Int) -> Bool {
        !records[machine].isForgotten && records[machine].stored.holds(id)
    }

    /// Checks entries that a node read from its log for a peer or a client, or to repair another node's log.
    func check(_ entries: [Entry], readBy machine: Machine) {
        for (place, entry) in entries.enumerated() {
            let isIntact = place == 0 || entry.follows(entries[place - 1].chain)
            if !isIntact || chains[entry.id] != entry.chain {
                violation(.damageServed, "\(machine.id) reads \(entry.id), which is not what was written")
            }
        }
    }

    /// Checks that the repaired log is readable and unchanged.
    func repaired(_ machine: Machine, _ directory: DataDirectory) {
        // A process without a replica is checked once the replica starts.
        guard machine.replica != nil else { return }
        let stored = records[machine.number].stored
        do throws(StorageError) {
            let found = try ShadowLog(directory)
            if found != stored {
                violation(.storageDiffers, "\(machine.id) has another log than before the damage, up to \(found.last)")
            }
        } catch  where error.isCorruption {
            // The check found new corruption, so the scrubber still has work to do.
            return
        } catch {
            violation(.storageDiffers, "\(machine.id) can't read its log, said to be whole: \(error)")
        }
    }

    /// B18: a node restored from a stale copy of its directory has lost votes and acknowledgements, so peers must
    /// reject its RPCs.
    func heard(_ sender: MemberIdentity, _ boots: BootHistory, by replica: SimulatedReplica, isReply: Bool) {
        // Tolerance: a learner may accept such a node's reply, which decides nothing. A learner only asks whether it
        // was removed, and may never have met the replying member.
        guard !isReply || replica.node.membership[replica.machine.id]?.kind != .learner else { return }
        // Tolerance: a peer may accept the RPCs that the node sent before it was restored.
        let isOutdated = machines.contains { $0.isOutdated && $0.identity == sender && $0.boots == boots }
        // Tolerance: two restored nodes may accept each other's RPCs, because all other nodes detect both restores. The
        // RPCs of a removed node may be accepted too, because they decide nothing.
        guard isOutdated, !replica.machine.isOutdated, replica.node.membership.recognizes(sender) else { return }
        blame(replica, .forgetfulNodeHeard, "hears \(sender.id), which runs on an older copy")
    }

    /// Checks that a node that is told to exit really runs on a stale copy of its directory.
    func checkExitAsOutdated(_ replica: SimulatedReplica) {
        guard !replica.machine.isOutdated else { return }
        blame(replica, .originalThrownOut, "is taken for a copy: \(replica.core.context.failure ?? "")")
    }

    /// B14: a node that lost possibly uncommitted entries must not campaign, as it could not replicate them.
    func campaigned(_ replica: SimulatedReplica) {
        guard let last = replica.core.health.lost.last?.upperBound, last > replica.node.commit else { return }
        blame(replica, .campaignsDamaged, "campaigns, though it lost entries up to \(last)")
    }
}
