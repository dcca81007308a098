import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage

// Process startup and exit.
extension World {
    /// Starts a process, unless one is running.
    func start(_ machine: Machine) {
        guard machine.process == nil, !machine.isWiped, machine.isInUse else { return }
        machine.isOff = false
        machine.boot += 1
        let members = prevailing.committed.membership
        machine.flags = [:]
        for other in machines where other.isInUse && !other.isForCopies {
            // If two nodes share a name, the flags refer to the current member.
            if machine.flags[other.id] == nil || members.recognizes(other.identity) {
                machine.flags[other.id] = other.address
            }
        }
        for other in machines.indices { links[machine.number][other].reset() }
        _ = machine.clock.read(at: now)
        do throws(StorageError) {
            let directory = try open(machine, on: machine.disk)
            let process = SimulatedProcess(world: self, machine: machine, directory: directory)
            machine.process = process
            machine.boots = directory.recovered.boots
            process.after(.zero, process.lifecycle.step)
        } catch {
            startFailed(machine, error)
        }
    }

    /// The `--voter` and `--witness` flags of the initial members.
    var listedMembers: [ListedMember] {
        machines.filter(\.isInitialMember).map { ListedMember(id: $0.id, kind: $0.kind, url: $0.address) }
    }

    /// Starts the replica, unless its log must be repaired first.
    func begin(_ process: SimulatedProcess) throws(StorageError) {
        guard let formed = process.formed else { return }
        let (machine, directory) = (process.machine, process.directory)
        let replica: SimulatedReplica
        machine.hasJoined = true
        do throws(StorageError) {
            try chooseLine(of: machine, directory)
            try oracle(of: machine).recovered(machine, directory)
            replica = try SimulatedReplica(process, in: formed)
        } catch  where error.isCorruption {
            // The oracle reads more of the log than startup does. Repair any corruption that it finds first.
            return machine.scrubber?.wake() ?? ()
        }
        if machine.disk.isDead { return trapped(machine) }
        machine.replica = replica
        let isFormed = machines.allSatisfy { !$0.isInitialMember || oracle.lastStored(on: $0.number) > .zero }
        if isFormed, formedAt == nil { formedAt = now }
        replica.shell.writer.wait(until: process.now)
        oracle(of: machine).restored(replica)
        machine.troubled = now
        trace("\(machine.id) starts (boot \(machine.boot)) with \(directory.hardState), \(directory.log.summary.last)")
        schedule(machine.event(boot: machine.boot) { $0.turn() }, in: .zero)
    }

    func startFailed(_ machine: Machine, _ error: StorageError) {
        if machine.disk.isDead { return trapped(machine) }
        trace("\(machine.id) can't start: \(error)")
        oracle(of: machine).failedToStart(machine, error)
        endProcess(of: machine, power: nil)
        restartLater(machine)
    }

    func open(_ machine: Machine, on disk: FaultyDisk) throws(StorageError) -> DataDirectory {
        try DataDirectory.open(
            on: disk,
            node: machine.id,
            incarnation: machine.incarnation,
            start: seeds.value(.start, machine.number, machine.boot) | 1,
            settings: storageSettings(of: machine)
        )
    }

    private func storageSettings(of machine: Machine) -> StorageSettings {
        let clock = machine.clock
        return StorageSettings(
            segmentBytes: max(scenario.knobs.segmentBytes, scenario.knobs.firstSegmentBytes),
            firstSegmentBytes: scenario.knobs.firstSegmentBytes,
            lowWaterBytes: scenario.knobs.firstSegmentBytes / 4,
            reserveBytes: scenario.knobs.reserveBytes,
            retryInterval: .milliseconds(200),
            preparesInBackground: false,
            reads: machine.reads,
            now: { clock.lastRead }
        )
    }

    /// Kills a process like `kill -9` or, with `power`, like a power failure. The current write first completes
    /// `operations` disk operations.
    func crash(_ machine: Machine, power: PowerLossEffect?, operations: Int) {
        guard machine.process != nil else { return }
        let oracle = oracle(of: machine)
        if oracle.committedAtFirstCrash[machine.number] == nil {
            oracle.committedAtFirstCrash[machine.number] = oracle.committed.last
        }
        machine.replica?.shell.writer.interrupt(after: operations)
        endProcess(of: machine, power: power)
        if power != nil { machine.isOff = true }
        trace("\(machine.id) is gone")
    }

    /// Kills a process that has reached the disk operation of a `trap` fault.
    func trapped(_ machine: Machine) {
        trace("\(machine.id) dies within a disk operation")
        endProcess(of: machine, power: machine.trapPower)
        restartLater(machine)
    }

    /// Handles a process that exits on its own.
    func exit(_ machine: Machine, because reason: String) {
        trace("\(machine.id) ends: \(reason)")
        if let replica = machine.replica { oracle(of: machine).exited(replica, because: reason) }
        endProcess(of: machine, power: nil)
        restartLater(machine)
    }

    private func restartLater(_ machine: Machine) {
        let boot = machine.boot
        schedule(.action { if machine.boot == boot { self.start(machine) } }, in: .microseconds(knobs.restart))
    }

    private func endProcess(of machine: Machine, power: PowerLossEffect?) {
        machine.disk.cutPower()
        machine.disk = if let power { machine.disk.reboot(power) } else { machine.disk.restartProcess() }
        machine.troubled = now
        machine.isPaused = false
        machine.deferred = []
        machine.trapPower = nil
        machine.hasFailingDisk = false
        machine.process = nil
        machine.scrubber = nil
        guard let replica = machine.replica else { return }
        machine.replica = nil
        oracle(of: machine).ended(replica)
        for call in replica.openCalls.values.sorted(by: { $0.number < $1.number }) { answer(call, .unknown) }
        if power == nil { noticeEnd(of: machine) }
        for other in machines.indices { links[machine.number][other].reset() }
    }
}
