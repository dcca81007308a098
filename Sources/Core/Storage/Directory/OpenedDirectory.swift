import TandemFormat
import TandemRaft

/// The recovered, durable contents of a data directory.
struct OpenedDirectory: Sendable {
    var recovered: RecoveredState
    var vote: HardStateFile
    var log: SegmentedLog
    var base: SnapshotFile?
    var peers: PeersFile
    var memberships: LoggedMemberships

    /// Recovers the directory, or initializes it if it is new.
    ///
    /// In a new directory, the vote file is created first and the identity file last. If the identity exists, a missing
    /// vote file therefore means data loss.
    static func open(
        on disk: any Disk,
        node: NodeID,
        incarnation: Incarnation,
        start: UInt64,
        settings: StorageSettings,
        consent: LossConsent,
        latencies: SyncLatencies
    ) throws(StorageError) -> OpenedDirectory {
        try disk.createDirectory("log")
        try disk.settleNames(in: "")
        let segments = try LogRecovery.segments(on: disk)
        var (identity, isNew) = try openIdentity(of: node, incarnation, on: disk, segments, reads: settings.reads)
        // On a copy-on-write file system such as Btrfs, even overwriting a file needs space.
        let reserve = ReserveFile(disk: disk, bytes: settings.reserveBytes)
        var vote = try reserve.spendIfFull { () throws(StorageError) in
            try HardStateFile.open(on: disk, incarnation: identity.incarnation, latencies: latencies)
        }
        func recordLoss(from index: LogIndex) throws(StorageError) {
            try reserve.spendIfFull { () throws(StorageError) in try vote.write(lostFrom: index) }
        }
        var corruption: [Corruption] = []
        let base = try openBase(identity, on: disk, noting: &corruption)
        let peers = try openPeers(identity, on: disk, noting: &corruption)
        let saved = try CheckpointFile.read(CheckpointFile.path, of: identity, on: disk)
        var checkpoint = saved?.base == (base?.base.entry ?? .zero) ? saved?.checkpoint : nil
        let derived = DerivedFiles(disk: disk, settings: settings)
        var recovery = try readLog(identity, base: base, checkpoint: &checkpoint, segments, on: disk, settings)
        if let readError = recovery?.readErrorAtEnd ?? vote.readError {
            var found = try report(of: identity, base, peers, recovery, log: recovery?.makeLog(latencies, derived))
            found.isOutdated = vote.record.isOutdated
            try consent.require(despite: readError, in: found)
        }
        if vote.readError != nil {
            try vote.recreate(on: disk, reaching: recovery?.lastTerm ?? .zero)
            corruption.append(Corruption(file: HardStateFile.path, offset: 0))
        }
        let finished = try recovery?.finish(latencies, derived, lose: recordLoss)
        let log = finished ?? emptyLog(of: identity, on: disk, settings, latencies, derived)
        // A lost tail looks like a torn write, but a node applies only synced entries, and never truncates them.
        if try lastApplied(saved, base, of: identity, on: disk) > log.summary.last.index {
            try recordLoss(from: log.summary.last.index.next)
        }
        // A node needs all membership entries at startup, so verify them even in segments that recovery skipped.
        let memberships = try LoggedMemberships(log)
        corruption += log.corruption
        // Repair the corruption that needs no copies from peers. A full disk postpones that.
        try ignoring(\.isShortage, log.repair([], withoutPayloads: false))
        if identity.node != node { try rename(&identity, to: node, on: disk) }
        try reserve.spendIfFull { () throws(StorageError) in try vote.countBoot(id: start) }
        try reserve.grow(to: reserve.usualBytes(with: base))
        let recovered = RecoveredState(
            identity: identity,
            isNew: isNew,
            hardState: vote.hardState,
            boots: vote.record.boots,
            log: log.summary,
            base: base?.base,
            checkpoint: checkpoint,
            corruption: corruption,
            lostFrom: vote.record.lostFrom,
            isOutdated: vote.record.isOutdated,
            peerBoots: peers.boots
        )
        return Self(recovered: recovered, vote: vote, log: log, base: base, peers: peers, memberships: memberships)
    }

    private static func openIdentity(
        of node: NodeID,
        _ incarnation: Incarnation,
        on disk: any Disk,
        _ segments: [UInt64],
        reads: Format
    ) throws(StorageError) -> (DirectoryIdentity, isNew: Bool) {
        guard let found = try disk.contents(of: IdentityFile.path) else {
            let identity = DirectoryIdentity(node: node, incarnation: incarnation)
            return (try make(identity, on: disk, segments: segments), true)
        }
        let identity = try IdentityFile.decode(found, reads: reads)
        try checkOwner(of: identity, is: node)
        return (identity, false)
    }

    /// Only a member's name is permanent. A node without a cluster has cast no vote and stored no entry.
    private static func checkOwner(of identity: DirectoryIdentity, is node: NodeID) throws(StorageError) {
        guard identity.node == node || identity.cluster == nil else {
            throw StorageError(
                .foreign,
                "The data directory belongs to node \(identity.node), not \(node). Use --id \(identity.node), or a "
                    + "different --data directory. A member can't be renamed: to start again as \(node), without "
                    + "this node's messages, move the directory aside."
            )
        }
    }

    /// Keeps the incarnation, so that a wrong name can be undone even if a cluster has already recorded this node.
    private static func rename(
        _ identity: inout DirectoryIdentity,
        to node: NodeID,
        on disk: any Disk
    ) throws(StorageError) {
        precondition(identity.cluster == nil, "\(identity.node) is a member, and can't become \(node)")
        identity.node = node
        try disk.replace(IdentityFile.path, with: IdentityFile.encode(identity))
    }

    /// The last entry that a file outside the log shows as applied, even if that file is otherwise outdated.
    private static func lastApplied(
        _ checkpoint: CheckpointFile?,
        _ base: SnapshotFile?,
        of identity: DirectoryIdentity,
        on disk: any Disk
    ) throws(StorageError) -> LogIndex {
        let usage = try CheckpointFile.read(DataDirectory.usagePath, of: identity, on: disk)
        let indexes = [checkpoint?.checkpoint.entry.index, usage?.checkpoint.entry.index, base?.applied]
        return indexes.compactMap { $0 }.max() ?? .zero
    }

    private static func make(
        _ identity: DirectoryIdentity,
        on disk: any Disk,
        segments: [UInt64]
    ) throws(StorageError) -> DirectoryIdentity {
        guard segments.isEmpty, try !HardStateFile.isUsed(on: disk), try disk.size(SnapshotFile.path) == nil,
            try disk.size(PeersFile.path) == nil
        else {
            throw .damaged(IdentityFile.path, at: 0, "the file is missing from a previously used directory")
        }
        try HardStateFile.create(on: disk, incarnation: identity.incarnation)
        try disk.replace(IdentityFile.path, with: IdentityFile.encode(identity))
        return identity
    }

    private static func openBase(
        _ identity: DirectoryIdentity,
        on disk: any Disk,
        noting corruption: inout [Corruption]
    ) throws(StorageError) -> SnapshotFile? {
        guard let file = try MirroredFile<SnapshotFile>(disk: disk).open(noting: &corruption) else { return nil }
        guard file.cluster == identity.cluster, file.incarnation == identity.incarnation else {
            throw StorageError(
                .foreign,
                "\(SnapshotFile.path) belongs to another node or cluster. Restore this node's own file."
            )
        }
        return file
    }

    private static func openPeers(
        _ identity: DirectoryIdentity,
        on disk: any Disk,
        noting corruption: inout [Corruption]
    ) throws(StorageError) -> PeersFile {
        guard let file = try MirroredFile<PeersFile>(disk: disk).open(noting: &corruption) else {
            return PeersFile(incarnation: identity.incarnation)
        }
        guard file.incarnation == identity.incarnation else {
            throw StorageError(
                .foreign,
                "\(PeersFile.path) belongs to another node. Restore this node's own file."
            )
        }
        return file
    }

    /// Describes a directory in which a read error hides the end of the log or the latest vote.
    private static func report(
        of identity: DirectoryIdentity,
        _ base: SnapshotFile?,
        _ peers: PeersFile,
        _ recovery: LogRecovery?,
        log: SegmentedLog?
    ) throws(StorageError) -> DirectoryReport {
        var logged = LoggedMemberships()
        if let log { logged = try LoggedMemberships(log) }
        var report = try DirectoryReport(
            identity: identity,
            base: base?.base,
            notes: peers.boots,
            logged: logged,
            lastEntry: EntryID(term: recovery?.lastTerm ?? .zero, index: recovery?.firstLost.previous ?? .zero)
        )
        report.hasLostEnd = true
        return report
    }

    private static func emptyLog(
        of identity: DirectoryIdentity,
        on disk: any Disk,
        _ settings: StorageSettings,
        _ latencies: SyncLatencies,
        _ derived: DerivedFiles
    ) -> SegmentedLog {
        SegmentedLog(
            disk: disk,
            settings: settings,
            incarnation: identity.incarnation,
            latencies: latencies,
            preparer: SegmentPreparer(disk: disk, settings: settings, current: 0, ready: nil),
            derived: derived,
            positions: LogPositions(),
            writer: LogTail()
        )
    }

    /// Returns nil if the node has no cluster yet, and thus no log.
    ///
    /// - Parameter checkpoint: set to nil if it does not match this log.
    private static func readLog(
        _ identity: DirectoryIdentity,
        base: SnapshotFile?,
        checkpoint: inout Checkpoint?,
        _ segments: [UInt64],
        on disk: any Disk,
        _ settings: StorageSettings
    ) throws(StorageError) -> LogRecovery? {
        guard let cluster = identity.cluster else {
            for sequence in segments { try removeUnused(sequence, on: disk) }
            return nil
        }
        func read(applied: LogIndex) throws(StorageError) -> LogRecovery {
            var recovery = LogRecovery(
                disk: disk,
                settings: settings,
                cluster: cluster,
                incarnation: identity.incarnation,
                base: base,
                applied: applied
            )
            try recovery.read(segments)
            return recovery
        }
        var recovery = try read(applied: checkpoint?.entry.index ?? .zero)
        if let found = checkpoint, recovery.mustReadAll(for: found) {
            checkpoint = nil
            recovery = try read(applied: .zero)
        }
        return recovery
    }

    /// Removes a segment left by a crash before the identity file recorded the cluster. Such a segment must be empty.
    private static func removeUnused(_ sequence: UInt64, on disk: any Disk) throws(StorageError) {
        let path = SegmentHeader.path(of: sequence)
        let bytes = try disk.contents(of: path) ?? []
        guard bytes.lastNonZero(from: SegmentHeader.byteCount) == nil else {
            throw .damaged(IdentityFile.path, at: 0, "it has no cluster id, but \(path) contains entries")
        }
        try disk.remove(path)
        try disk.settleNames(in: "log")
    }
}
