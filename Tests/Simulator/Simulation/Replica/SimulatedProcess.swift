import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage

/// A process that has opened its data directory. It schedules the work of its threads in simulated time.
final class SimulatedProcess: BackgroundShell {
    /// Unowned, because the world and the machine outlive every process.
    unowned(unsafe) let world: World
    unowned(unsafe) let machine: Machine
    let directory: DataDirectory
    /// Set once the lifecycle lets the replica start.
    var formed: FormedCluster?
    private(set) lazy var adminClient = AdminClient(world, machine.boot << 8 | machine.number)
    private(set) lazy var lifecycle = NodeLifecycle(
        settings: ReplicaSettings(world, machine),
        listed: machine.isInitialMember ? world.listedMembers : [],
        joining: machine.joining,
        directory: directory,
        shell: self
    )

    init(world: World, machine: Machine, directory: DataDirectory) {
        self.world = world
        self.machine = machine
        self.directory = directory
    }

    var now: Instant { machine.clock.read(at: world.now) }

    func report(_ input: ReplicaInput) {
        if case .failed(let reason) = input, machine.replica == nil {
            run(in: .zero, needsDisk: false) { [self] in world.exit(machine, because: reason) }
        }
        machine.replica?.receive(.replica(input))
    }

    func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {
        world.trace("\(machine.id): \(text) \(details)")
    }

    /// Runs `work` after a delay, unless the process exits first. An error is fatal.
    func run(in delay: Duration, needsDisk: Bool, _ work: @escaping () throws -> Void) {
        world.schedule(event(needsDisk: needsDisk, work), in: delay)
    }

    /// Runs `work` after the time that this machine's disk takes for one write.
    func runOnDisk(_ work: @escaping () throws -> Void) {
        let knobs = world.knobs
        let isLong = machine.diskRandom.hits(permille: knobs.diskSpikePermille)
        let most = max(knobs.diskMin, isLong ? knobs.diskSpikeMax : knobs.diskMax)
        let isSpared = machine.isDiskErratic && machine.diskRandom.hits(permille: 500)
        let time = machine.diskRandom.next(in: knobs.diskMin...most) + (isSpared ? 0 : machine.diskSlowness)
        run(in: .microseconds(time), needsDisk: true, work)
    }

    private func event(needsDisk: Bool, _ work: @escaping () throws -> Void) -> SimulationEvent {
        .step(machine: machine.number) { self.perform(needsDisk: needsDisk, work) }
    }

    private func perform(needsDisk: Bool, _ work: @escaping () throws -> Void) {
        guard machine.process === self else { return }
        if needsDisk, machine.isDiskHung { return machine.deferred.append(event(needsDisk: true, work)) }
        // Updates the clock that the storage code reads.
        _ = now
        do {
            try work()
        } catch let error as StorageError where machine.replica == nil {
            world.startFailed(machine, error)
        } catch {
            report(.failed("\(error)"))
        }
        if machine.disk.isDead { world.trapped(machine) }
    }
}

/// The timer of a thread that uses the disk. Postponing the deadline adds no event to the queue.
final class SimulatedTimer {
    private var deadline: Instant?
    private var scheduled: Instant?

    /// Replaces the deadline, which refers to the machine's clock. Every call must pass the same work.
    func set(_ deadline: Instant?, in process: SimulatedProcess, _ work: @escaping () throws -> Void) {
        self.deadline = deadline
        guard let deadline, scheduled.map({ deadline < $0 }) ?? true else { return }
        scheduled = deadline
        let now = process.world.now
        let delay = process.machine.clock.worldTime(of: deadline, notBefore: now).since(now)
        process.run(in: delay, needsDisk: true) { [self] in
            guard scheduled == deadline else { return }
            scheduled = nil
            if self.deadline == deadline { try work() } else { set(self.deadline, in: process, work) }
        }
    }
}
