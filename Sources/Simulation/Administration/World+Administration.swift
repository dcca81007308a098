import Raft
import SimulatedDisk
import Storage

// Changes of the membership by operators, and new nodes that join.
extension World {
    /// Begins a change of a scenario, if there is anything to do.
    func begin(_ wish: MemberEvent) {
        switch wish {
        case .join(let name, let id, let kind):
            let machine = machine(name)
            guard !machine.isInUse else { return }
            machine.id = id
            machine.kind = kind
            machine.isInUse = true
            start(machine)
            begin(.member(machine.member(kind)), joiner: machine.number)
        case .remove(let id):
            guard let member = (id ?? leader?.id).flatMap({ prevailing.committed.membership[$0] }) else { return }
            begin(.gone(MemberIdentity(id: member.id, incarnation: member.incarnation)))
        case .demote(let id):
            guard var member = prevailing.committed.membership[id], member.kind == .voter else { return }
            member.kind = .learner
            begin(.member(member))
        }
    }

    private func begin(_ goal: MemberGoal, joiner: Int? = nil) {
        let number = errands.count
        let random = seeds.random(.administration, number)
        errands.append(Errand(number: number, goal: goal, joiner: joiner, target: 0, random: random))
        schedule(.errand(number), in: .zero)
    }

    private static var pause: Duration { .milliseconds(20) }

    func pursue(_ number: Int) {
        let errand = errands[number]
        guard !errand.isOver else { return }
        if let joiner = errand.joiner.map({ machines[$0] }) {
            let isRunning = (joiner.joining != nil || joiner.replica != nil) && !joiner.isPaused
            guard isRunning else { return schedule(.errand(number), in: Self.pause) }
        }
        errand.attempts += 1
        // An operator gives up in the end. A joining node asks as long as it runs.
        guard errand.joiner != nil || errand.attempts < Errand.attemptsMax else { return errand.isOver = true }
        let isNew = errand.joiner.map { machines[$0].joining != nil || errand.isNewAgain } ?? false
        let goal = isNew ? errand.goal.asNew : errand.goal
        let call = AdministrationCall(errand: number, machine: errand.target, goal: goal, isNew: isNew)
        schedule(.administrationArrives(call), in: administrationDelay(errand))
        schedule(.administrationExpires(call), in: .microseconds(knobs.requestTimeout))
    }

    private func administrationDelay(_ errand: Errand) -> Duration { .microseconds(errand.random.next(in: 50...300)) }

    /// A random machine; once the faults have ended, one of those that work.
    private func anyMachine(_ errand: Errand) -> Int {
        let choice = machines.filter { $0.isTakenIn && !$0.isWiped && !$0.isForCopies }.map(\.number)
        return errand.random.pick(probe.map { probe in choice.filter(probe.core.contains) } ?? choice)
    }

    func arrive(_ call: AdministrationCall) {
        guard !call.isOver else { return }
        let machine = machines[call.machine]
        if let replica = machine.replica {
            replica.receive(.administration(call))
        } else if !machine.isOff {
            answer(call, .notAccepted(primary: nil))
        }
    }

    func answer(_ call: AdministrationCall, _ outcome: AdministrationOutcome) {
        schedule(.administrationAnswered(call, outcome), in: administrationDelay(errands[call.errand]))
    }

    func answered(_ call: AdministrationCall, _ outcome: AdministrationOutcome) {
        let errand = errands[call.errand]
        guard !call.isOver, !errand.isOver else { return }
        call.isOver = true
        hash.mix(7)
        hash.mix(call.entry?.index.rawValue ?? 0)
        trace("errand \(errand.number), \(errand.goal): \(outcome)")
        switch outcome {
        case .changed(let isLast):
            statistics.membershipChanges += 1
            makeProgress(errand, call, isLast: isLast)
        case .done: makeProgress(errand, call, isLast: true)
        case .refused(let isFinal):
            // A node that is not admitted continues to ask. One that is a member stays what it is.
            guard isFinal, !call.isNew else { break }
            if mayBeUnknown(errand) { errand.isNewAgain = true } else { errand.isOver = true }
        case .notAccepted(let primary):
            errand.target = primary ?? anyMachine(errand)
            takePart(errand, call)
        }
        schedule(.errand(errand.number), in: Self.pause)
    }

    private func makeProgress(_ errand: Errand, _ call: AdministrationCall, isLast: Bool) {
        if call.isNew, !errand.isNewAgain, let joiner = errand.joiner.map({ machines[$0] }) {
            // The process has ended meanwhile, and the next one asks again.
            guard joiner.joining != nil, !joiner.isPaused else { return }
            takeIn(joiner)
        }
        errand.isNewAgain = false
        errand.isOver = isLast && call.goal == errand.goal
        guard isLast, case .gone(let identity) = errand.goal, errand.random.next(below: 2) == 0 else { return }
        // Some operators stop a node after removing it.
        guard let machine = machines.first(where: { $0.identity == identity }) else { return }
        resume(machine)
        crash(machine, power: .kept, operations: 100)
    }

    func expire(_ call: AdministrationCall) {
        guard !call.isOver else { return }
        call.isOver = true
        let errand = errands[call.errand]
        errand.target = anyMachine(errand)
        takePart(errand, call)
        schedule(.errand(errand.number), in: .zero)
    }

    // MARK: New nodes

    /// Notes that the process has a data directory without a cluster.
    func beginJoining(_ machine: Machine, _ directory: DataDirectory) {
        machine.joining = directory
        machine.isAddressed = false
        trace("\(machine.id) waits to be taken in (boot \(machine.boot))")
    }

    /// Takes in a node that its cluster addresses, although no primary has told it so.
    private func takePart(_ errand: Errand, _ call: AdministrationCall) {
        guard call.isNew, let joiner = errand.joiner.map({ machines[$0] }), joiner.isAddressed, joiner.joining != nil,
            !joiner.isPaused
        else { return }
        takeIn(joiner)
    }

    /// Whether the change that added a joining node may never have been committed. A node that was removed does not add
    /// itself again.
    private func mayBeUnknown(_ errand: Errand) -> Bool {
        guard let joiner = errand.joiner.map({ machines[$0] }), let directory = joiner.keeper?.directory else {
            return false
        }
        return (try? directory.hasHad(joiner.identity)) == false
    }

    /// Records that this node is a member, which begins its log.
    private func takeIn(_ machine: Machine) {
        guard let directory = machine.joining else { return }
        _ = machine.clock.read(at: now)
        do throws(StorageError) {
            try directory.adopt(cluster: cluster, formation: nil)
            machine.joining = nil
            if beginKeeping(machine, directory) { try begin(machine, directory) }
        } catch {
            startFailed(machine, error)
        }
    }
}
