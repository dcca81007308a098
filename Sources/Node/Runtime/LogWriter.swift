import Raft
import Replica
import Storage
import Synchronization
import Threads

/// The one thread that writes to the log. Everything handed over during one sync goes to the disk in the next append,
/// with a single sync.
final class LogWriter: Sendable {
    private enum Work: Sendable {
        case persist(Persist)
        case stop
    }

    private let inbox = Inbox<Work>()
    private let directory: DataDirectory
    private let report: @Sendable (ReplicaInput) -> Void
    private let thread = WorkerThread(name: "log-writer")

    /// The pause before a write is tried again on a full disk.
    private static let retryDelay = Duration.milliseconds(100)
    /// After this long without a write, the log is sealed. From then on, damage to the last batch can be told from a
    /// torn write.
    private static let sealDelay = Duration.seconds(1)
    /// After this long, a vote is written a second time if the log was too busy to be sealed.
    private static let voteCopyDelay = Duration.seconds(1)

    /// - Parameter report: called with what is on disk, how much room there is, and when nothing can be written any
    ///   more.
    init(directory: DataDirectory, report: @escaping @Sendable (ReplicaInput) -> Void) {
        self.directory = directory
        self.report = report
    }

    func start() {
        thread.start { [self] in run() }
    }

    /// Queues a write; writes reach the disk in the order of the calls.
    func write(_ persist: Persist) {
        inbox.send(.persist(persist))
    }

    /// Ends the thread after the queued writes. A write that waits for room is given up.
    func stop() {
        inbox.send(.stop)
        thread.join()
    }

    private func run() {
        var work: [Work] = []
        var batch: [Persist] = []
        var isStopping = false
        /// The room that was last reported.
        var told: DiskSpace?
        var sealAt: Instant?
        var copyVoteAt: Instant?
        func publishSpace() {
            let diskSpace = directory.diskSpace
            guard diskSpace.isNews(after: told) else { return }
            told = diskSpace
            report(.diskSpace(diskSpace))
        }
        while true {
            // While a write waits for room, there is none, even if a smaller one would fit.
            if batch.isEmpty { publishSpace() }
            let mustRecheck = !batch.isEmpty || told?.hasPlenty == false
            let deadline = mustRecheck ? Clocks.monotonic() + Self.retryDelay : sealAt
            if !isStopping { inbox.receive(into: &work, until: deadline) }
            for item in work {
                switch item {
                case .persist(let persist): batch.append(persist)
                case .stop: isStopping = true
                }
            }
            work.removeAll(keepingCapacity: true)
            do throws(StorageError) {
                if let last = batch.last {
                    guard !directory.isDeleted else {
                        return report(.failed("the data directory was deleted while the node was running"))
                    }
                    try directory.persist(batch)
                    let now = Clocks.monotonic()
                    if batch.contains(where: { $0.hardState != nil }) { copyVoteAt = now + Self.voteCopyDelay }
                    batch.removeAll(keepingCapacity: true)
                    sealAt = now + Self.sealDelay
                    // A node that only takes what fits must know how much room is left.
                    if told?.acceptsProposals == false { publishSpace() }
                    report(.persisted(last.token))
                    if let due = copyVoteAt, due <= now {
                        copyVoteAt = nil
                        try directory.copyVote()
                    }
                } else if let due = sealAt, due <= Clocks.monotonic() {
                    sealAt = nil
                    try directory.seal()
                }
            } catch  where error.isShortage {
                if told?.acceptsProposals != false {
                    let diskSpace = directory.diskSpace.refusingProposals(because: error)
                    told = diskSpace
                    report(.diskSpace(diskSpace))
                }
            } catch {
                return report(.failed(error.description))
            }
            if isStopping { return }
        }
    }
}
