import TandemFormat
import TandemRaft
import TandemSimulatedDisk
import TandemStorage

// Address changes, and copies of a directory that run alongside the original.
extension World {
    /// The machine at this address now.
    func machine(at url: String) -> Machine? { machines.first { $0.address == url } }

    /// The machine that runs a member, regardless of its address.
    func machine(of member: MemberIdentity) -> Machine {
        guard let found = machines.first(where: { $0.identity == member }) else {
            preconditionFailure("no machine runs \(member.id)")
        }
        return found
    }

    /// Restarts the process at a new address.
    func move(_ machine: Machine) {
        machine.moves += 1
        restart([machine]) { machine.address = "http://\(machine.name)-\(machine.moves)" }
    }

    func swap(_ one: Machine, _ other: Machine) {
        restart([one, other]) { (one.address, other.address) = (other.address, one.address) }
    }

    private func restart(_ moved: [Machine], _ body: () -> Void) {
        let running = moved.filter { $0.process != nil }
        for machine in running {
            resume(machine)
            crash(machine, power: nil, operations: 0)
        }
        body()
        for machine in running { start(machine) }
    }

    /// Acts as the operator when a machine and its peers have all moved and can't find each other. Restarts the machine
    /// with the current addresses. If the machine knows no current member, restarts the members instead.
    func tellAddresses(to machine: Machine) {
        let isFound = prevailing.committed.membership[machine.id]?.url == machine.address
        let known = oracle(of: machine).records[machine.number].stored.membership.members
        let canReachMember = machines.contains { other in
            guard other !== machine, let member = known.first(where: { $0.identity == other.identity }) else {
                return false
            }
            return other.address == member.url || other.address == machine.flags[other.id]
        }
        guard machine.hasJoined, formedAt != nil, !isFound else { return }
        let members = prevailing.committed.membership
        let others = machines.filter { $0 !== machine && members.recognizes($0.identity) }
        if let promoted = promotedLearner(unknownTo: machine) { restart([promoted]) {} }
        guard !canReachMember else { return }
        let knowsMember = others.contains { other in known.contains { $0.identity == other.identity } }
        restart(knowsMember ? [machine] : others) {}
    }

    /// A force-promoted node that the machine still considers a learner. The machine sends no requests to a learner, so
    /// only an operator can tell that node where the machine has moved.
    private func promotedLearner(unknownTo machine: Machine) -> Machine? {
        let known = oracle(of: machine).records[machine.number].stored.membership
        let members = prevailing.committed.membership
        guard known.epoch != members.epoch else { return nil }
        let promoted = members.voters.first { known.recognizes($0.identity) && known[$0.id]?.kind == .learner }
        return promoted.map { self.machine(of: $0.identity) }
    }

    /// Restarts the process with another release.
    func install(_ format: Format, on machine: Machine) {
        restart([machine]) { machine.reads = format }
    }

    /// Starts a clone of a machine's directory on another machine, but only if every peer can detect the clone: each
    /// must have recorded a boot of the original that the clone lacks.
    func startCopy(of original: Machine) {
        guard let copy = machines.first(where: \.isForCopies), !copy.isInUse, !original.isLost,
            knobs.echoPermille == 0, let backup = original.backup
        else { return }
        let others = machines.filter { other in
            other.number != original.number && other.isInUse && other.kind != .learner && !other.isLost
        }
        guard others.allSatisfy({ $0.recordedBoots[original.id].map(backup.boots.lacks) ?? false }) else { return }
        trace("a copy of \(original.id), of start \(backup.boots.count), is started beside it")
        statistics.count(.copy)
        copy.id = original.id
        copy.incarnation = original.incarnation
        copy.kind = original.kind
        copy.disk = backup.disk.copy()
        copy.isInUse = true
        copy.isOutdated = true
        copy.ownOracle = Oracle(machines: machines)
        start(copy)
    }
}
