import Synchronization
import TandemThreads

/// Allows one pull at a time for each queue while NATS is nearly full, and pauses after a withheld job.
///
/// This keeps such jobs few. Each needs a record of its release, and a purge can delay it by a whole lease.
final class PullThrottle: Sendable {
    /// Shorter than the pause, so that the next pull gets the same job again, and not another one of the backlog.
    static let releaseDelay: Duration = .milliseconds(800)
    private static let pause: Duration = .seconds(1)

    /// By the queue's address.
    private let state = Mutex<(pulling: Set<String>, pausedUntil: [String: MonotonicInstant])>(([], [:]))

    /// Returns whether the caller may pull. If so, it must call `end`.
    func begin(_ queue: Queue) -> Bool {
        let now = MonotonicInstant.now
        return state.withLock { state in
            if let end = state.pausedUntil[queue.address], now < end { return false }
            return state.pulling.insert(queue.address).inserted
        }
    }

    func end(_ queue: Queue, hasWithheld: Bool) {
        let end: MonotonicInstant = .now + Self.pause
        state.withLock { state in
            _ = state.pulling.remove(queue.address)
            state.pausedUntil[queue.address] = hasWithheld ? end : nil
        }
    }
}
