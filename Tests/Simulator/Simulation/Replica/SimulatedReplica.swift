import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage

/// One process: the server's replica on a simulated machine, with every step observed.
final class SimulatedReplica {
    /// Inputs from other machines, clients and operators.
    enum Input {
        case replica(ReplicaInput)
        /// A request that is checked and passed to the replica in its next turn.
        case request((SimulatedReplica) -> Void)
    }

    /// Unowned, because the world and the machine outlive every process.
    unowned(unsafe) let world: World
    unowned(unsafe) let machine: Machine
    let boot: Int
    let core: ReplicaCore
    let shell: SimulatedShell

    private var inbox: [Input] = []
    private var isTurnDue = false
    /// The earliest scheduled wake-up, by the machine's clock.
    private var wakeAt: Instant?
    /// Nil after the first turn.
    private var clusterToStart: FormedCluster?
    /// The last entry that was trimmed, or is about to be.
    var lastTrim: UInt64

    let completions = CompletionQueue()
    /// Calls that await a response, by number.
    var openCalls: [UInt64: ClientCall] = [:]
    private var openPackets: [UInt64: (packet: Packet, received: Int64)] = [:]
    private var packetsReceived: UInt64 = 0
    var changes: [AdministrationCall] = []
    var promotions: [SimulatedPromotion] = []
    /// The number of operators' leadership transfers that await a response.
    var openTransfers = 0

    init(_ process: SimulatedProcess, in formed: FormedCluster) throws(StorageError) {
        let directory = process.directory
        (world, machine) = (process.world, process.machine)
        boot = machine.boot
        clusterToStart = formed
        shell = SimulatedShell(process)
        lastTrim = directory.log.summary.base.index.rawValue
        var settings = ReplicaSettings(world, machine)
        settings.isNewCluster = formed.isNew
        do {
            core = try ReplicaCore(
                settings: settings,
                cluster: formed.cluster,
                identity: machine.identity,
                directory: directory,
                lastIndexed: nil,
                health: LogHealth(),
                shell: shell,
                now: machine.clock.read(at: world.now),
                wall: machine.clock.wallMicroseconds(at: world.now)
            )
        } catch let error as StorageError {
            throw error
        } catch {
            throw StorageError(.unsupported, "The directory can't be read: \(error).")
        }
        core.context.observer = self
    }

    var node: RaftNode { core.context.node }
    var broker: Broker { _read { yield core.applier.broker } }
    var directory: DataDirectory { core.context.directory }
    var now: Instant { core.context.now }

    /// The oracle that checks this process.
    var oracle: Oracle { world.oracle(of: machine) }

    // MARK: Turns

    func receive(_ input: Input) {
        inbox.append(input)
        scheduleTurn()
    }

    private func scheduleTurn() {
        guard !isTurnDue else { return }
        isTurnDue = true
        let delay = machine.turnRandom.next(below: UInt64(world.knobs.turnMax) * 1000 + 1)
        world.schedule(machine.event(boot: boot) { $0.turn() }, in: .nanoseconds(Int64(delay)))
    }

    func wake() {
        wakeAt = nil
        if machine.clock.read(at: world.now) >= core.nextDeadline { turn() } else { scheduleWake() }
    }

    private func scheduleWake() {
        let deadline = core.nextDeadline
        if let wakeAt, wakeAt <= deadline { return }
        wakeAt = deadline
        let time = machine.clock.worldTime(of: deadline, notBefore: world.now)
        let wakeUp = machine.event(boot: boot) { replica in
            // A superseded wake-up does nothing. Otherwise each one would keep scheduling a successor of its own.
            if replica.wakeAt == deadline { replica.wake() }
        }
        world.eventQueue.add(wakeUp, at: time)
    }

    func turn() {
        isTurnDue = false
        let now = machine.clock.read(at: world.now)
        core.beginTurn(now: now, wall: machine.clock.wallMicroseconds(at: world.now))
        if let cluster = clusterToStart.take() { core.start(in: cluster) }
        var inputs: [Input] = []
        swap(&inputs, &inbox)
        for input in inputs {
            switch input {
            case .replica(let input): core.handle(input)
            case .request(let serve): serve(self)
            }
            deliver()
        }
        core.endTurn()
        deliver()
        if machine.disk.isDead { return world.trapped(machine) }
        trimWhenDue()
        oracle.turnEnded(of: self)
        if let failure = core.context.failure { return world.exit(machine, because: failure) }
        // A turn applies a limited number of entries, so more may be pending.
        if core.nextDeadline <= now { scheduleTurn() } else { scheduleWake() }
    }

    /// Returns the callback that sends the reply to a packet. Each duplicate of the packet gets its own reply.
    ///
    /// - Parameter received: the arrival time, by this machine's wall clock.
    func expectReply(to packet: Packet, received: Int64) -> @Sendable (RPCDisposition) -> Void {
        packetsReceived += 1
        openPackets[packetsReceived] = (packet, received)
        return { [completions, packetsReceived] in completions.enqueue(.peer(packetsReceived, $0)) }
    }

    private func deliver() {
        for given in completions.takeAll() {
            switch given {
            case .write(let number, let outcome): openCalls[number].map { answer(to: $0, outcome) }
            case .read(let number, let outcome): openCalls[number].map { answer(to: $0, outcome) }
            case .applied(let number, let isApplied): openCalls[number].map { answer(to: $0, isApplied: isApplied) }
            case .consumer(let id, let outcome): world.workers.complete(id, outcome, by: self)
            case .change(let number, let kind, let outcome): conclude(changes[number], kind, outcome)
            case .transfer(let term, let outcome):
                openTransfers -= 1
                oracle.transferred(outcome, askedIn: term, by: self)
            case .promotion(let number, let outcome): conclude(promotions[number], outcome)
            case .peer(let number, let reply):
                guard let (packet, received) = openPackets.removeValue(forKey: number) else { continue }
                world.respond(reply, to: packet, by: self, received: received)
            }
        }
    }

    /// Trims the log after enough entries are applied, regardless of retention, so that snapshots are common.
    private func trimWhenDue() {
        let every = UInt64(world.knobs.trimAfter)
        guard every > 0, broker.appliedIndex >= lastTrim + every, node.mayTrim,
            // The carries of a skip must stay.
            !LogContents(broker).isCompacted,
            let (id, chain) = oracle.committed.entry(at: LogIndex(broker.appliedIndex))
        else { return }
        lastTrim = broker.appliedIndex
        let membership = MembershipCoding.encode(node.membership(at: id.index), cluster: node.cluster)
        let state = core.applier.state.encodedAsBase
        shell.trim(to: StoredSnapshot(entry: id, chain: chain, membership: membership, state: state))
    }
}

extension ReplicaSettings {
    init(_ world: World, _ machine: Machine) {
        let knobs = world.knobs
        self.init(
            url: machine.address,
            flagged: machine.flags,
            raft: world.settings,
            retention: knobs.keepMessages > 0 ? RetentionPolicy(maxMessages: UInt64(knobs.keepMessages)) : nil,
            seed: world.seeds.value(.node, machine.number, machine.boot)
        )
        raft.reads = machine.reads
        // The times in the recorded scenarios assume that several nodes bootstrap at once.
        if world.listedMembers.count == 1 { claimWait = raft.heartbeatInterval * 2 }
        // Small enough that a turn sometimes can't apply everything.
        tuning.appliedPerTurnMax = 64
        tuning.checkpointEntriesMax = knobs.checkpointAfter
        tuning.detailedDeadLetters = 1
        // More than the rest of the cluster writes in any run.
        tuning.skippedIDs = 20_000
        tuning.leasing.lanesMax = 6
        tuning.leasing.discoveryWait = .milliseconds(1)
        tuning.leasing.checksPlans = true
        tuning.clockTransfer = .seconds(1)
        tuning.retention = RetentionTuning(world.scenario)
        if knobs.compacts { tuning.retention.tickInterval = .milliseconds(50) }
        tuning.joinRetry = .microseconds(knobs.joinRetry)
        tuning.bootstrapRetry = tuning.joinRetry / 5
        tuning.retention.expiredGracePeriod = .zero
        // Allow more time, because the simulator replays a former process's messages later than a real network could.
        if world.scenario.knobs.echoPermille > 0 { tuning.duplicateProcessMax += .microseconds(knobs.echoMax) }
    }
}
