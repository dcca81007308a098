import Messaging
import Raft
import Replica
import SimulatedDisk
import Storage

/// What a replica needs from its machine, in simulated time.
final class SimulatedShell: ReplicaShell {
    unowned(unsafe) let world: World
    unowned(unsafe) let machine: Machine
    let boot: Int
    let directory: DataDirectory
    var writer = SimulatedWriter()

    init(world: World, machine: Machine, directory: DataDirectory) {
        self.world = world
        self.machine = machine
        boot = machine.boot
        self.directory = directory
    }

    /// The process, while it runs.
    var replica: SimulatedReplica? { machine.replica(boot: boot) }

    func receive(_ input: ReplicaInput) { replica?.receive(.replica(input)) }

    func send(_ message: OutboundRPC) {
        if let replica { world.send(message, from: replica) }
    }

    func reportCorruption() { machine.scrubber?.wake() }

    func ask(whoIsAt url: String) {
        world.schedule(.addressAsked(machine: machine.number, boot: boot, url), in: .microseconds(world.knobs.delayMax))
    }

    // MARK: Readers: a call reads the log itself

    var wantsMessages: Bool { false }

    func advance(to index: UInt64, _ messages: [Message]?) {}
    func enforce(_ revocations: RevocationList) {}

    func forget(through id: UInt64, upTo entry: LogIndex) {}

    var isClockSynchronized: Bool { true }

    func setTime(_ microseconds: Int64, at now: Instant) {}

    func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {
        world.trace("\(machine.id): \(text) \(details)")
    }

    // MARK: Work on the disk

    /// How long this machine's disk takes for one write.
    func diskTime() -> Duration {
        let knobs = world.knobs
        let isLong = machine.diskRandom.hits(permille: knobs.diskSpikePermille)
        let most = max(knobs.diskMin, isLong ? knobs.diskSpikeMax : knobs.diskMax)
        return .microseconds(machine.diskRandom.next(in: knobs.diskMin...most) + machine.diskSlowness)
    }

    func begin(_ work: DiskWork) {
        world.schedule(.diskWork(machine: machine.number, boot: boot, work), in: diskTime())
    }

    func finish(_ work: DiskWork) {
        guard !machine.isDiskHung else {
            let again = SimulationEvent.diskWork(machine: machine.number, boot: boot, work)
            return world.schedule(again, in: SimulatedWriter.retryDelay)
        }
        // Updates the clock that the storage code reads.
        _ = machine.clock.read(at: world.now)
        let beginning = directory.log.summary.base
        let outcome = work.run(in: directory, reportCorruption: reportCorruption)
        if machine.disk.isDead { return world.trapped(machine) }
        if let replica { judge(work, outcome, by: replica, beginning) }
        receive(.diskWork(outcome))
    }

    private func judge(
        _ work: DiskWork,
        _ outcome: DiskWork.Outcome,
        by replica: SimulatedReplica,
        _ beginning: EntryID
    ) {
        switch (work, outcome) {
        case (.readEntries(let wanted), .send(.appendEntries(let append), _, _)):
            world.oracle(of: machine, in: wanted.epoch).readBack(append.entries, by: replica)
        case (.persistBoot(let member, _, _), .deferredInput):
            machine.recordedBoots[member.id] = directory.recordedBoot(of: member.identity)
        case (.trim, .trimmed):
            if let base = directory.base, base.entry != beginning { replica.oracle.trimmed(base, by: replica) }
        default: break
        }
    }
}
