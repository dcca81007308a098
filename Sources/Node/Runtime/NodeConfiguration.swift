package import Messaging
package import Raft
package import Replica
package import Security
package import Storage

/// The configuration of a `NodeRuntime`.
package struct NodeConfiguration: Sendable {
    package var id: NodeID
    /// The address at which clients and peers reach this node.
    package var url: String
    /// The initial members in the order listed; the first voter forms the cluster. The same on all nodes.
    package var members: [ListedMember]
    /// The cluster to join instead of forming one.
    package var joining: JoinRequest?
    package var settings: RaftSettings
    /// How long messages are kept until somebody sets that for the cluster.
    package var retention: RetentionPolicy?
    /// The most that a wall clock may differ from most members' clocks.
    package var clockOffsetMax: Duration
    /// The seed for the random part of timeouts.
    package var seed: UInt64
    /// The most client requests that may wait for a primary; more are refused as overload.
    package var heldMax: Int
    /// An append that makes no progress for this long counts as lost.
    package var appendStallTimeout: Duration
    /// The most threads that read messages from disk for clients.
    package var readersMax: Int
    /// The most reads that may wait for a reader; more are refused as overload.
    package var waitingReadsMax: Int
    /// The time in which the whole log is read once, to find damage while others have copies; nil: it is not read.
    package var scrubInterval: Duration?
    /// Whether the node must find all revocations in its log before it starts.
    package var checksTokens = false
    package var credentials = Credentials.off

    package init(
        id: NodeID,
        url: String,
        members: [ListedMember],
        joining: JoinRequest? = nil,
        settings: RaftSettings = RaftSettings(),
        retention: RetentionPolicy? = nil,
        clockOffsetMax: Duration = .milliseconds(500),
        seed: UInt64,
        heldMax: Int = 8192,
        appendStallTimeout: Duration = .seconds(2),
        readersMax: Int = 2,
        waitingReadsMax: Int = 4096,
        scrubInterval: Duration? = .seconds(3600)
    ) {
        self.id = id
        self.url = url
        self.members = members
        self.joining = joining
        self.settings = settings
        self.retention = retention
        self.clockOffsetMax = clockOffsetMax
        self.seed = seed
        self.heldMax = heldMax
        self.appendStallTimeout = appendStallTimeout
        self.readersMax = readersMax
        self.waitingReadsMax = waitingReadsMax
        self.scrubInterval = scrubInterval
    }
}

extension NodeConfiguration {
    /// This node's kind: as its log has it; if that can't be read, as it joined; and before that, as it is listed or
    /// wants to join.
    package func ownKind(in directory: DataDirectory) -> Membership.Member.Kind {
        // The start itself reports what can't be read.
        let known = (try? directory.everyKnownMember()) ?? []
        let own = known.first { $0.id == id && $0.incarnation == directory.identity.incarnation }
        let joined: Membership.Member.Kind? = directory.identity.isWitness ? .witness : nil
        return own?.kind ?? joined ?? members.first { $0.id == id }?.kind ?? joining?.kind ?? .voter
    }

    /// The part of these settings that the replica itself needs.
    var replica: ReplicaSettings {
        ReplicaSettings(
            url: url,
            flagged: Dictionary(members.map { ($0.id, $0.url) }, uniquingKeysWith: { first, _ in first }),
            raft: settings,
            retention: retention,
            clockOffsetMax: clockOffsetMax,
            seed: seed,
            heldMax: heldMax
        )
    }
}
