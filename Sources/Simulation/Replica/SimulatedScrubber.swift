import Raft
import SimulatedDisk
import Storage

/// The simulator's counterpart of `LogScrubber`: scans one log for corruption and repairs it from other machines.
final class SimulatedScrubber {
    unowned(unsafe) let world: World
    unowned(unsafe) let machine: Machine
    let boot: Int
    let directory: DataDirectory
    /// The entries that can't be read, when last checked.
    private(set) var lost: [ClosedRange<LogIndex>] = []

    private var scrub: ScrubCursor
    private var roundBegan: Instant
    /// The number of the event on the agenda that counts.
    private var call = 0

    /// The pause before asking again for entries that nobody has.
    private static let retryDelay = Duration.milliseconds(100)
    /// How many bytes are read at a time.
    private static let stepBytes = 4096

    init(world: World, machine: Machine, directory: DataDirectory) {
        self.world = world
        self.machine = machine
        self.directory = directory
        boot = machine.boot
        scrub = ScrubCursor(directory.log)
        roundBegan = world.now
    }

    var isIntact: Bool { lost.isEmpty && directory.log.corruption.isEmpty }

    /// Reads the log now, because somebody found damage or it is due.
    func wake() { schedule(in: .zero) }

    private func schedule(in delay: Duration) {
        call += 1
        world.schedule(.scrubber(machine: machine.number, boot: boot, call: call), in: delay)
    }

    func run(_ call: Int) {
        guard call == self.call else { return }
        guard !machine.isDiskHung else { return schedule(in: Self.retryDelay) }
        do throws(StorageError) {
            try runRepair()
            if machine.disk.isDead { return world.trapped(machine) }
            if isIntact { try read() } else { schedule(in: Self.retryDelay) }
        } catch {
            if machine.disk.isDead { return world.trapped(machine) }
            world.scrubberFailed(on: machine, error)
        }
    }

    private func read() throws(StorageError) {
        let interval = world.knobs.scrub
        guard interval > 0 else { return }
        let step = try scrub.step(bytesMax: Self.stepBytes)
        if step.isRoundComplete, let corruptAt = machine.corruptAt, corruptAt < roundBegan { machine.corruptAt = nil }
        if step.isRoundComplete || !step.corruption.isEmpty { roundBegan = world.now }
        schedule(in: step.corruption.isEmpty ? .microseconds(interval) : .zero)
    }

    private func runRepair() throws(StorageError) {
        guard !directory.log.corruption.isEmpty || !lost.isEmpty else { return }
        note()
        // Rewritten bytes are vouched for by the next batch.
        machine.vouched = [:]
        let repair = LogRepair(
            directory: directory,
            sources: try sources(),
            withoutPayloads: machine.kind == .witness,
            mustStop: { false }
        )
        let beginning = directory.log.summary.base
        do throws(StorageError) {
            let reasons = try repair.run()
            if !reasons.isEmpty { world.trace("\(machine.id) gets no copies: \(reasons.joined(separator: "; "))") }
        } catch {
            guard !error.isFinal, !machine.disk.isDead else { throw error }
            world.trace("\(machine.id) can't put back what it lost: \(error)")
        }
        recordLogStart(otherThan: beginning)
        note(isNews: directory.log.summary.base != beginning)
    }

    /// The lost entries may have been before the beginning of another member's log.
    private func recordLogStart(otherThan former: EntryID) {
        guard let base = directory.base, base.entry != former, !machine.disk.isDead else { return }
        world.oracle(of: machine).restoredSnapshot(from: base, machine)
    }

    private func note(isNews: Bool = false) {
        let found = directory.log.corruption.lostRanges
        guard found != lost || isNews else { return }
        world.trace("\(machine.id) can't read \(found) of its log")
        let wasIntact = lost.isEmpty
        lost = found
        if wasIntact, !lost.isEmpty { world.statistics.damaged += 1 }
        if !wasIntact, lost.isEmpty {
            world.statistics.repaired += 1
            world.oracle(of: machine).repaired(machine, directory)
        }
        world.scrubberReports(self)
    }

    /// The machines to ask. A witness has no messages to copy.
    private func sources() throws(StorageError) -> [any CopySource] {
        try directory.everyKnownMember().filter { $0.id != machine.id && $0.kind != .witness }.map {
            SimulatedRepairClient(world: world, from: machine, to: world.machine(of: $0.identity))
        }
    }
}

/// Fetches entries from another machine, without delay, if it is running and reachable.
private struct SimulatedRepairClient: CopySource {
    let world: World
    let from: Machine
    let to: Machine

    var id: NodeID { to.id }

    func copies(of range: ClosedRange<LogIndex>) -> Result<[Entry], CopyUnavailable> {
        guard let directory = to.scrubber?.directory, !to.isPaused, !to.isDiskHung, world.isConnected(from, to) else {
            return .failure(CopyUnavailable(reason: "\(id) does not answer"))
        }
        do throws(StorageError) {
            let copies = try directory.log.copies(of: range, bytesMax: world.settings.appendBytesMax)
            guard copies.first?.index == range.lowerBound else {
                let isRemoved = range.lowerBound <= directory.log.summary.base.index
                return .failure(
                    CopyUnavailable(
                        reason: "\(id) has no entry \(range.lowerBound)",
                        base: isRemoved ? directory.base : nil
                    )
                )
            }
            world.oracle(of: to).copied(copies, from: to)
            return .success(copies)
        } catch {
            return .failure(CopyUnavailable(reason: "\(id) can't read them: \(error)"))
        }
    }
}
