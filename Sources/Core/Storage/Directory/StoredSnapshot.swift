package import TandemRaft

/// The snapshot that a trimmed log starts from: the result of applying all removed entries.
package struct StoredSnapshot: Hashable, Sendable {
    /// The last removed entry.
    package var entry: EntryID
    /// The chain value of that entry.
    package var chain: ChainValue
    /// The members of the cluster after that entry, and its epoch, in `MembershipCoding`.
    package var membership: [UInt8]
    /// The encoded state machine after that entry.
    package var state: [UInt8]

    package init(
        entry: EntryID,
        chain: ChainValue,
        membership: [UInt8],
        state: [UInt8]
    ) {
        self.entry = entry
        self.chain = chain
        self.membership = membership
        self.state = state
    }

    /// Converts a snapshot received from a peer.
    package init(_ snapshot: Snapshot, cluster: ClusterID) {
        self.init(
            entry: snapshot.last,
            chain: snapshot.chain,
            membership: MembershipCoding.encode(snapshot.membership, cluster: cluster),
            state: snapshot.state
        )
    }
}
