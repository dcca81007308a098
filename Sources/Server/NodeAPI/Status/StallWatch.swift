import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemSharedAPI

/// Ends the requests that wait on a stalled node, so that their clients continue on another one. Each request gets the
/// response of its timeout: 504 for a write, whose outcome is unknown, and an empty page for a long poll.
struct StallWatch: Sendable {
    let replica: any ReplicaService
    let server: HTTPServer
    let lifecycle: Lifecycle

    /// The watch polls, because a blocked replica can't notify it.
    private static let interval = Duration.milliseconds(500)

    func start() { Task { await run() } }

    private func run() async {
        while !lifecycle.isStopping {
            if let stall = replica.status.stall {
                // Unless the replica is blocked, it forwards the requests that have arrived since the stall began.
                let age = stall.isBlocked ? Self.interval : Clocks.monotonic().since(stall.start)
                server.expireRequests(olderThan: age)
            }
            // Nothing cancels this task.
            try? await Task.sleep(for: Self.interval)
        }
    }
}
