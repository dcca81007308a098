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
        let number = adminTasks.count
        let random = seeds.random(.administration, number)
        adminTasks.append(AdminTask(number: number, goal: goal, joiner: joiner, target: 0, random: random))
        schedule(.adminTask(number), in: .zero)
    }

    private static var pause: Duration { .milliseconds(20) }

    func pursue(_ number: Int) {
        let adminTask = adminTasks[number]
        guard !adminTask.isOver else { return }
        if let joiner = adminTask.joiner.map({ machines[$0] }) {
            let isRunning = (joiner.joining != nil || joiner.replica != nil) && !joiner.isPaused
            guard isRunning else { return schedule(.adminTask(number), in: Self.pause) }
        }
        adminTask.attempts += 1
        // An operator gives up in the end. A joining node asks as long as it runs.
        guard adminTask.joiner != nil || adminTask.attempts < AdminTask.attemptsMax else {
            return adminTask.isOver = true
        }
        let isNew = adminTask.joiner.map { machines[$0].joining != nil || adminTask.isNewAgain } ?? false
        let goal = isNew ? adminTask.goal.asNew : adminTask.goal
        let call = AdministrationCall(adminTask: number, machine: adminTask.target, goal: goal, isNew: isNew)
        schedule(.administrationArrives(call), in: administrationDelay(adminTask))
        schedule(.administrationExpires(call), in: .microseconds(knobs.requestTimeout))
    }

    private func administrationDelay(_ adminTask: AdminTask) -> Duration {
        .microseconds(adminTask.random.next(in: 50...300))
    }

    /// A random machine; once the faults have ended, one of those that work.
    private func anyMachine(_ adminTask: AdminTask) -> Int {
        let choice = machines.filter { $0.isTakenIn && !$0.isWiped && !$0.isForCopies }.map(\.number)
        return adminTask.random.pick(probe.map { probe in choice.filter(probe.core.contains) } ?? choice)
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
        schedule(.administrationAnswered(call, outcome), in: administrationDelay(adminTasks[call.adminTask]))
    }

    func answered(_ call: AdministrationCall, _ outcome: AdministrationOutcome) {
        let adminTask = adminTasks[call.adminTask]
        guard !call.isOver, !adminTask.isOver else { return }
        call.isOver = true
        hash.mix(7)
        hash.mix(call.entry?.index.rawValue ?? 0)
        trace("errand \(adminTask.number), \(adminTask.goal): \(outcome)")
        switch outcome {
        case .changed(let isLast):
            statistics.membershipChanges += 1
            makeProgress(adminTask, call, isLast: isLast)
        case .done: makeProgress(adminTask, call, isLast: true)
        case .refused(let isFinal):
            // A node that is not admitted continues to ask. One that is a member stays what it is.
            guard isFinal, !call.isNew else { break }
            if mayBeUnknown(adminTask) { adminTask.isNewAgain = true } else { adminTask.isOver = true }
        case .notAccepted(let primary):
            adminTask.target = primary ?? anyMachine(adminTask)
            takePart(adminTask, call)
        }
        schedule(.adminTask(adminTask.number), in: Self.pause)
    }

    private func makeProgress(_ adminTask: AdminTask, _ call: AdministrationCall, isLast: Bool) {
        if call.isNew, !adminTask.isNewAgain, let joiner = adminTask.joiner.map({ machines[$0] }) {
            // The process has ended meanwhile, and the next one asks again.
            guard joiner.joining != nil, !joiner.isPaused else { return }
            takeIn(joiner)
        }
        adminTask.isNewAgain = false
        adminTask.isOver = isLast && call.goal == adminTask.goal
        guard isLast, case .gone(let identity) = adminTask.goal, adminTask.random.next(below: 2) == 0 else { return }
        // Some operators stop a node after removing it.
        guard let machine = machines.first(where: { $0.identity == identity }) else { return }
        resume(machine)
        crash(machine, power: .kept, operations: 100)
    }

    func expire(_ call: AdministrationCall) {
        guard !call.isOver else { return }
        call.isOver = true
        let adminTask = adminTasks[call.adminTask]
        adminTask.target = anyMachine(adminTask)
        takePart(adminTask, call)
        schedule(.adminTask(adminTask.number), in: .zero)
    }

    // MARK: New nodes

    /// Notes that the process has a data directory without a cluster.
    func beginJoining(_ machine: Machine, _ directory: DataDirectory) {
        machine.joining = directory
        machine.isAddressed = false
        trace("\(machine.id) waits to be taken in (boot \(machine.boot))")
    }

    /// Takes in a node that its cluster addresses, although no primary has told it so.
    private func takePart(_ adminTask: AdminTask, _ call: AdministrationCall) {
        guard call.isNew, let joiner = adminTask.joiner.map({ machines[$0] }), joiner.isAddressed,
            joiner.joining != nil,
            !joiner.isPaused
        else { return }
        takeIn(joiner)
    }

    /// Whether the change that added a joining node may never have been committed. A node that was removed does not add
    /// itself again.
    private func mayBeUnknown(_ adminTask: AdminTask) -> Bool {
        guard let joiner = adminTask.joiner.map({ machines[$0] }), let directory = joiner.process?.directory else {
            return false
        }
        return (try? directory.committedKinds(of: joiner.identity)) == []
    }

    /// Records that this node is a member, which begins its log.
    private func takeIn(_ machine: Machine) {
        guard let directory = machine.joining else { return }
        _ = machine.clock.read(at: now)
        do throws(StorageError) {
            try directory.adopt(cluster: cluster, bootstrap: nil)
            machine.joining = nil
            if startScrubbing(machine, directory) { try begin(machine, directory) }
        } catch {
            startFailed(machine, error)
        }
    }
}
