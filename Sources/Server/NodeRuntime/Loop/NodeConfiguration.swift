import TandemAPI
package import TandemBroker
package import TandemRaft
package import TandemReplica
package import TandemSecurity
package import TandemStorage

/// The configuration of a `NodeRuntime`.
package struct NodeConfiguration: Sendable {
    package var id: NodeID
    /// The address at which clients and peers reach this node.
    package var url: String
    /// The initial members in the order listed; the first voter bootstraps the cluster. Identical on all nodes.
    package var members: [ListedMember]
    /// The cluster to join instead of bootstrapping a new one.
    package var joining: JoinRequest?
    package var settings: RaftSettings
    /// The initial retention policy, used until an operator sets one for the cluster.
    package var retention: RetentionPolicy?
    /// The maximum offset between a wall clock and the majority of the members' clocks.
    package var clockOffsetMax: Duration
    /// The seed for randomized timeouts.
    package var seed: UInt64
    /// The maximum number of client requests waiting for a primary. Further ones are rejected as overload.
    package var heldMax: Int = 8192
    /// The maximum number of threads that read messages for clients.
    static let readersMax: Int = 2
    /// The maximum number of queued reads. Further ones are rejected as overload.
    static let waitingReadsMax: Int = 4096
    /// The duration of one scrub, which finds corruption while peers still have copies. Nil disables scrubbing.
    package var scrubInterval: Duration?
    /// The most bytes that an idle node scrubs in one `scrubInterval`.
    package var scrubBytesMax: Int
    /// Whether the node must find all revocations in its log before it starts.
    package var checksTokens = false
    /// The API refuses writes that would have fewer copies, so the node then reports itself as unavailable.
    package var copiesMin: Int = 1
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
        scrubInterval: Duration? = .seconds(3600),
        scrubBytesMax: Int = .max
    ) {
        self.id = id
        self.url = url
        self.members = members
        self.joining = joining
        self.settings = settings
        self.retention = retention
        self.clockOffsetMax = clockOffsetMax
        self.seed = seed
        self.scrubInterval = scrubInterval
        self.scrubBytesMax = scrubBytesMax
    }
}

extension NodeConfiguration {
    /// This node's member kind, from the first source that has it: the log, the identity recorded when the node joined,
    /// the list of initial members, or the join request.
    package func ownKind(in directory: DataDirectory) -> Membership.Member.Kind {
        // Read errors are ignored here, because startup reports them.
        let known = (try? directory.everyKnownMember()) ?? []
        let own = known.first { $0.id == id && $0.incarnation == directory.identity.incarnation }
        let joined: Membership.Member.Kind? = directory.identity.isWitness ? .witness : nil
        return own?.kind ?? joined ?? members.first { $0.id == id }?.kind ?? joining?.kind ?? .voter
    }

    /// The part of these settings that the replica itself needs.
    var replica: ReplicaSettings {
        var replica = ReplicaSettings(
            url: url,
            flagged: Dictionary(members.map { ($0.id, $0.url) }, uniquingKeysWith: { first, _ in first }),
            raft: settings,
            retention: retention,
            clockOffsetMax: clockOffsetMax,
            seed: seed,
            heldMax: heldMax
        )
        replica.copiesMin = copiesMin
        replica.timeZone = TimeZoneDatabase.system.lookUp
        let connectsAtOnce = credentials.mode == .off && BaseURL(originOf: url)?.isLoopback == true
        let connectTime: Duration = connectsAtOnce ? .zero : max(.milliseconds(500), settings.electionTimeout)
        replica.claimWait = connectTime + settings.heartbeatInterval * 2
        return replica
    }
}
