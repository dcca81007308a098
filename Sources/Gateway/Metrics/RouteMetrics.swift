import Storage
import Synchronization

/// Counts a route's responses by status and latency. Thread-safe.
package final class RouteMetrics: Sendable {
    struct Values: Sendable {
        var answers: [Int: UInt64] = [:]
        var times = LatencyHistogram()
        var longPollTimes = LatencyHistogram()
    }

    private let counted = Mutex(Values())

    var values: Values { counted.withLock { $0 } }

    func count(status: Int, after time: Duration, isLongPoll: Bool) {
        counted.withLock { values in
            values.answers[status, default: 0] += 1
            if isLongPoll { values.longPollTimes.add(time) } else { values.times.add(time) }
        }
    }
}
