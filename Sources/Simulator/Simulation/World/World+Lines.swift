import Messaging
import TandemRaft
import TandemReplica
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
        } else {
            let promotion = replica.promotions.first { $0.id == epoch.id }
            let line = Oracle(number: lines.count, from: former, of: replica, certain: promotion?.certain)
            lines.append(line)
            machine.ownOracle = line
            line.begun(by: replica)
        }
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
