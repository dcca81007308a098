import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage

/// Runs the `LogScrubber` in simulated time, and reports its repairs to the oracle.
final class SimulatedScrubber {
    let process: SimulatedProcess
    private let timer = SimulatedTimer()
    private var scrubber: LogScrubber
    private var roundBegan: Instant

    init(_ process: SimulatedProcess) {
        self.process = process
        roundBegan = process.world.now
        let isWitness = process.machine.kind == .witness
        scrubber = LogScrubber(directory: process.directory, isWitness: isWitness, stepBytes: 4096)
        scan(every: process.world.knobs.scrub)
    }

    var directory: DataDirectory { process.directory }
    var isIntact: Bool { scrubber.health.isIntact && directory.log.corruption.isEmpty }

    func scan(every microseconds: Int) {
        scrubber.scan(every: microseconds > 0 ? .microseconds(microseconds) : nil, now: process.now)
        wake()
    }

    func wake() { timer.set(process.now, in: process, step) }

    private func step() throws {
        let (world, machine) = (process.world, process.machine)
        let before = scrubber.health
        let wasIntact = isIntact
        let beginning = directory.log.summary.base
        // After a repair, the rewritten bytes count as complete only once another batch follows them.
        if !wasIntact {
            machine.vouched = [:]
            roundBegan = world.now
        }
        timer.set(try scrubber.step(process), in: process, step)
        guard !machine.disk.isDead else { return }
        let health = scrubber.health
        if health.scrubs > before.scrubs {
            if let corruptAt = machine.corruptAt, corruptAt < roundBegan { machine.corruptAt = nil }
            roundBegan = world.now
        }
        if let base = directory.base, directory.log.summary.base != beginning {
            world.oracle(of: machine).restoredSnapshot(from: base, machine)
        }
        if before.isIntact, !health.isIntact || health.repaired > before.repaired { world.statistics.damaged += 1 }
        guard health.isIntact else { return world.trace("\(machine.id) can't repair its log: \(health)") }
        if health.repaired > before.repaired {
            world.statistics.repaired += 1
            world.oracle(of: machine).repaired(machine, directory)
        }
        if machine.replica == nil, directory.log.corruption.lostRanges.isEmpty { try world.begin(process) }
    }
}

extension SimulatedProcess: ScrubberShell {
    var mustStop: Bool { false }

    func copySource(for peer: Membership.Member, in cluster: ClusterID) -> any CopySource {
        SimulatedRepairClient(world: world, from: machine, to: world.machine(of: peer.identity))
    }
}

/// Fetches entries from another machine, without delay, if it is running and reachable.
private struct SimulatedRepairClient: CopySource {
    let world: World
    let from: Machine
    let to: Machine

    var id: NodeID { to.id }

    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable> {
        guard let directory = to.process?.directory, !to.isPaused, !to.isDiskHung, world.isConnected(from, to) else {
            return .failure(CopyUnavailable(reason: "\(id) does not answer"))
        }
        do {
            let copies = try directory.log.copies(of: range, bytesMax: world.settings.appendBytesMax)
            guard copies.first?.index == range.lowerBound else {
                let isRemoved = range.lowerBound <= directory.log.summary.base.index
                return .failure(
                    CopyUnavailable(
                        reason: "\(id) has no entry \(range.lowerBound)",
                        base: isRemoved ? try directory.base(for: from.identity) : nil
                    )
                )
            }
            world.oracle(of: to).check(copies, readBy: to)
            return .success(copies)
        } catch {
            return .failure(CopyUnavailable(reason: "\(id) can't read them: \(error)"))
        }
    }
}
