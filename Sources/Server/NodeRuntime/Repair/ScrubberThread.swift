import Logging
import Synchronization
import TandemHTTPClient
import TandemRaft
import TandemReplica
import TandemStorage
import TandemThreads

/// Runs the `LogScrubber` once the node belongs to a cluster.
final class ScrubberThread: ScrubberShell, ReplicaReporter, Sendable {
    let inbox: Inbox<ThreadInput>
    let logger: Logger
    private let directory: DataDirectory
    private let client: HTTPClient
    private let wakeUp = Semaphore()
    private let isStopping = Atomic(false)
    private let thread = WorkerThread(name: "log-keeper")

    init(directory: DataDirectory, client: HTTPClient, inbox: Inbox<ThreadInput>, logger: Logger) {
        self.directory = directory
        self.client = client
        self.inbox = inbox
        self.logger = logger
    }

    func start(_ configuration: NodeConfiguration) {
        thread.start { [self] in
            let isWitness = configuration.ownKind(in: directory) == .witness
            var scrubber = LogScrubber(directory: directory, isWitness: isWitness)
            scrubber.scan(every: configuration.scrubInterval, bytesMax: configuration.scrubBytesMax, now: now)
            do {
                while !mustStop {
                    let deadline = try scrubber.step(self)
                    if let deadline { _ = wakeUp.wait(until: deadline.nanoseconds) } else { wakeUp.wait() }
                }
            } catch {
                report(.failed("log scrub or repair failed: \(error)"))
            }
        }
    }

    func stop() {
        isStopping.store(true, ordering: .sequentiallyConsistent)
        wakeUp.signal()
        thread.join()
    }

    /// Starts a repair after a reader found corruption. Never blocks.
    func reportCorruption() { wakeUp.signal() }

    var mustStop: Bool { isStopping.load(ordering: .sequentiallyConsistent) }

    func copySource(for peer: Membership.Member, in cluster: ClusterID) -> any CopySource {
        RepairClient(peer: peer, cluster: cluster, own: directory.owner, client: client)
    }
}
