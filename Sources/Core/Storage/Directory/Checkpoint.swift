import Synchronization
package import TandemRaft

/// The state machine at an applied entry, saved so that startup need not replay the log up to that entry. It is local
/// to this node and is never sent to peers.
package struct Checkpoint: Hashable, Sendable {
    /// The last applied entry, which is committed, and its chain value.
    package var entry: EntryID
    package var chain: ChainValue
    /// The encoded state machine.
    package var state: [UInt8]

    package init(entry: EntryID, chain: ChainValue, state: [UInt8]) {
        self.entry = entry
        self.chain = chain
        self.state = state
    }
}

extension DataDirectory {
    /// The checkpoint on disk, even if recovery has ignored it because the log is corrupt. Use it only for reports.
    package func unverifiedCheckpoint() throws(StorageError) -> Checkpoint? {
        try CheckpointFile.read(CheckpointFile.path, of: identity, on: disk)?.checkpoint
    }

    /// Schedules a checkpoint write without blocking. The next startup resumes from this checkpoint or an earlier one.
    ///
    /// - Parameter state: encodes the state machine, in the background.
    package func keepCheckpoint(at entry: EntryID, chain: ChainValue, state: @escaping @Sendable () -> [UInt8]) {
        let cluster = requiredCluster
        let incarnation = identity.incarnation
        let base = log.summary.base
        published.withLock { $0.applied = entry.index }
        defer { published.withLock { $0.hasOutdatedCheckpoint = false } }
        log.derived.replace(CheckpointFile.path) {
            let checkpoint = Checkpoint(entry: entry, chain: chain, state: state())
            return CheckpointFile(cluster: cluster, incarnation: incarnation, base: base, checkpoint: checkpoint)
                .encoded()
        }
    }
}
