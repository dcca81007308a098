package import TandemAPI
package import TandemBroker
package import TandemCoding
package import TandemFormat
package import TandemRaft
package import TandemReplica
package import TandemRetention

/// A snapshot of a node's view of itself and its cluster.
package struct ReplicaStatus: Sendable {
    /// The node's role in consensus; `forming` until the cluster exists and the replica has started.
    package enum Role: String, Sendable {
        case forming
        case follower
        case preCandidate
        case candidate
        case leader
    }

    /// A member as this node sees it. Only a leader knows the others' match indexes.
    package struct Member: Sendable {
        package var id: NodeID
        package var incarnation = Incarnation(0)
        package var url: String
        package var kind: Membership.Member.Kind
        package var matchIndex: UInt64?
        package var lagEntries: UInt64?
        /// For how long the member has lacked the oldest entry that it is missing. Only the primary knows it.
        package var lagTime: Duration?
        package var lastContactMilliseconds: Int?
        /// How far the member's wall clock is ahead of this node's.
        package var clockOffsetMilliseconds: Double?
        package var roundTripMilliseconds: Double?
        package var reachable: Bool?
        package var isStalled: Bool?
        /// Whether the member is seconds behind. Only the primary knows.
        package var lacksOlderCommits = false
        /// Whether another member reports a slow disk. Only the primary knows.
        package var hasSlowDisk = false

        package var member: Membership.Member {
            Membership.Member(id: id, kind: kind, incarnation: incarnation, url: url)
        }
    }

    /// A period in which this node applies nothing, so that clients would wait for it in vain.
    package struct Stall: Hashable, Sendable {
        package var start: Instant
        /// Whether a turn of the replica is blocked. The node then can't even forward requests.
        package var isBlocked = false
    }

    /// A condition that needs an operator's attention.
    package struct Problem: Hashable, Sendable {
        package var name: StatusProblemName
        /// A sentence: what is wrong and what to do.
        package var detail: String
        /// The member that the problem is about; some problems can exist once for each member.
        package var member: NodeID?
        /// Whether it only informs the operator, and must not yet restrict any client.
        package var isEarlyWarning: Bool

        package init(name: StatusProblemName, detail: String, member: NodeID? = nil, isEarlyWarning: Bool = false) {
            self.name = name
            self.detail = detail
            self.member = member
            self.isEarlyWarning = isEarlyWarning
        }
    }

    package var nodeID: NodeID
    package var incarnation = Incarnation(0)
    package var url: String
    package var kind: Membership.Member.Kind
    package var clusterID: ClusterID?
    /// The number of forced promotions so far.
    package var epoch: UInt64 = 0
    /// The last entry that this epoch shares with the previous one.
    package var fork: UInt64 = 0
    /// The cluster's format; nil until the cluster is formed.
    package var format: Format?
    /// Whether this primary holds writes until it has raised the format.
    package var awaitsFormat = false
    package var role: Role
    /// Whether the role is `forming` only because the replica has yet to start. The node already has a cluster.
    package var isRestarting = false
    package var term: UInt64 = 0
    package var leader: Primary?
    /// The primary, if this node follows it but has yet to copy the entry that made it a member. `leader` is nil then.
    package var unlistedPrimary: NodeID?
    package var lastIndex: UInt64 = 0
    package var lastTerm: UInt64 = 0
    /// See `LogApplier.lacksCarries`.
    package var lacksCarries = false
    /// See `RaftNode.mayLackAfter`. Until the replica has started, no entry is known to be committed.
    package var mayLackAfter: UInt64? = 0
    /// See `RaftNode.lastRecoverable`.
    package var lastRecoverable: UInt64 = 0
    package var commitIndex: UInt64 = 0
    /// How many copies a write can get now, if this node is a primary that accepts writes.
    var availableCopies: Int?
    var copiesMin = 1
    package var appliedIndex: UInt64 = 0
    package var firstID: UInt64?
    package var lastID: UInt64?
    /// 0 on a witness, which stores no messages.
    package var messageCount: UInt64 = 0
    /// Retention has deleted the messages up to this id.
    package var forgottenThrough: UInt64 = 0
    /// Compaction has processed the ids up to this one.
    package var compactedThrough: UInt64 = 0
    package var retention = RetentionPolicy()
    /// The retention rules and options.
    package var compaction = CompactionState()
    /// Whether `keep` consumers suspend the retention policy for the whole log.
    package var keepHoldsLog: Bool = false
    package var cleaning = CleaningStatus()
    /// The first entry in this node's log.
    package var oldestIndex: UInt64 = 1
    /// Whether this node still has entries that an erasure should have deleted by now.
    package var isErasureOverdue: Bool = false
    /// No file has content that was removed up to this entry. Set only by `measuredStatus`, and nil on a witness.
    package var erasedThrough: UInt64?
    /// Whether this node is ready to serve. A primary must have committed an entry in its term. A backup must follow a
    /// primary and have applied the entries that it knows to be committed.
    package var isReady = false
    /// The entry that this node must apply to finish a catch-up; nil outside one. See `CatchUpDetector`.
    var catchUpGoal: UInt64?
    /// Set only by `measuredStatus`.
    package var catchUp: ClusterStatus.CatchUp?
    package var stall: Stall?
    package var members: [Member] = []
    /// Whether the membership is known to be committed. If not, a change is in progress and may still fail.
    package var areMembersSettled = true
    /// On a primary, the members before a change that is not committed yet.
    var formerMembership: Membership?
    /// How many idempotency keys are known.
    package var keyCount = 0
    /// The node remembers at least this many of the most recent keys.
    package static let keysMax = KeyTable.usualCapacity
    package var hlc = HybridTimestamp.zero
    /// Set only by `measuredStatus`.
    package var kernelClock: KernelClock?
    /// How long ago this node last heard from a primary, or stalled if that was earlier; zero on the primary itself.
    package var sinceLeaderContactMilliseconds: Int?
    /// Nil unless this node is the primary.
    package var timeAsPrimary: Duration?
    package var storageBytes: UInt64 = 0
    /// What the policy's `maxBytes` limits: `storageBytes` without preallocated space and entries that await a trim.
    package var uncutBytes: UInt64 = 0
    package var freeBytes: UInt64?
    /// Set only by `measuredStatus`.
    package var fsyncMillisecondsP99: Double?
    /// The durations of all log syncs since startup. Set only by `measuredStatus`.
    package var syncs = LatencyHistogram()
    /// The durations of the replica's turns.
    package var turns = LatencyHistogram()
    /// The longest turn of the last one to two minutes.
    package var longestTurn = Duration.zero
    /// The number of turns that took at least half of the election timeout.
    package var slowTurnCount: UInt64 = 0
    package var metrics = ReplicaMetrics.zero
    package var diskFull = false
    package var degraded = false
    package var health = LogHealth()
    /// Whether the message index is being built and is still far behind the log.
    package var isIndexing = false
    /// How often the message index was found corrupt since startup. Set only by `measuredStatus`.
    package var indexCorruptions: Int = 0
    /// When the last complete backup from this node began, in milliseconds since 1970. Set only by `measuredStatus`.
    package var lastBackupMilliseconds: UInt64?
    /// Whether this node's log differs from the majority's, or differs from a peer's and no majority can decide. If so,
    /// the node serves nothing.
    package var historyDiffers = false
    package var problems: [Problem] = []
    /// The notices about members that are too far away, that wait to become voters, or that are only listed.
    package var memberNotices: [Problem] = []
    package var formatNotice: Problem?
    /// The notices that come from the consumer state and from tokens.
    package var consumerNotices: [Problem] = []

    /// Whether the node has restored its state. False while a log that was corrupt at startup awaits repair.
    package var isRestored: Bool { health.isIntact || appliedIndex > 0 }

    /// Whether this node is stalled, or has had no primary for so long that the others may have continued without it.
    package var isCutOff: Bool { stall != nil || (role != .leader && (sinceLeaderContactMilliseconds ?? .max) > 3000) }
}
