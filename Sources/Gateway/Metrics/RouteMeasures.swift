import Storage
import Synchronization

/// Counts the answers of one route by status and duration. Any thread may count.
package final class RouteMeasures: Sendable {
    struct Values: Sendable {
        var answers: [Int: UInt64] = [:]
        var times = DurationCounts()
        var longPollTimes = DurationCounts()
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
