import TandemBroker
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

// Timelines: each epoch has its own history and its own oracle.
extension World {
    /// The oracle that checks a machine.
    func oracle(of machine: Machine) -> Oracle { machine.ownOracle ?? oracle }

    /// The oracle that checks a machine's messages from the given epoch. The machine may since have left that epoch.
    func oracle(of machine: Machine, in epoch: Epoch) -> Oracle {
        machine.isOutdated ? oracle(of: machine) : lines.first { $0.epoch == epoch } ?? oracle
    }

    /// The surviving timelines. There is more than one after a split brain.
    var newestLines: [Oracle] {
        let alive = lines.filter(\.isAlive)
        let newest = alive.map(\.epoch.number).max()
        return alive.filter { $0.epoch.number == newest }
    }

    /// The surviving timeline.
    var prevailing: Oracle { newestLines.first ?? oracle }

    /// Whether acknowledged messages may exist on only one side of a fork, or a promotion is in progress.
    var isForked: Bool {
        lines.contains { $0.certain != nil || !$0.isAlive } || newestLines.count > 1
            || machines.contains { $0.attemptedSkip != nil }
    }

    /// Moves a machine to another timeline if its node was promoted or has joined another epoch.
    func follow(_ replica: SimulatedReplica) {
        let machine = replica.machine
        let epoch = replica.node.epoch
        let former = oracle(of: machine)
        guard !machine.isOutdated, epoch != former.epoch else { return }
        if let line = lines.first(where: { $0.epoch == epoch }) {
            guard line.hasCommittedTheSame(as: replica, in: former) else { return }
            line.learn(from: former, through: LogIndex(replica.broker.appliedIndex))
            machine.ownOracle = line
        } else if machine.attemptedSkip?.skip.membership.epoch == epoch {
            do {
                try beginSkippedLine(on: machine, replica.directory)
            } catch {
                former.blame(replica, .storageDiffers, "can't read its log after its promotion: \(error)")
            }
        } else {
            let promotion = replica.promotions.first { $0.began(epoch) }
            beginLine(of: epoch, on: machine, keepingThrough: epoch.fork, certain: promotion?.certain)
        }
    }

    @discardableResult
    private func beginLine(of epoch: Epoch, on machine: Machine, keepingThrough last: LogIndex, certain: LogIndex?)
        -> Oracle
    {
        let former = oracle(of: machine)
        let line = Oracle(
            number: lines.count,
            from: former,
            on: machine.number,
            epoch: epoch,
            last: last,
            certain: certain
        )
        lines.append(line)
        machine.ownOracle = line
        line.begun(on: machine)
        return line
    }

    /// Starts the timeline of a promotion that has replaced the machine's log.
    private func beginSkippedLine(on machine: Machine, _ directory: DataDirectory) throws(StorageError) {
        guard let attempt = machine.attemptedSkip.take() else { return }
        let epoch = attempt.skip.membership.epoch
        let line = beginLine(
            of: epoch,
            on: machine,
            keepingThrough: attempt.skip.last,
            certain: attempt.promotion.certain
        )
        try line.adopt(attempt, on: machine, directory)
        // Runs that trim regardless of retention have lost the messages before the old snapshot.
        if knobs.trimAfter > 0 {
            let kept = attempt.entries.first?.index ?? attempt.skip.last.next
            // Until the promotion, another node may still have had them.
            let promotedAt = attempt.skip.last.next.rawValue
            for id in 1..<kept.rawValue where line.removedAt[id] == nil { line.removedAt[id] = promotedAt }
        }
        if attempt.lacksCarries { line.recordLostCarries(of: attempt, on: machine) }
    }

    /// Finds the timeline of a new process. A promotion that did not reach the disk has no effect.
    func chooseLine(of machine: Machine, _ directory: DataDirectory) throws(StorageError) {
        guard !machine.isOutdated else { return }
        let former = oracle(of: machine)
        let log = directory.log
        var epoch = try Snapshot(directory: directory)?.membership.epoch
        if let index = log.summary.membershipIndexes.last {
            epoch = try log.entry(at: index).decodedMembership?.epoch
        }
        if let attempt = machine.attemptedSkip, attempt.skip.membership.epoch == epoch {
            return try beginSkippedLine(on: machine, directory)
        }
        guard let line = lines.first(where: { $0.epoch == (epoch ?? .initial) }), line !== former else { return }
        machine.ownOracle = line
    }

    /// Records that the machine's disk was lost.
    func forget(_ machine: Machine) {
        let lost = oracle.records[machine.number]
        let record = MachineRecord(former: lost.former + [lost.stored])
        for line in lines { line.records[machine.number] = record }
    }
}
