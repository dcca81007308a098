package import Messaging
package import Raft

/// The settings of one replica.
package struct ReplicaSettings: Sendable {
    /// The address at which clients and peers reach this node.
    package var url: String
    /// The members' addresses in this node's flags.
    package var flagged: [NodeID: String]
    package var raft: RaftSettings
    /// How long a new cluster keeps its messages.
    package var retention: RetentionPolicy?
    /// Whether the cluster was formed since this process began. In an older one, `retention` could remove messages that
    /// nobody wants to lose.
    package var isNewCluster = true
    /// The most that a wall clock may differ from most members' clocks.
    package var clockOffsetMax: Duration
    /// The seed for the random part of timeouts.
    package var seed: UInt64
    /// The most client requests that may wait for a primary; more are refused as overload.
    package var heldMax: Int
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
        /// The most entries applied in one turn, so that a long replay delays no heartbeat.
        package var appliedPerTurnMax = 2048
        package var appliedBytesPerTurnMax = 4 << 20
        /// After how many entries the applied state is saved for the next start.
        package var checkpointEntriesMax = 50_000
        /// How long after the last entry the applied state is saved. A node that crashes after that, and comes back
        /// alone, knows which of its messages were committed.
        package var checkpointQuiet = Duration.seconds(1)
        package var clockCheck = Duration.milliseconds(50)
        /// The pause between two attempts to hand over because of a wrong clock.
        package var clockTransfer = Duration.seconds(10)
        /// The pause between two attempts to hand over because of a full disk.
        package var diskFullTransfer = Duration.seconds(10)
        package var retentionCheck = Duration.seconds(1)
        /// How long expired messages stay in the log. Their keys go with them, and a client may still be sending one
        /// again that it got no answer for.
        package var expiredStay = Duration.seconds(60)
        package var bootstrapRetry = Duration.milliseconds(100)
        package var joinRetry = Duration.milliseconds(500)
        package var memberCheck = Duration.milliseconds(200)
        /// How long members may hear another process of this node before this one ends.
        package var duplicateProcessMax = Duration.seconds(2)

        package init() {}
    }
}
