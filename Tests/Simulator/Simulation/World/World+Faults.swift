import TandemRaft
import TandemSimulatedDisk

// Fault injection.
extension World {
    func perform(_ fault: InjectedFault) {
        switch fault {
        // Bootstrap needs every listed node, at its listed address.
        case .wipe, .loseTail, .backUp, .move, .swap, .promote: if formedAt == nil { return }
        default: break
        }
        if let kind = fault.kind, !kind.isConditional { statistics.count(kind) }
        trace("fault: \(fault)")
        hash.mix(5)
        hash.mix(now.nanoseconds)
        recordTrouble(fault)
        switch fault {
        case .crash(let id, let power, let operations): crash(machine(id), power: power, operations: operations)
        case .trap(let id, let power, let operation):
            machine(id).trapPower = power
            machine(id).disk.inject(.powerCutWithin, at: machine(id).disk.operations + operation)
        case .start(let id): start(machine(id))
        case .pause(let id): if machine(id).process != nil { machine(id).isPaused = true }
        case .resume(let id): resume(machine(id))
        case .cut(let from, let to): links[machine(from).number][machine(to).number].isCut = true
        case .restoreLink(let from, let to): links[machine(from).number][machine(to).number].isCut = false
        case .narrowLinks(let id, let bytes): machine(id).requestBytesMax = bytes == 0 ? nil : bytes
        case .set(let setting, let value): knobs[keyPath: setting.knob] = value
        case .slowDisk(let id, let microseconds): slowDown(machine(id), by: microseconds, isErratic: false)
        case .erraticDisk(let id, let microseconds): slowDown(machine(id), by: microseconds, isErratic: true)
        case .hangDisk(let id): machine(id).isDiskHung = true
        case .fillDisk(let id):
            machine(id).isDiskFull = true
            machine(id).disk.setCapacity(0)
        case .healDisk(let id): healDisk(of: machine(id))
        case .failDisk(let id, let operation):
            machine(id).hasFailingDisk = true
            machine(id).disk.inject(.error, at: machine(id).disk.operations + operation)
        case .crowdDisk(let id, let operation):
            machine(id).disk.inject(.noRoom, at: machine(id).disk.operations + operation)
        case .lackFile(let id, let operation):
            machine(id).disk.inject(.noFile, at: machine(id).disk.operations + operation)
        case .jumpClock(let id, let milliseconds):
            machine(id).clock.jumpWall(milliseconds: milliseconds)
            timeBounds.recordJump(of: machine(id))
        case .rateClock(let id, let rate): setRate(of: machine(id), to: rate)
        case .transfer(let id): leader?.replica?.receive(.request { $0.transfer(to: id) })
        case .wipe(let id): wipe(machine(id))
        case .loseTail(let id): loseTail(of: machine(id))
        case .backUp(let id): backUp(machine(id))
        case .restore(let id): restore(machine(id))
        case .flip(let id, let target, let number): flip(machine(id), target, number)
        case .membership(let wish): begin(wish)
        case .promote(let id, let policy): beginPromotion(of: machine(id), policy)
        case .move(let id): move(machine(id))
        case .swap(let id, let other): swap(machine(id), machine(other))
        case .install(let id, let format): install(format, on: machine(id))
        case .copy(let id): startCopy(of: machine(id))
        }
    }

    /// The leader with the highest term. Ignores copies: a single node's copy leads until it finds the original.
    var leader: Machine? {
        machines.filter { !$0.isForCopies && $0.replica?.node.role == .leader }
            .max { ($0.replica?.node.term ?? .zero) < ($1.replica?.node.term ?? .zero) }
    }

    private func slowDown(_ machine: Machine, by microseconds: Int, isErratic: Bool) {
        machine.diskSlowness = microseconds
        machine.isDiskErratic = isErratic
    }

    func healDisk(of machine: Machine) {
        slowDown(machine, by: 0, isErratic: false)
        machine.isDiskFull = false
        machine.disk.setCapacity(machine.diskBytes)
        machine.isDiskHung = false
        if !machine.isPaused { resume(machine) }
    }

    func setRate(of machine: Machine, to partsPerMillion: Int) {
        machine.clockRate = partsPerMillion
        machine.clock.setRate(partsPerMillion: partsPerMillion, at: now)
        if machine.replica != nil { schedule(machine.event(boot: machine.boot) { $0.wake() }, in: .zero) }
    }

    func resume(_ machine: Machine) {
        machine.isPaused = false
        for simulationEvent in machine.deferred { eventQueue.add(simulationEvent, at: now) }
        machine.deferred = []
    }
}
