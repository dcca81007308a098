import Synchronization
import TandemAPI
import TandemRaft

/// Times the log writer's work, to tell whether the disk is slow or hangs. Any thread may use it.
final class DiskMonitor: Sendable {
    /// Slow writes with no fast one between them.
    private struct SlowWrites {
        var count = 0
        var total = Duration.zero
        var end = Instant.zero
    }

    private let writeStart = Mutex<Instant?>(nil)
    private let slowWrites = Mutex(SlowWrites())

    private static let stalledAfter = Duration.seconds(3)
    /// A write is slow if it takes this long, in addition to the time for its bytes.
    private static let slowAfter = Duration.milliseconds(100)
    private static let bytesPerMillisecondMin = 20_000
    /// A disk is slow after this many slow writes in a row, so that one pause raises no alarm.
    private static let slowWritesMin = 10
    /// An idle node can't tell whether its disk has recovered, so it stops reporting the disk after this time.
    private static let slowWritesLifetime = Duration.seconds(60)

    func beginWrite(at now: Instant) { writeStart.withLock { $0 = now } }

    /// - Parameter bytes: the size of the entries. Work without entries may not have touched the disk.
    func endWrite(bytes: Int, at now: Instant) {
        guard let start = writeStart.withLock({ $0.take() }), bytes > 0 else { return }
        let duration = now.since(start)
        let isSlow = duration >= Self.slowAfter + .milliseconds(bytes / Self.bytesPerMillisecondMin)
        slowWrites.withLock { slow in
            slow = isSlow ? SlowWrites(count: slow.count + 1, total: slow.total + duration, end: now) : SlowWrites()
        }
    }

    /// How long the write in progress has taken; zero if there is none.
    func writeAge(at now: Instant) -> Duration { writeStart.withLock { now.since($0 ?? now) } }

    func problem(of node: NodeID, at now: Instant) -> ReplicaStatus.Problem? {
        let age = writeAge(at: now)
        if age >= Self.stalledAfter {
            let detail = "The disk of node \(node) has not finished a write for \(age.components.seconds) s."
            return .init(name: .diskStalled, detail: detail + " Check the volume.")
        }
        let slow = slowWrites.withLock { $0 }
        guard slow.count >= Self.slowWritesMin, now.since(slow.end) < Self.slowWritesLifetime else { return nil }
        let average = Int((slow.total / slow.count) / Duration.milliseconds(1))
        let detail = "The disk of node \(node) takes \(average) ms for each write."
        return .init(name: .diskSlow, detail: detail + " Reduce its other load, or use a faster disk.")
    }
}
