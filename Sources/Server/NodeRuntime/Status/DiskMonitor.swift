import Synchronization
import TandemAPI
import TandemRaft

/// Times the log writer's current work, to tell whether the disk hangs. Any thread may use it.
final class DiskMonitor: Sendable {
    private let writeStart = Mutex<Instant?>(nil)

    private static let stalledAfter = Duration.seconds(3)

    func beginWrite(at now: Instant) { writeStart.withLock { $0 = now } }

    func endWrite() { writeStart.withLock { $0 = nil } }

    /// How long the write in progress has taken; zero if there is none.
    func writeAge(at now: Instant) -> Duration { writeStart.withLock { now.since($0 ?? now) } }

    func problem(of node: NodeID, at now: Instant) -> ReplicaStatus.Problem? {
        let age = writeAge(at: now)
        guard age >= Self.stalledAfter else { return nil }
        let detail = "The disk of node \(node) has not finished a write for \(age.components.seconds) s."
        return .init(name: .diskStalled, detail: detail + " Check the volume.")
    }
}
