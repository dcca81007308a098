import TandemBroker
import TandemConsumers

/// Counts the failed deliveries of one open message, as a cross-check of its `attempt`.
struct AttemptLedger {
    /// The stamps of the leases that were nacked, or timed out while the cluster was available.
    private var failures: Set<HybridTimestamp> = []
    /// When the primary granted the latest lease, by `TimeBounds`.
    private var grantedAt: Timestamp = .latest
    /// Whether the latest lease has outlived the primary that granted it.
    private var isInterrupted: Bool = false

    /// The shortest failover that the primary can detect, because it measures time in milliseconds.
    private static let failoverMillisecondsMin: UInt64 = 2

    mutating func recordGrant(at time: Timestamp) {
        grantedAt = time
        isInterrupted = false
    }

    mutating func recordFailover(at time: Timestamp) {
        let isNoticeable =
            grantedAt.millisecondsSinceEpoch + Self.failoverMillisecondsMin <= time.millisecondsSinceEpoch
        if isNoticeable { isInterrupted = true }
    }

    /// Records a change that moves the message to the waiting or dead state.
    ///
    /// - Parameter time: the primary's time when it made the change, or a later one.
    /// - Returns: why the change is wrong, if it is.
    mutating func recordEnd(
        of previous: OpenMessage,
        as message: OpenMessage,
        at time: Timestamp,
        _ settings: ConsumerSettings,
        _ history: ConsumerHistory
    ) -> String? {
        guard previous.state != .dead else {
            // Start over, because a redrive resets the attempts.
            self = AttemptLedger()
            return message.attempt == 0 ? nil : "a redrive leaves \(message.attempt) attempts"
        }
        if message.reason == "cancelled", history.cancelledJobs.contains(message.id), message.state == .dead {
            return message.stamp == .zero ? nil : "a cancelled job keeps its lease"
        }
        let lease = Lease(id: message.id, stamp: previous.stamp)
        if let mistake = Self.checkTimeout(of: previous, as: message, settings) { return mistake }
        // An interrupted lease does not count as an attempt, unless it was extended after the failover.
        let isExcused = isInterrupted && !history.extensions.contains(lease)
        let hasTimedOut = previous.state == .leased && previous.until <= time && !isExcused
        if hasTimedOut || history.nacks.contains(lease) { failures.insert(lease.stamp) }
        guard message.attempt <= failures.count else {
            return "\(message.attempt) attempts count, but only \(failures.count) deliveries failed"
        }
        let isExhausted = settings.attempts > 0 && failures.count >= settings.attempts
        guard message.state != .dead || isExhausted || history.finalNacks.contains(lease) else {
            return "it is dead after \(failures.count) of \(settings.attempts) attempts"
        }
        return nil
    }

    /// Apart from a cancellation, only the consumer's `timeout` revokes a lease, and not before its time.
    private static func checkTimeout(of previous: OpenMessage, as message: OpenMessage, _ settings: ConsumerSettings)
        -> String?
    {
        guard message.stamp != previous.stamp else {
            // A released job keeps the reason of its previous attempt, but loses an attempt.
            let hasFailed = previous.state == .leased && message.attempt == previous.attempt
            return hasFailed && message.reason?.hasPrefix("timed out") == true ? "the timeout leaves a lease" : nil
        }
        guard let timeout = settings.timeout, let started = previous.started else { return "the lease is revoked" }
        return previous.until.duration(since: started) >= timeout ? nil : "the timeout comes early"
    }
}
