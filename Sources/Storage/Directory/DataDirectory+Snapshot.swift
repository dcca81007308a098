package import Raft
import Synchronization

extension DataDirectory {
    /// Lets the log begin after this base, which was made of the entries up to it, and frees the whole segments below.
    /// Durable on return. After a crash at any point, the log begins there or where it did before.
    ///
    /// Throws `.outOfRange` if the log does not have the base's entry, `.diskFull` if there is no room for the base
    /// itself.
    package func trim(to base: StoredSnapshot) throws(StorageError) {
        if base == self.base { return }
        let (id, chain) = try log.identity(at: base.entry.index)
        precondition(
            (id, chain) == (base.entry, base.chain),
            "a snapshot at \(base.entry) with chain value \(base.chain), but the log has \(id) with \(chain)"
        )
        try begin(after: base, unlessPinned: true)
    }

    /// The same, if the base's entry is known to be the log's although it can't be read there.
    func begin(after base: StoredSnapshot, unlessPinned: Bool = false) throws(StorageError) {
        try guarded { state throws(StorageError) in
            // Meanwhile the log may have been replaced by a snapshot, which goes on from a later base.
            guard base.entry.index > log.summary.base.index else { return }
            if unlessPinned, shouldDelayTrim(through: base.entry.index) { return }
            try log.recordReset()
            try write(base, voidsThrough: nil, &state)
            try log.trim(to: base.entry, base.chain)
            published.withLock { $0.memberships.trim(through: base.entry.index) }
            try remakeReserve(state)
        }
    }

    /// Replaces everything in the log by this base, which another node made. Durable on return. After a crash at any
    /// point, either nothing has changed, or the log is empty and continues after the base.
    package func install(_ base: StoredSnapshot) throws(StorageError) {
        try guarded { state throws(StorageError) in try install(base, &state) }
    }

    /// The same as part of a write. If that write is repeated because it found no room later on, the base is already
    /// there.
    func install(_ base: StoredSnapshot, _ state: inout State) throws(StorageError) {
        if base == state.base?.base, log.summary.base == base.entry { return }
        try raiseFormat(toRead: [base.membership])
        let batch = log.lastBatch
        try write(base, voidsThrough: batch, &state)
        try log.replaceAll(with: base.entry, base.chain, voiding: batch)
        published.withLock { $0.memberships = LoggedMemberships() }
        try remakeReserve(state)
    }

    /// Whether a backup still needs these entries, or they are too few to be worth a snapshot of this size. A trim is
    /// never delayed while disk space is short.
    package func shouldDelayTrim(through index: LogIndex, stateBytes: Int = 0) -> Bool {
        let first = log.summary.base.index.next
        let isPinned = published.withLock { $0.pinnedAfter ?? index } < index
        let isCostly = stateBytes > 0 && first <= index && log.bytes(of: first...index) < 4 * stateBytes
        return (isPinned || isCostly) && diskSpace.hasPlenty
    }

    /// Delays trims until `movePin` allows them. Waits for a trim in progress, and returns the resulting snapshot.
    package func pinLog() throws(StorageError) -> StoredSnapshot? {
        try guarded { _ in movePin(to: .zero) }
        return base
    }

    /// Allows trims up to this entry; nil allows all.
    package func movePin(to index: LogIndex?) { published.withLock { $0.pinnedAfter = index } }

    /// Reserves the space for both copies of a snapshot, so that a full disk can still be trimmed. Works in steps,
    /// between which the log can be written.
    package func reserveSpace(forSnapshotOf bytes: Int) throws(StorageError) {
        var hasGrown = true
        while hasGrown { try guarded { _ throws(StorageError) in hasGrown = try reserve.grow(towards: 2 * bytes) } }
    }

    /// The cluster this node belongs to. Without one, it has no log.
    var requiredCluster: ClusterID {
        guard let cluster = identity.cluster else { preconditionFailure("a snapshot requires a cluster") }
        return cluster
    }

    /// Keeps room for the next base, which will be about as large as this one.
    private func remakeReserve(_ state: State) throws(StorageError) {
        try reserve.remake(for: state.base.map { MirroredFile<SnapshotFile>.bytesNeeded(for: $0) } ?? 0)
    }

    private func write(_ base: StoredSnapshot, voidsThrough: UInt64?, _ state: inout State) throws(StorageError) {
        let file = SnapshotFile(
            cluster: requiredCluster,
            incarnation: identity.incarnation,
            number: (state.base?.number ?? 0) + 1,
            voidsThrough: voidsThrough,
            base: base
        )
        try reserve.withSpace { () throws(StorageError) in try MirroredFile<SnapshotFile>(disk: disk).write(file) }
        state.base = file
        published.withLock { $0.base = base }
    }
}
