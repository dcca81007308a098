/// Each forced promotion starts a new epoch. Nodes of different epochs ignore each other, so a node that missed the
/// promotion cannot form a majority with nodes that know of it.
///
/// The epoch is part of the membership, so it is in the log, in snapshots, and in what new members are sent.
package struct Epoch: Hashable, Sendable {
    package var number: UInt64
    /// A random ID. Epochs with equal numbers but different IDs come from independent promotions.
    package var id: UInt64
    /// The id of the epoch in which the node was promoted.
    package var parent: UInt64
    /// The last entry that both epochs share. After it the logs differ.
    package var fork: LogIndex

    package init(number: UInt64, id: UInt64, parent: UInt64, fork: LogIndex) {
        self.number = number
        self.id = id
        self.parent = parent
        self.fork = fork
    }

    /// The epoch in which the cluster was formed.
    package static let initial = Epoch(number: 0, id: 0, parent: 0, fork: .zero)

    package func isChild(of other: Epoch) -> Bool {
        number > 0 && number - 1 == other.number && parent == other.id
    }

    /// The upper half of the ID of an epoch that may lack entries. In any other epoch, those bits are random.
    private static let lossMark: UInt64 = 0x4C45_4152

    /// Whether the parent epoch may have committed entries without the promoted node. Other nodes can't tell that from
    /// their own membership: the node may have been a learner, or have missed its own demotion.
    package var mayLackEntries: Bool { id >> 32 == Self.lossMark }

    func child(id: UInt64, fork: LogIndex, mayLackEntries: Bool = false) -> Epoch {
        let id = mayLackEntries ? Self.lossMark << 32 | id & 0xFFFF_FFFF : id
        return Epoch(number: number + 1, id: id, parent: self.id, fork: fork)
    }
}

/// A split brain between this node and a peer in another epoch, which stops this node permanently.
package struct Divergence: Hashable, Sendable {
    package var peer: NodeID
    package var epoch: Epoch
    /// This node's last index. Set if this node was not promoted, but may have acknowledged entries that the peer
    /// lacks.
    package var holding: LogIndex?
}
