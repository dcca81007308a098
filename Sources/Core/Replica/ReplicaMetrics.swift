package import TandemCoding
package import TandemConsumers
package import TandemRetention

/// A replica's metrics. Counters start at zero on each boot.
package struct ReplicaMetrics: Hashable, Sendable {
    /// The number of leader changes that this node saw, including the loss of a leader.
    package var leaderChanges: UInt64 = 0
    /// On a primary, the time from proposing a client's write to responding.
    package var commits = LatencyHistogram()
    /// The time from sending entries to a peer until it acknowledges them as durable.
    package var replications = LatencyHistogram()
    /// The idempotency keys that this node has applied.
    package var appliedKeys = 0
    /// On a primary, the dead letters that it has copied.
    package var copiedBytes = CopiedBytes()
    package var leaseTimeouts = LeaseTimeouts()
    /// The number of requests that wait for a primary, and of submitted requests that wait for a result.
    package var heldRequests = 0
    package var pendingWrites = 0
    package var unhandledRemovals = UnhandledRemovals()

    package static let zero = ReplicaMetrics()
}
