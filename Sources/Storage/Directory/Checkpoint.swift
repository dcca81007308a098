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
    package func keep(_ checkpoint: Checkpoint) {
        let file = CheckpointFile(
            cluster: requiredCluster,
            incarnation: identity.incarnation,
            base: log.summary.base,
            checkpoint: checkpoint
        )
        published.withLock { $0.applied = checkpoint.entry.index }
        log.derived.replace(CheckpointFile.path) { file.encoded() }
    }
}
