import Raft
import SimulatedDisk
import Storage

// Processes that begin and end.
extension World {
    /// Starts a process, unless one runs.
    func start(_ machine: Machine) {
        guard machine.scrubber == nil, machine.joining == nil, !machine.isWiped, machine.isInUse else { return }
        machine.isOff = false
        machine.boot += 1
        let members = prevailing.committed.membership
        machine.flags = [:]
        for other in machines where other.isInUse && !other.isForCopies {
            // If two nodes have one name, an operator means the member.
            if machine.flags[other.id] == nil || members.recognises(other.identity) {
                machine.flags[other.id] = other.address
            }
        }
        for other in machines.indices { links[machine.number][other].reset() }
        _ = machine.clock.read(at: now)
        do throws(StorageError) {
            let directory = try open(machine)
            machine.process = SimulatedProcess(world: self, machine: machine, directory: directory)
            machine.boots = directory.recovered.boots
            guard directory.identity.cluster != nil else { return beginJoining(machine, directory) }
            if startScrubbing(machine, directory) { try begin(machine, directory) }
        } catch {
            startFailed(machine, error)
        }
    }

    func begin(_ machine: Machine, _ directory: DataDirectory) throws(StorageError) {
        guard let process = machine.process else { return }
        machine.isTakenIn = true
        do throws(StorageError) {
            try chooseLine(of: machine, directory)
            try oracle(of: machine).recovered(machine, directory)
        } catch  where error.isCorruption {
            // The oracle reads more of a log than a start does. Damage that it finds is repaired first.
            return machine.scrubber?.wake() ?? ()
        }
        let replica: SimulatedReplica
        do throws(StorageError) {
            replica = try SimulatedReplica(process)
        } catch  where error.isCorruption {
            return machine.scrubber?.wake() ?? ()
        }
        if machine.disk.isDead { return trapped(machine) }
        machine.replica = replica
        replica.shell.writer.wait(until: process.now)
        oracle(of: machine).restored(replica)
        machine.troubled = now
        trace("\(machine.id) starts (boot \(machine.boot)) with \(directory.hardState), \(directory.log.summary.last)")
        schedule(.turn(machine: machine.number, boot: machine.boot), in: .zero)
    }

    func startFailed(_ machine: Machine, _ error: StorageError) {
        if machine.disk.isDead { return trapped(machine) }
        trace("\(machine.id) can't start: \(error)")
        oracle(of: machine).failedToStart(machine, error)
        endProcess(of: machine, power: nil)
        restartLater(machine)
    }

    /// Opens the data directory. A new one begins like that of every member of a new cluster.
    private func open(_ machine: Machine) throws(StorageError) -> DataDirectory {
        let directory = try DataDirectory.open(
            on: machine.disk,
            node: machine.id,
            incarnation: machine.incarnation,
            start: seeds.value(.start, machine.number, machine.boot) | 1,
            settings: storageSettings(of: machine)
        )
        guard machine.isInitialMember else { return directory }
        let bootstrapRecord = MembershipCoding.encode(bootstrapRecord, cluster: cluster)
        if directory.identity.cluster == nil { try directory.adopt(cluster: cluster, bootstrap: bootstrapRecord) }
        if directory.log.summary.last == .zero {
            let id = EntryID(term: 1, index: 1)
            let entry = Entry(id: id, kind: .membership, payload: bootstrapRecord, after: .empty)
            try directory.begin(HardState(term: 1, vote: nil), [entry])
        }
        return directory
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

    /// Ends a process like `kill -9`, or, with `power`, like a power cut. The current write completes this many disk
    /// operations.
    func crash(_ machine: Machine, power: PowerLossEffect?, operations: Int) {
        guard machine.scrubber != nil || machine.joining != nil else { return }
        machine.replica?.shell.writer.interrupt(after: operations)
        endProcess(of: machine, power: power)
        if power != nil { machine.isOff = true }
        trace("\(machine.id) is gone")
    }

    /// Ends the process, because its last permitted disk operation is over.
    func trapped(_ machine: Machine) {
        trace("\(machine.id) dies within a disk operation")
        endProcess(of: machine, power: machine.trapPower)
        restartLater(machine)
    }

    /// Ends the process by its own decision.
    func exit(_ machine: Machine, because reason: String) {
        trace("\(machine.id) ends: \(reason)")
        if let fault = machine.replica?.node.fault { oracle(of: machine).halted(fault) }
        endProcess(of: machine, power: nil)
        restartLater(machine)
    }

    private func restartLater(_ machine: Machine) {
        schedule(.restart(machine: machine.number, boot: machine.boot), in: .microseconds(knobs.restart))
    }

    private func endProcess(of machine: Machine, power: PowerLossEffect?) {
        machine.disk.cutPower()
        machine.disk = if let power { machine.disk.reboot(power) } else { machine.disk.restartProcess() }
        machine.troubled = now
        machine.isPaused = false
        machine.deferred = []
        machine.trapPower = nil
        machine.process = nil
        machine.scrubber = nil
        machine.joining = nil
        guard let replica = machine.replica else { return }
        machine.replica = nil
        oracle(of: machine).ended(replica)
        for call in replica.openCalls.values.sorted(by: { $0.number < $1.number }) { answer(call, .unknown) }
        if power == nil { noticeEnd(of: machine) }
        for other in machines.indices { links[machine.number][other].reset() }
    }
}
