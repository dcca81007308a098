import Synchronization
import TandemBroker
import TandemRaft

/// The time according to a majority of the members' clocks. It advances with the monotonic clock between checks, so
/// readers don't see wall clock jumps. Thread-safe.
final class ClusterTime: Sendable {
    /// What to add to the monotonic clock, in microseconds.
    private let offset: Atomic<Int64>

    /// Starts at the wall clock's time.
    init() {
        let (now, wall) = Clocks.now()
        offset = Atomic(wall - now.microseconds)
    }

    var now: Timestamp {
        let microseconds = Clocks.monotonic().microseconds + offset.load(ordering: .relaxed)
        return Timestamp(millisecondsSinceEpoch: UInt64(max(0, microseconds)) / 1000)
    }

    /// - Parameter microseconds: the time since 1970 at the monotonic instant `now`.
    func set(_ microseconds: Int64, at now: Instant) {
        offset.store(microseconds - now.microseconds, ordering: .relaxed)
    }
}

extension Instant {
    fileprivate var microseconds: Int64 { Int64(since(.zero).wholeNanoseconds / 1000) }
}
