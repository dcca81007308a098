package import Raft

/// The owner of a data directory.
package struct DirectoryIdentity: Hashable, Sendable {
    package var node: NodeID
    package var incarnation: Incarnation
    /// Nil until the node belongs to a cluster.
    package var cluster: ClusterID?
    /// The document of the cluster's formation, in the caller's coding; nil if the node joined later.
    package var bootstrap: [UInt8]?
    /// Whether a node that joined later has had the kind for which it joined. From then on, only its cluster changes
    /// that.
    package var hasSettledIn: Bool
    /// Whether the node joined as a witness. It stays one for ever.
    package var isWitness: Bool
    /// The latest format that the directory may hold.
    package var format: Format

    package init(
        node: NodeID,
        incarnation: Incarnation,
        cluster: ClusterID? = nil,
        bootstrap: [UInt8]? = nil,
        hasSettledIn: Bool = false,
        isWitness: Bool = false,
        format: Format = .first
    ) {
        self.node = node
        self.incarnation = incarnation
        self.cluster = cluster
        self.bootstrap = bootstrap
        self.hasSettledIn = hasSettledIn
        self.isWitness = isWitness
        self.format = format
    }
}

/// The durable state that a node recovers from its data directory at startup.
package struct RecoveredState: Hashable, Sendable {
    package var identity: DirectoryIdentity
    /// Whether the directory was empty until now.
    package var isNew: Bool
    package var hardState: HardState
    /// The node's starts on this directory, including this one.
    package var boots: BootHistory
    package var log: LogSummary
    /// The state that the log continues from, if it does not begin with entry 1.
    package var base: StoredSnapshot?
    /// The saved result of applying the log; nil if there is none.
    package var checkpoint: Checkpoint?
    /// What could not be read; everything else was kept. Damage without entries was already repaired. Until all is
    /// repaired, this node can't lead, and some terms and chain values of its log may be unknown.
    package var corruption: [Corruption]
    /// Entries from this one on may have been acknowledged by this node, and are lost.
    package var lostFrom: LogIndex?
    /// Whether the node heard, at this start or before, that it once ran on a newer directory.
    package var isOutdated: Bool
    /// The latest starts of other nodes that were recorded.
    package var peerBoots: [PeerBootRecord]

    package init(
        identity: DirectoryIdentity,
        isNew: Bool,
        hardState: HardState,
        boots: BootHistory,
        log: LogSummary,
        base: StoredSnapshot?,
        checkpoint: Checkpoint?,
        corruption: [Corruption],
        lostFrom: LogIndex?,
        isOutdated: Bool,
        peerBoots: [PeerBootRecord]
    ) {
        self.identity = identity
        self.isNew = isNew
        self.hardState = hardState
        self.boots = boots
        self.log = log
        self.base = base
        self.checkpoint = checkpoint
        self.corruption = corruption
        self.lostFrom = lostFrom
        self.isOutdated = isOutdated
        self.peerBoots = peerBoots
    }
}
