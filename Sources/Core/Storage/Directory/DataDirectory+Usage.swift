import TandemRaft

/// The derived file `usage`, which spares a restarted node from counting all stored messages. It has the layout of
/// `CheckpointFile`. Its reader must check that the log has the entry.
extension DataDirectory {
    static let usagePath = "usage"

    /// Nil if the file is missing, invalid or from another data directory.
    package func savedUsage() throws(StorageError) -> Checkpoint? {
        try CheckpointFile.read(Self.usagePath, of: identity, on: disk)?.checkpoint
    }

    /// Schedules a write of the file without blocking.
    package func saveUsage(_ usage: Checkpoint) {
        let file = CheckpointFile(
            cluster: requiredCluster,
            incarnation: identity.incarnation,
            base: log.summary.base,
            checkpoint: usage
        )
        log.derived.replace(Self.usagePath) { file.encoded() }
    }

    /// Schedules the removal of the file, and of a copy that a crash has left.
    package func removeUsage() {
        log.derived.remove(Self.usagePath)
        log.derived.remove(disk.temporary(of: Self.usagePath))
    }
}
