import TandemBroker
import TandemRaft
import TandemReplica
import TandemStorage

// Liveness while the fault of a minority lasts: writes commit, and the healthy nodes trim their logs.
extension World {
    /// Enough for a few request timeouts and an election.
    private static let watchMin = 2_500_000

    func watchHealthyNodes() {
        let faulty = Set(scenario.faults.flatMap(\.fault.nodes))
        let period = knobs.duration - knobs.liveFrom - 1
        guard knobs.liveFrom > 0, period >= Self.watchMin, 2 * faulty.count < scenario.topology.votes else { return }
        let healthy = machines.filter { !faulty.contains($0.name) }
        let begin = { [self] in
            expectWrites(within: .microseconds(period))
            // A pair keeps the originals of carried messages until its backup has the carries.
            guard !scenario.topology.hasWitness else { return }
            for machine in healthy { expectTrim(on: machine, within: .microseconds(period)) }
        }
        schedule(.action(begin), in: .microseconds(knobs.liveFrom))
    }

    private func expectWrites(within period: Duration) {
        let before = statistics.acknowledged
        let check = { [self] in
            guard statistics.acknowledged == before else { return }
            oracle.violation(.minorityStopsWrites, "no write was acknowledged for \(period)")
        }
        schedule(.action(check), in: period)
    }

    /// The log stays bounded if each segment that holds only removed entries is deleted in time.
    private func expectTrim(on machine: Machine, within period: Duration) {
        guard let replica = machine.replica else { return }
        let log = replica.directory.log
        guard let goal = log.possibleBeginning(through: LogIndex(LogContents(replica.broker).cutThrough)) else {
            return
        }
        let check = { [self] in
            guard log.summary.base.index < goal else { return }
            oracle.violation(.minorityStopsTrims, "\(machine.id) has kept the entries up to \(goal) for \(period)")
        }
        schedule(.action(check), in: period)
    }
}
