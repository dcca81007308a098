import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage

/// What a replica needs from its machine, in simulated time.
final class SimulatedShell: ReplicaShell {
    let process: SimulatedProcess
    let writer: SimulatedWriter

    init(_ process: SimulatedProcess) {
        self.process = process
        writer = SimulatedWriter(process)
    }

    var world: World { process.world }
    var machine: Machine { process.machine }
    var directory: DataDirectory { process.directory }
    var replica: SimulatedReplica? { machine.replica }

    func send(_ message: OutboundRPC) {
        if let replica { world.send(message, from: replica) }
    }

    func reportCorruption() { machine.scrubber?.wake() }

    func ask(whoIsAt url: String) { process.lifecycle.ask(whoIsAt: url) }

    // MARK: Readers (unused, because simulated calls read the log directly)

    var wantsMessages: Bool { false }

    func offer(_ applied: [Entry]) {}
    func advance(to index: UInt64, _ messages: [Message]?) {}
    func hide(_ deleted: IDSet) {}
    func hide(beyond limits: RuleLimits?) {}
    func publish(gaps: RecipientGaps?) {}
    func enforce(_ revocations: RevocationList) {}

    func publish(_ contents: LogContents, releasing entry: LogIndex) {}

    func delaysCompaction() -> Bool { false }

    var isClockSynchronized: Bool { true }

    func setTime(_ microseconds: Int64, at now: Instant) {}

    func log(_ level: LogLevel, _ text: String, _ details: [String: String]) {
        process.log(level, text, details)
    }

    // MARK: Disk work

    func write(_ persist: Persist) { writer.write(persist) }

    func begin(_ work: DiskWork) {
        if case .trimFullLog = work, let replica { replica.oracle.checkTrimOfFullLog(by: replica) }
        // The disk can have space again by the time that a trim runs.
        let lackedSpace = if case .trim = work { replica?.compactsForOwnDisk == true } else { false }
        process.runOnDisk { [self] in
            if case .skipIDs(let skip, _, _) = work,
                let promotion = replica?.promotions.first(where: { $0.began(skip.membership.epoch) })
            {
                machine.attemptedSkip = try AttemptedSkip(skip, for: promotion, in: directory)
            }
            let beginning = directory.log.summary.base
            // Like an index that is being rebuilt, the search is sometimes missing.
            let search =
                directory.log.summary.last.index.rawValue.isMultiple(of: 3) ? nil : ScanningSearch(directory.log)
            let outcome = work.run(in: directory, search: search, reportCorruption: reportCorruption)
            if let replica, !machine.disk.isDead { judge(work, outcome, by: replica, beginning, lackedSpace) }
            process.report(.diskWork(outcome))
        }
    }

    /// Trims the log regardless of retention, unless a later snapshot has replaced it.
    func trim(to base: StoredSnapshot) {
        process.runOnDisk { [self] in
            guard base.entry.index > directory.log.summary.base.index, let replica else { return }
            do {
                try directory.trim(to: base)
            } catch let error as StorageError where error.isShortage {
                return process.run(in: .milliseconds(100), needsDisk: true) { self.trim(to: base) }
            }
            replica.oracle.trimmed(base, by: replica)
            process.report(.diskWork(.trimmed))
        }
    }

    private func judge(
        _ work: DiskWork,
        _ outcome: DiskWork.Outcome,
        by replica: SimulatedReplica,
        _ beginning: EntryID,
        _ lackedSpace: Bool
    ) {
        switch (work, outcome) {
        case (.readEntries(let wanted), .send(.appendEntries(let append), _, _)):
            world.oracle(of: machine, in: wanted.epoch).check(append.entries, readBy: replica.machine)
        case (.persistBoot(let member, _, _), .deferredInput):
            machine.recordedBoots[member.id] = directory.recordedBoot(of: member.identity)
        case (.trim(_, _, _, let state), .trimmed):
            guard let base = directory.base, base.entry != beginning else { return }
            replica.oracle.trimmed(base, by: replica)
            if !lackedSpace { replica.oracle.checkTrim(of: state, by: replica) }
        case (.trimFullLog, .trimmed):
            if let base = directory.base, base.entry != beginning { replica.oracle.trimmed(base, by: replica) }
        case (_, .usageUpdated(let result?)): replica.oracle.checkUsage(result, of: replica)
        case (_, .interrupted(_, _, let outcome)): judge(work, outcome, by: replica, beginning, lackedSpace)
        default: break
        }
    }
}
