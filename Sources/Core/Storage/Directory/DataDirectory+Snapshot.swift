import Synchronization
package import TandemRaft

extension DataDirectory {
    /// Persists a snapshot of this log and deletes the segments that it fully covers. Durable on return. After a crash,
    /// the log starts either after the snapshot or where it started before.
    ///
    /// Throws `.outOfRange` if the log lacks the snapshot's entry, or `.diskFull` if the snapshot does not fit.
    ///
    /// - Parameter applied: the last applied entry. A startup that finds a shorter log reports a lost tail.
    package func trim(to base: StoredSnapshot, applied: LogIndex = .zero) throws(StorageError) {
        if base == self.base { return }
        let (id, chain) = try log.identity(at: base.entry.index)
        precondition(
            (id, chain) == (base.entry, base.chain),
            "a snapshot at \(base.entry) with chain value \(base.chain), but the log has \(id) with \(chain)"
        )
        try begin(after: base, applied: applied, unlessPinned: true)
    }

    /// Like `trim`, but the caller has verified that the snapshot's entry, which may be unreadable, is in this log.
    func begin(after base: StoredSnapshot, applied: LogIndex = .zero, unlessPinned: Bool = false) throws(StorageError) {
        try guarded { state throws(StorageError) in
            // A newer snapshot may have been installed in the meantime.
            guard base.entry.index > log.summary.base.index else { return }
            if unlessPinned, shouldDelayTrim(through: base.entry.index) { return }
            try log.recordReset()
            try write(base, voidsThrough: nil, applied: applied, &state)
            try log.trim(to: base.entry, base.chain)
            published.withLock { published in
                published.memberships.trim(through: base.entry.index)
                published.hasOutdatedCheckpoint = true
            }
            try reserve.grow(to: reserve.usualBytes(with: state.base))
        }
    }

    /// Replaces the entire log with a peer's snapshot. Durable on return. After a crash, the log is either unchanged,
    /// or empty and starts after the snapshot.
    package func install(_ base: StoredSnapshot) throws(StorageError) {
        try guarded { state throws(StorageError) in try install(base, &state) }
    }

    /// Installs a snapshot as part of a larger write. Does nothing if the snapshot is already installed, as when that
    /// write is retried after a full disk.
    func install(_ base: StoredSnapshot, _ state: inout State) throws(StorageError) {
        if base == state.base?.base, log.summary.base == base.entry { return }
        try raiseFormat(toRead: [base.membership])
        let batch = log.lastBatch
        try write(base, voidsThrough: batch, &state)
        try log.replaceAll(with: base.entry, base.chain, voiding: batch)
        published.withLock { $0.memberships = LoggedMemberships() }
        try reserve.grow(to: reserve.usualBytes(with: state.base))
    }

    /// Whether the snapshot is not installed, and its two copies exceed the reported free space plus the reserve.
    package func lacksSpace(toInstall snapshot: Snapshot) -> Bool {
        // A disk error is ignored, because the installation reports it.
        guard log.summary.base != snapshot.last, let freeBytes = try? disk.freeBytes() else { return false }
        return freeBytes + reserve.currentBytes < 2 * snapshot.state.count
    }

    /// Whether to postpone a trim: a backup download still needs these entries, or they are too few to be worth a
    /// snapshot of this size. Always false while disk space is short.
    package func shouldDelayTrim(through index: LogIndex, stateBytes: Int = 0) -> Bool {
        let first = log.summary.base.index.next
        let isPinned = published.withLock { $0.pinnedAfter ?? index } < index
        let isCostly = stateBytes > 0 && first <= index && log.bytes(of: first...index) < 4 * stateBytes
        return (isPinned || isCostly) && diskSpace.hasPlenty
    }

    /// Blocks trims until `movePin` allows them. Waits for any trim in progress, then returns the current snapshot.
    package func pinLog() throws(StorageError) -> StoredSnapshot? {
        try guarded { _ in movePin(to: .zero) }
        return base
    }

    /// Allows trims up to this entry; nil allows all.
    package func movePin(to index: LogIndex?) { published.withLock { $0.pinnedAfter = index } }

    /// Grows the reserve to fit both copies of a snapshot, so that the log can be trimmed on a full disk. Releases the
    /// write lock between steps, so that appends can continue.
    package func reserveSpace(forSnapshotOf bytes: Int, mayFillDisk: Bool = false) throws(StorageError) {
        let stepBytes = 4 << 20
        var hasGrown = true
        while hasGrown {
            try guarded { _ throws(StorageError) in
                let nextSize = min(2 * bytes, reserve.currentBytes + stepBytes)
                hasGrown = try reserve.grow(to: nextSize, mayFillDisk: mayFillDisk)
            }
        }
    }

    /// Recreates the reserve file after a shortage has used it up, if the disk has space again.
    package func restoreReserve() throws(StorageError) {
        guard lacksReserve, log.preparer.failure == nil, !isDeleted else { return }
        try guarded { state throws(StorageError) in _ = try reserve.grow(to: reserve.usualBytes(with: state.base)) }
    }

    /// This node's cluster. A node has a log only once it belongs to a cluster.
    var requiredCluster: ClusterID {
        guard let cluster = identity.cluster else { preconditionFailure("a snapshot requires a cluster") }
        return cluster
    }

    func write(_ base: StoredSnapshot, voidsThrough: UInt64?, applied: LogIndex = .zero, _ state: inout State)
        throws(StorageError)
    {
        let file = SnapshotFile(
            cluster: requiredCluster,
            incarnation: identity.incarnation,
            number: (state.base?.number ?? 0) + 1,
            voidsThrough: voidsThrough,
            applied: applied,
            base: base
        )
        try reserve.lendIfFull { () throws(StorageError) in try MirroredFile<SnapshotFile>(disk: disk).write(file) }
        state.base = file
        published.withLock { $0.base = base }
    }
}
