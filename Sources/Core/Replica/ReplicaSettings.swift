package import TandemBroker
package import TandemConsumers
package import TandemCron
package import TandemRaft
package import TandemRetention

/// The settings of one replica.
package struct ReplicaSettings: Sendable {
    /// The address at which clients and peers reach this node.
    package var url: String
    /// The members' addresses in this node's flags.
    package var flagged: [NodeID: String]
    package var raft: RaftSettings
    /// The retention policy for a new cluster.
    package var retention: RetentionPolicy?
    /// Whether the cluster was bootstrapped during this boot. Only then is `retention` applied, because it could delete
    /// an older cluster's messages unexpectedly.
    package var isNewCluster = true
    /// The maximum offset between this node's wall clock and the majority's.
    package var clockOffsetMax: Duration
    /// The seed for the random part of timeouts.
    package var seed: UInt64
    /// The maximum number of requests that may wait for a primary. Further ones are rejected as overload.
    package var heldMax: Int
    /// The fewest copies with which the operator lets a write succeed.
    package var copiesMin = 1
    /// Looks up a time zone without blocking.
    package var timeZone: @Sendable (_ name: String) -> ZoneRules.Lookup = { _ in .missing }
    /// How long a node with an empty directory waits for a `Claim` before it takes part in a bootstrap.
    package var claimWait = Duration.zero
    package var tuning = Tuning()

    package init(
        url: String,
        flagged: [NodeID: String],
        raft: RaftSettings,
        retention: RetentionPolicy? = nil,
        clockOffsetMax: Duration = .milliseconds(500),
        seed: UInt64,
        heldMax: Int = 8192
    ) {
        self.url = url
        self.flagged = flagged
        self.raft = raft
        self.retention = retention
        self.clockOffsetMax = clockOffsetMax
        self.seed = seed
        self.heldMax = heldMax
    }

    /// Per-turn work limits and check intervals. The simulator uses smaller values, because its runs are short.
    package struct Tuning: Sendable {
        /// The maximum number of entries applied per turn, so that a long replay does not delay heartbeats.
        package var appliedPerTurnMax = 2048
        package var appliedBytesPerTurnMax = 4 << 20
        /// The number of applied entries between checkpoints.
        package var checkpointEntriesMax = 50_000
        /// The idle time after which a checkpoint may be saved, so that a node that restarts without its peers knows
        /// which messages are committed.
        package var checkpointQuiet = Duration.seconds(1)
        package var clockCheck = Duration.milliseconds(50)
        /// The minimum interval between leadership transfers caused by a wrong clock.
        package var clockTransfer = Duration.seconds(10)
        /// The minimum interval between leadership transfers caused by a full disk.
        package var diskFullTransfer = Duration.seconds(10)
        /// How many keys batches with a key for each message may store within `retention.keyWindow`. Small batches
        /// may store half as many again.
        package var batchKeysMax = KeyTable.usualCapacity / 2
        package var retention = RetentionTuning()
        package var detailedDeadLetters = ConsumerLimits.detailedDeadLetters
        package var leasing = LeasingTuning()
        package var bootstrapRetry = Duration.milliseconds(100)
        package var joinRetry = Duration.milliseconds(500)
        package var memberCheck = Duration.milliseconds(200)
        /// The minimum time for which peers must report a duplicate process of this node before this process exits.
        package var duplicateProcessMax = Duration.seconds(2)
        /// How many IDs a promotion skips, instead of following the clock. The simulator stores every index.
        package var skippedIDs: Int?

        package init() {}
    }
}
