import Logging
import TandemRaft
import TandemReplica
import TandemStorage
import TandemThreads

/// Runs the `LogWriter`. All writes that arrive during one sync share the next one.
final class LogWriterThread: ReplicaReporter, Sendable {
    let inbox: Inbox<ThreadInput>
    let logger: Logger
    /// Nil stops the thread.
    private let writes = Inbox<Persist?>()
    private let thread = WorkerThread(name: "log-writer")

    /// An idle node writes once in this time. It would otherwise notice a hung disk only when an election needs it.
    private static let probeInterval = Duration.seconds(30)

    init(inbox: Inbox<ThreadInput>, logger: Logger) { (self.inbox, self.logger) = (inbox, logger) }

    func start(in directory: DataDirectory, monitor: DiskMonitor) {
        thread.start { [self] in
            do { try run(in: directory, monitor: monitor) } catch { report(.failed("\(error)")) }
        }
    }

    /// Queues a write; writes reach the disk in the order of the calls.
    func write(_ persist: Persist) { writes.send(persist) }

    /// Stops the thread after the queued writes. A write that waits for disk space is discarded.
    func stop() {
        writes.send(nil)
        thread.join()
    }

    private func step(_ writer: inout LogWriter, monitor: DiskMonitor) -> Result<Instant?, StorageError> {
        monitor.beginWrite(at: now)
        defer { monitor.endWrite() }
        return Result { () throws(StorageError) in try writer.step(self) }
    }

    private func probe(_ directory: DataDirectory, monitor: DiskMonitor) throws(StorageError) {
        monitor.beginWrite(at: now)
        defer { monitor.endWrite() }
        try directory.probeDisk()
    }

    private func run(in directory: DataDirectory, monitor: DiskMonitor) throws(StorageError) {
        var writer = LogWriter(directory: directory)
        var received: [Persist?] = []
        var isStopping = false
        let wakes = WakeBatch(runsReceivers: true)
        var nextProbe = now + Self.probeInterval
        while true {
            if !writer.batch.isEmpty {
                nextProbe = now + Self.probeInterval
            } else if now >= nextProbe {
                try probe(directory, monitor: monitor)
                nextProbe = now + Self.probeInterval
            }
            let deadline = try wakes.collect { step(&writer, monitor: monitor) }.get()
            if isStopping { return }
            writes.receive(into: &received, until: min(deadline ?? nextProbe, nextProbe))
            for persist in received {
                if let persist { writer.batch.append(persist) } else { isStopping = true }
            }
            received.removeAll(keepingCapacity: true)
        }
    }
}
