import DequeModule
import Raft
import Replica
import SimulatedDisk
import Storage

/// The state of the one thread that writes to the log. Everything handed over during one sync goes to the disk in the
/// next append, with a single sync.
struct SimulatedWriter {
    enum Phase {
        /// There is nothing to do before `wakeAt`.
        case idle
        /// A batch is being written.
        case writing
        /// The disk is full, and the write is tried again later.
        case waitingForSpace
    }

    var phase = Phase.idle
    /// Writes that were handed over and not taken yet.
    var queue: [Persist] = []
    /// Writes that were taken and are not on disk yet.
    var batch: [Persist] = []
    /// The base from which the log is to continue.
    var base: StoredSnapshot?
    /// The room that was last reported.
    var told: DiskSpace?
    var sealAt: Instant?
    /// The number of the event on the agenda that counts; nil if none does.
    var call: Int?
    var lastCall = 0

    static let retryDelay = Duration.milliseconds(100)
    static let sealDelay = Duration.seconds(1)
}

// The log writer in simulated time. All effects of a write happen at its end. Before that, only a crash could reveal a
// part of them, and the crash takes care of it.
extension SimulatedShell {
    /// Looks how much room there is, like each writer that begins: on a full disk, nothing else may call it.
    func startWriter() { scheduleWriter(at: world.now) }

    func write(_ persist: Persist) {
        writer.queue.append(persist)
        if writer.phase == .idle { beginWriting() }
    }

    func trim(to base: StoredSnapshot) {
        writer.base = base
        if writer.phase == .idle { beginWriting() }
    }

    private func beginWriting() {
        writer.batch += writer.queue
        writer.queue = []
        writer.phase = .writing
        scheduleWriter(at: world.now + diskTime())
    }

    private func scheduleWriter(at time: Instant) {
        writer.lastCall += 1
        writer.call = writer.lastCall
        world.eventQueue.add(
            .writer(machine: machine.number, boot: boot, call: writer.lastCall),
            at: max(world.now, time)
        )
    }

    func writerRuns(_ call: Int) {
        guard writer.call == call, !machine.isDiskHung else { return }
        writer.call = nil
        // Updates the clock that the storage code reads.
        _ = machine.clock.read(at: world.now)
        do throws(StorageError) {
            if writer.phase != .idle {
                try writeBatch()
                try cutLog()
                writer.phase = .idle
            } else if let due = writer.sealAt, due <= world.now {
                writer.sealAt = nil
                try directory.seal()
            }
        } catch  where error.isShortage {
            recordFull()
        } catch {
            return writerFailed(error)
        }
        reportSpace()
        // Checking the room may have made a segment.
        if machine.disk.isDead { return world.trapped(machine) }
        proceed()
    }

    /// Notes that the disk works again.
    func diskEased() {
        if writer.call != nil || writer.phase != .idle { scheduleWriter(at: world.now) }
    }

    private func writeBatch() throws(StorageError) {
        guard let last = writer.batch.last else { return }
        let before = world.hasFlips ? machine.usedBytes : [:]
        try directory.persist(writer.batch)
        // A vote alone does not vouch for the last batch of the log.
        if world.hasFlips, machine.usedBytes != before { machine.vouched = before }
        if let replica { replica.oracle.persisted(writer.batch, by: replica) }
        writer.batch = []
        writer.sealAt = world.now + SimulatedWriter.sealDelay
        receive(.persisted(last.token))
    }

    private func cutLog() throws(StorageError) {
        guard let base = writer.base else { return }
        // Another node's base has replaced it.
        if base.entry.index > directory.log.summary.base.index {
            try directory.trim(to: base)
            if let replica { replica.oracle.trimmed(base, by: replica) }
            receive(.diskWork(.trimmed))
        }
        writer.base = nil
    }

    private func recordFull() {
        if writer.phase == .writing { writer.phase = .waitingForSpace }
        guard writer.told?.acceptsProposals != false else { return }
        var diskSpace = directory.diskSpace
        diskSpace.acceptsProposals = false
        writer.told = diskSpace
        receive(.diskSpace(diskSpace))
    }

    private func writerFailed(_ error: StorageError) {
        if machine.disk.isDead { return world.trapped(machine) }
        receive(.failed(error.description))
    }

    private func reportSpace() {
        guard writer.phase != .waitingForSpace else { return }
        let diskSpace = directory.diskSpace
        guard diskSpace.isNews(after: writer.told) else { return }
        writer.told = diskSpace
        receive(.diskSpace(diskSpace))
    }

    private func proceed() {
        switch writer.phase {
        case .waitingForSpace:
            writer.batch += writer.queue
            writer.queue = []
            scheduleWriter(at: world.now + SimulatedWriter.retryDelay)
        case .idle where !writer.queue.isEmpty: beginWriting()
        // The room of a small disk is looked at again.
        case .idle where writer.told?.hasPlenty == false:
            scheduleWriter(at: world.now + SimulatedWriter.retryDelay)
        case .idle: if let sealAt = writer.sealAt { scheduleWriter(at: sealAt) }
        case .writing: preconditionFailure("a write ended and is still under way")
        }
    }
}
