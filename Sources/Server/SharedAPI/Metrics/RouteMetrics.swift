import Synchronization
import TandemCoding
import TandemHTTPServer

/// Counts a route's responses by status and latency. Thread-safe.
final class RouteMetrics: Sendable {
    struct Values: Sendable {
        /// A route has few statuses, so searching is cheaper than hashing.
        var answers: [(status: Int, count: UInt64)] = []
        var times = LatencyHistogram()
        var longPollTimes = LatencyHistogram()
    }

    private let counted = Mutex(Values())

    var values: Values { counted.withLock { $0 } }

    func count(status: Int, after time: Duration, isLongPoll: Bool) {
        counted.withLock { values in
            if let index = values.answers.firstIndex(where: { $0.status == status }) {
                values.answers[index].count += 1
            } else {
                values.answers.append((status, 1))
            }
            if isLongPoll { values.longPollTimes.add(time) } else { values.times.add(time) }
        }
    }
}

extension RouteMetrics {
    /// Counts the responses of a route. A long poll is mostly idle time, so it has a histogram of its own.
    final class Observer: ResponseObserver {
        private let metrics: RouteMetrics
        private let isLongPoll: Bool

        init(_ metrics: RouteMetrics, isLongPoll: Bool) { (self.metrics, self.isLongPoll) = (metrics, isLongPoll) }

        func sending(status: Int, after time: Duration) {
            metrics.count(status: status, after: time, isLongPoll: isLongPoll)
        }
    }
}
