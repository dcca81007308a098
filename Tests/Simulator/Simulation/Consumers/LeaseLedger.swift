import TandemBroker
import TandemConsumers

/// The leases in a log, as a cross-check of the ends that replies state. A worker relies on that end to stop its
/// handler before the retry starts.
struct LeaseLedger {
    /// The latest end that the log has had for each lease. A later extension may ask for less time.
    private var ends: [Lease: Timestamp] = [:]

    /// Records a grant or an extension. Returns whether the lease is new.
    mutating func record(_ message: OpenMessage) -> Bool {
        let lease = Lease(id: message.id, stamp: message.stamp)
        return ends.updateValue(max(ends[lease] ?? message.until, message.until), forKey: lease) == nil
    }

    /// Whether the log has let the lease last until this time.
    func covers(_ lease: Lease, until stated: Timestamp) -> Bool { ends[lease].map { stated <= $0 } ?? false }
}

extension ConsumerModel {
    func isRunning(_ lease: Lease) -> Bool { open[lease.id]?.state == .leased && open[lease.id]?.stamp == lease.stamp }
}

extension OpenMessage {
    /// Whether a new lease lasts no longer than its queue's `timeout`.
    func isWithinTimeout(of settings: ConsumerSettings) -> Bool {
        settings.timeout.map { until.duration(since: since) <= $0 } ?? true
    }
}
