import Logging
import TandemHTTPClient
import TandemNodeAPI
import TandemNodeRuntime
import TandemRaft
import TandemReplica

/// The first phase of a graceful shutdown, while the node still serves. A primary finishes its webhook requests and
/// transfers leadership, which avoids an election timeout, and every write gets a response.
struct ShutdownDrain {
    let replica: NodeRuntime
    let api: NodeServer
    let logger: Logger

    /// How long a primary waits for a starting or lagging backup to become able to take over. A former primary also
    /// waits this long for its successor.
    private static let handOverTimeout = Duration.seconds(3)
    /// The wait if no backup is reachable: long enough for one to restart.
    private static let timeoutWithoutBackup = Duration.milliseconds(500)
    /// The wait for webhook requests. It leaves time for the rest of the shutdown within Docker's default of 10 s.
    private static let pushGrace: Duration = .seconds(5)
    private static let pause = Duration.milliseconds(20)

    func run() async {
        await api.finishPushes(within: Self.pushGrace)
        await nameSuccessor()
        await awaitOutcomes()
    }

    /// Returns once another node leads, or none can take over. Returns at once on a node that does not lead.
    private func nameSuccessor() async {
        let start = ContinuousClock.now
        while true {
            switch await transfer() {
            case .transferred(let successor):
                return logger.notice("transferred leadership", metadata: ["to": "\(successor)"])
            case .notAccepted:
                return
            case .noSuccessor, .timedOut, .alreadyUnderWay, nil:
                let backups = replica.status.members.filter { $0.kind == .voter && $0.id != replica.status.nodeID }
                guard !backups.isEmpty else { return }
                guard ContinuousClock.now - start < Self.handOverTimeout(with: backups) else {
                    return logger.warning("leadership transfer timed out; stopping without a successor")
                }
                try? await Task.sleep(for: Self.pause)
            }
        }
    }

    /// Transfers leadership. Returns nil after a second without a response, after which this node knows of no primary.
    private func transfer() async -> TransferOutcome? {
        let (outcomes, continuation) = AsyncStream.makeStream(of: TransferOutcome.self)
        replica.transferLeadership(to: nil) { continuation.yield($0) }
        let limit = Task {
            try await Task.sleep(for: .seconds(1))
            continuation.finish()
        }
        defer { limit.cancel() }
        return await outcomes.first { _ in true }
    }

    /// Waits for the outcome of the uncommitted writes that this node accepted as the primary. The next primary's first
    /// entry decides whether they commit, and this node must still be listening to receive that entry.
    private func awaitOutcomes() async {
        let end = ContinuousClock.now + Self.handOverTimeout
        while replica.status.role != .leader, replica.status.metrics.pendingWrites > 0, ContinuousClock.now < end {
            try? await Task.sleep(for: Self.pause)
        }
    }

    private static func handOverTimeout(with backups: [ReplicaStatus.Member]) -> Duration {
        let areGone = backups.allSatisfy { PortProbe.probe(url: $0.url, timeout: .milliseconds(100)) == .refused }
        return areGone ? timeoutWithoutBackup : handOverTimeout
    }
}
