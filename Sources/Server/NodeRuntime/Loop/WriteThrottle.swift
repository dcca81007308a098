import Dispatch
import Synchronization
import TandemRaft
import TandemReplica

/// Delays writes before they are proposed while the cleaner, or the message index of any node, can't keep up.
///
/// It paces writes instead of blocking them, so one backup with a hung disk can't stop the cluster.
final class WriteThrottle: Sendable {
    /// Submits a write to the replica, or refuses it for the given reason. It must not block.
    typealias Release = @Sendable (NotAccepted?) -> Void

    private struct State {
        /// In the order of `due`.
        var queue: [(release: Release, due: Instant)] = []
        var isStopped = false
    }

    private let state = Mutex(State())
    /// When the latest report of a peer's index lag expires, in monotonic nanoseconds.
    private let peerLagsUntil = Atomic<UInt64>(0)
    private let isCleanerBehind = Atomic(false)
    private let queuedMax: Int
    private let isIndexOverloaded: @Sendable () -> Bool

    private static let messagesPerSecond = 10_000
    private static let bytesPerSecond = 32 << 20
    private static let delayMax = Duration.seconds(1)
    private static let checkInterval = DispatchTimeInterval.milliseconds(2)

    init(queuedMax: Int, isIndexOverloaded: @escaping @Sendable () -> Bool) {
        self.queuedMax = queuedMax
        self.isIndexOverloaded = isIndexOverloaded
    }

    func isActive(at now: Instant) -> Bool {
        now.nanoseconds < peerLagsUntil.load(ordering: .relaxed) || isCleanerBehind.load(ordering: .relaxed)
            || isIndexOverloaded()
    }

    func setCleanerBehind(_ isBehind: Bool) { isCleanerBehind.store(isBehind, ordering: .relaxed) }

    /// Records that a peer's index is overloaded. The peer repeats this in every reply for as long as it is true.
    func peerLags(until end: Instant) { peerLagsUntil.store(end.nanoseconds, ordering: .relaxed) }

    /// Admits the write after a delay proportional to its size, or as soon as the indexes have caught up.
    func delay(messages: Int, bytes: Int, now: Instant, then release: @escaping Release) {
        let cost = max(Duration.seconds(messages) / Self.messagesPerSecond, .seconds(bytes) / Self.bytesPerSecond)
        let refusal = state.withLock { state -> NotAccepted? in
            guard !state.isStopped else { return .stopping }
            guard state.queue.count < queuedMax else { return .overloaded }
            if state.queue.isEmpty { scheduleCheck() }
            let start = state.queue.last?.due ?? now
            state.queue.append((release, min(start + cost, now + Self.delayMax)))
            return nil
        }
        if let refusal { release(refusal) }
    }

    /// Refuses the queued writes and all later ones.
    func stop() {
        let queue = state.withLock { state in
            defer { state = State(isStopped: true) }
            return state.queue
        }
        for (release, _) in queue { release(.stopping) }
    }

    /// Admits the writes that are due, and returns whether any remain.
    func admitDue(at now: Instant) -> Bool {
        let isActive = isActive(at: now)
        return state.withLock { state in
            let count = state.queue.firstIndex { isActive && $0.due > now } ?? state.queue.count
            // Admit under the lock, so that no write reaches the replica after `stop`.
            for (release, _) in state.queue.prefix(count) { release(nil) }
            state.queue.removeFirst(count)
            return !state.queue.isEmpty
        }
    }

    private func scheduleCheck() {
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.checkInterval) { [self] in
            if admitDue(at: Clocks.monotonic()) { scheduleCheck() }
        }
    }
}
