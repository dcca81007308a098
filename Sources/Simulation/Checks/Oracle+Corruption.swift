import Raft
import Replica
import Storage

// Damaged disks: lost entries are neither served nor applied meanwhile, and come back unchanged.
extension Oracle {
    /// Whether a machine has this entry on its disk.
    func holds(_ id: EntryID, on machine: Int) -> Bool {
        !records[machine].isForgotten && records[machine].stored.holds(id)
    }

    /// Entries were read from the log, for a peer or a client.
    func readBack(_ entries: [Entry], by replica: SimulatedReplica) {
        check(entries, readBy: replica.machine)
    }

    /// Entries were given to another node that had lost them.
    func copied(_ entries: [Entry], from machine: Machine) { check(entries, readBy: machine) }

    private func check(_ entries: [Entry], readBy machine: Machine) {
        for (place, entry) in entries.enumerated() {
            let isIntact = place == 0 || entry.follows(entries[place - 1].chain)
            if !isIntact || chains[entry.id] != entry.chain {
                violation(.damageServed, "\(machine.id) reads \(entry.id), which is not what was written")
            }
        }
    }

    /// Everything in the log can be read again.
    func repaired(_ machine: Machine, _ directory: DataDirectory) {
        // A process that takes no part yet is judged once it does.
        guard machine.replica != nil else { return }
        let stored = records[machine.number].stored
        do throws(StorageError) {
            let found = try ShadowLog(directory)
            if found != stored {
                violation(.storageDiffers, "\(machine.id) has another log than before the damage, up to \(found.last)")
            }
        } catch  where error.isCorruption {
            // The damage was found only now, and the keeper continues.
            return
        } catch {
            violation(.storageDiffers, "\(machine.id) can't read its log, said to be whole: \(error)")
        }
    }

    /// B18: a node on an older copy of its data has forgotten what it promised, so it must not be heard. An exception
    /// is a learner that only asks whether it was removed: the member that answers need not have met it before.
    func heard(_ sender: MemberIdentity, _ boots: BootHistory, by replica: SimulatedReplica, isReply: Bool) {
        guard !isReply || replica.node.membership[replica.machine.id]?.kind != .learner else { return }
        // Messages sent before the copy was put back are still valid. Two nodes on older copies need not know about
        // each other, because all others know about both.
        let isOutdated = machines.contains { $0.isOutdated && $0.identity == sender && $0.boots == boots }
        // A removed node is no member, whatever its directory is.
        guard isOutdated, !replica.machine.isOutdated, replica.node.membership.recognises(sender) else { return }
        violation(.forgetfulNodeHeard, "\(replica.machine.id) hears \(sender.id), which runs on an older copy")
    }

    /// Only a node on an older copy is told to end.
    func foundForgetful(_ replica: SimulatedReplica) {
        guard !replica.machine.isOutdated else { return }
        violation(
            .originalThrownOut,
            "\(replica.machine.id) is taken for a copy: \(replica.core.context.failure ?? "")"
        )
    }

    /// B14: a node that lost possibly uncommitted entries could not send them to anybody.
    func campaigned(_ replica: SimulatedReplica) {
        guard let last = replica.core.health.lost.last?.upperBound, last > replica.node.commit else { return }
        violation(.campaignsDamaged, "\(replica.machine.id) campaigns, though it lost entries up to \(last)")
    }
}
