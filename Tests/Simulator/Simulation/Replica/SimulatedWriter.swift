import TandemRaft
import TandemReplica
import TandemSimulatedDisk

/// Runs the `LogWriter` in simulated time. A write takes effect when it ends, or partly if a crash interrupts it.
final class SimulatedWriter {
    private let process: SimulatedProcess
    private let timer = SimulatedTimer()
    private var writer: LogWriter
    /// The writes that arrived while another write was in progress.
    private var queue: [Persist] = []
    private var isWriting = false
    /// Whether a failed attempt may have left a part of the current batch on disk.
    private var isRetrying = false

    init(_ process: SimulatedProcess) {
        self.process = process
        writer = LogWriter(directory: process.directory)
    }

    func write(_ persist: Persist) {
        queue.append(persist)
        if !isWriting { wait(until: nil) }
    }

    /// Starts the queued writes, or sleeps if there are none.
    func wait(until deadline: Instant?) {
        isWriting = !queue.isEmpty
        timer.set(isWriting ? nil : deadline, in: process, step)
        writer.batch += queue
        queue.removeAll(keepingCapacity: true)
        if isWriting { process.runOnDisk(step) }
    }

    /// Cuts the power after this many disk operations of the current write.
    func interrupt(after operations: Int) {
        guard isWriting, !process.machine.isDiskHung else { return }
        process.machine.disk.inject(.powerCutWithin, at: process.machine.disk.operations + operations + 1)
        // The process dies before it sees the result.
        _ = try? writer.step(process)
    }

    private func step() throws {
        let machine = process.machine
        let batch = writer.batch
        let before = process.world.hasFlips && !batch.isEmpty && !isRetrying ? machine.usedBytes : nil
        defer {
            isRetrying = !writer.batch.isEmpty
            // Check whether the batch became durable, which is possible even if the step failed.
            if let first = batch.first, writer.batch.first?.token != first.token, let replica = machine.replica {
                // Only a log write proves that the previous batch is complete. Persisting a vote does not.
                if let before, !machine.disk.isDead, machine.usedBytes.contains(where: { $1 > (before[$0] ?? .max) }) {
                    machine.vouched = before
                }
                replica.oracle.persisted(batch, by: replica)
            }
        }
        wait(until: try writer.step(process))
    }
}
