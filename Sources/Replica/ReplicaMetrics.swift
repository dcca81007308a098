package import Storage

/// A replica's metrics. Counters start at zero on each boot.
package struct ReplicaMetrics: Hashable, Sendable {
    /// How often this node saw another leader, or none.
    package var leaderChanges: UInt64 = 0
    /// The time from taking a client's write to answering it, on a primary.
    package var commits = LatencyHistogram()
    /// The time from sending entries to a peer until it says that they are on its disk.
    package var replications = LatencyHistogram()
    /// How many requests wait for a primary now, and how many writes for enough copies.
    package var heldRequests = 0
    package var pendingWrites = 0

    package static let zero = ReplicaMetrics()
}
