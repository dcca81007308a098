package import Raft
import Synchronization

/// The result of applying the log up to some entry, so that a start need not apply it again. It belongs to this node
/// alone, and is never sent.
package struct Checkpoint: Hashable, Sendable {
    /// The last applied entry, which is committed, and its chain value.
    package var entry: EntryID
    package var chain: ChainValue
    /// The state machine, in its own coding.
    package var state: [UInt8]

    package init(entry: EntryID, chain: ChainValue, state: [UInt8]) {
        self.entry = entry
        self.chain = chain
        self.state = state
    }
}

extension DataDirectory {
    /// Saves a checkpoint later: the next start continues from it, or from an earlier one. Never waits for the disk.
    ///
    /// - Parameter state: encodes the state machine, in the background.
    package func keepCheckpoint(at entry: EntryID, chain: ChainValue, state: @escaping @Sendable () -> [UInt8]) {
        let (cluster, incarnation, base) = (requiredCluster, identity.incarnation, log.summary.base)
        published.withLock { $0.applied = entry.index }
        log.derived.replace(CheckpointFile.path) {
            let checkpoint = Checkpoint(entry: entry, chain: chain, state: state())
            return CheckpointFile(cluster: cluster, incarnation: incarnation, base: base, checkpoint: checkpoint)
                .encoded()
        }
    }
}
