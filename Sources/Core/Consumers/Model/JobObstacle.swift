package import TandemBroker
import TandemCollections

/// What an unread job waits for.
package struct JobObstacle: Hashable, Sendable {
    /// The names appear in the API.
    package enum Cause: String, Sendable { case due, pause, delay, group, maxLeased, blocked, rate, worker, turn }

    package let cause: Cause
    /// An open message of the job's group.
    package let blocker: UInt64?

    package init(_ cause: Cause, blocker: UInt64? = nil) {
        self.cause = cause
        self.blocker = blocker
    }
}

extension ConsumerSnapshot {
    /// The obstacle that the state shows, if any. Only the primary knows about rates and workers.
    package func obstacle(to message: Message, in consumer: Consumer, at now: Timestamp) -> JobObstacle? {
        let settings = consumer.settings
        if settings.paused { return JobObstacle(.pause) }
        if let delay = settings.delay, message.timestamp.adding(delay) > now { return JobObstacle(.delay) }
        guard let open = state.open[consumer.name] else { return nil }
        let group = message.lane.group
        let activity = open.activity(of: group)
        if activity.leased >= settings.leaseLimit(in: group) ?? .max {
            let running = open.detailed.first { $0.value.state == .leased && $0.value.lane.group == group }
            return JobObstacle(.group, blocker: running?.key)
        }
        if settings.ordered, !settings.collapses(group), let retry = activity.waiting.first {
            return JobObstacle(.group, blocker: retry)
        }
        if consumer.counts.leased >= settings.maxLeased { return JobObstacle(.maxLeased) }
        return state.isHeldBack(open) ? JobObstacle(.blocked) : nil
    }
}
