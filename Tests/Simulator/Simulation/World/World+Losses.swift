import TandemRaft
import TandemSimulatedDisk
import TandemStorage

// Loss of synced data: a disk is wiped, partly zeroed, or rolled back to an old copy.
extension World {
    func wipe(_ machine: Machine) {
        guard machine.process == nil, isSpare(machine) else { return }
        statistics.count(.wipe)
        // If the scenario has spares, switch the machine on. Otherwise a rejoining node would spend most of the run
        // probing this machine's address.
        (machine.isWiped, machine.isOff) = (true, machine.isOff && knobs.spares == 0)
        forget(machine)
    }

    /// Zeroes the end of the log, back to the entry of the checkpoint. A smaller loss may leave no evidence. The node
    /// must refuse to start, and an operator then wipes its disk. If it does start, the oracle finds the loss.
    func loseTail(of machine: Machine) {
        guard machine.process == nil, !machine.isLost, isSpare(machine),
            let applied = (try? open(machine, on: machine.disk.copy()))?.recovered.checkpoint?.entry.index
        else { return }
        let headerBytes = 64
        let disk = machine.disk.copy()
        for (path, used) in machine.usedBytes.sorted(by: { $0.key > $1.key }) {
            guard var bytes = disk.bytes(of: path) else { continue }
            for end in stride(from: used, to: headerBytes, by: -512) {
                for offset in max(headerBytes, end - 512)..<end { bytes[offset] = 0 }
                disk.plant(bytes, at: path)
                guard let found = try? open(machine, on: disk.copy()), found.log.summary.last.index < applied
                else { continue }
                statistics.count(.lostTail)
                machine.disk = disk
                return found.obstacle == nil ? start(machine) : wipe(machine)
            }
        }
    }

    /// Copies the directory of a machine whose process is down.
    func backUp(_ machine: Machine) {
        guard machine.process == nil, !machine.isLost else { return }
        machine.backup = Machine.Backup(disk: machine.disk.copy(), boots: machine.boots)
    }

    /// Restores the copy, but only if every peer has recorded a boot of this node that the copy lacks.
    func restore(_ machine: Machine) {
        // Don't roll back if messages are replayed, because old messages would look like those of the restored copy.
        guard knobs.echoPermille == 0 else { return }
        guard machine.process == nil, !machine.isLost, let backup = machine.backup, isSpare(machine) else { return }
        let others = machines.filter { $0.number != machine.number && $0.isInUse && $0.kind != .learner && !$0.isLost }
        guard others.allSatisfy({ $0.recordedBoots[machine.id].map(backup.boots.lacks) ?? false }) else { return }
        trace("\(machine.id) is put back from a copy of start \(backup.boots.count)")
        statistics.count(.rollback)
        machine.disk = backup.disk.copy()
        machine.vouched = [:]
        machine.isOutdated = true
        // Clear the boot history, so that in-flight messages from the machine's last process remain valid.
        machine.boots = BootHistory(count: 0)
        machine.ownOracle = Oracle(machines: machines)
        forget(machine)
    }

    /// Whether the cluster can continue without this machine's disk, and lose no acknowledged entry. While the backup
    /// of a pair is out of sync, only the primary has the newest messages.
    private func isSpare(_ machine: Machine) -> Bool {
        guard scenario.topology.hasWitness, machine.kind == .voter else { return true }
        let last = oracle.committed.lastEntry
        let rest = machines.filter { $0.number != machine.number && $0.isInUse && !$0.isLost }
        return rest.contains { other in
            other.kind == .voter && oracle.holds(last, on: other.number)
                && rest.allSatisfy { oracle.lastStored(on: $0.number) <= oracle.lastStored(on: other.number) }
        }
    }
}
