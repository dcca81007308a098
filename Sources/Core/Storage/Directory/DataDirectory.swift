import Synchronization
import TandemFormat
package import TandemRaft

/// A node's persistent state, stored in one directory that only one process can open at a time.
///
/// A single thread calls `persist`. Other threads may concurrently read the log and `diskSpace`.
package final class DataDirectory: Sendable {
    /// The state recovered when the directory was opened.
    package let recovered: RecoveredState
    /// The log, for reading.
    package let log: SegmentedLog
    package let syncLatencies: SyncLatencies

    let disk: any Disk
    private let settings: StorageSettings
    let reserve: ReserveFile
    private let lock: any DiskLock
    /// The writer's state. The lock is held during disk I/O.
    private let state: Mutex<State>
    /// The part of the state that other threads may read at any time.
    let published: Mutex<Published>

    struct Published: Sendable {
        var identity: DirectoryIdentity
        var hardState: HardState
        var base: StoredSnapshot?
        var lostFrom: LogIndex?
        var isOutdated: Bool
        var peerBoots: [PeerBootRecord]
        var memberships: LoggedMemberships
        /// The last entry of the latest checkpoint, which is committed.
        var applied: LogIndex
        /// A backup download still needs the entries after this one.
        var pinnedAfter: LogIndex?
        var hasSkippedSegmentBreak = false
        /// Whether the log was trimmed after the latest checkpoint.
        var hasOutdatedCheckpoint = false
    }

    struct State: Sendable {
        var vote: HardStateFile
        var base: SnapshotFile?
        var peers: PeersFile
        /// The token of the last durable write. A retried `persist` skips the parts up to it.
        var durable = PersistToken(0)
        /// If a segment break split the next part, the number of its entries that are already durable.
        var partial: (token: PersistToken, entryCount: Int)?
        /// The fatal error that blocks all further writes.
        var failure: StorageError?
    }

    private init(
        disk: any Disk,
        settings: StorageSettings,
        opened: OpenedDirectory,
        lock: any DiskLock,
        latencies: SyncLatencies
    ) {
        self.disk = disk
        self.settings = settings
        self.lock = lock
        recovered = opened.recovered
        log = opened.log
        syncLatencies = latencies
        reserve = ReserveFile(disk: disk, bytes: settings.reserveBytes)
        state = Mutex(State(vote: opened.vote, base: opened.base, peers: opened.peers))
        published = Mutex(
            Published(
                identity: opened.recovered.identity,
                hardState: opened.recovered.hardState,
                base: opened.recovered.base,
                lostFrom: opened.recovered.lostFrom,
                isOutdated: opened.recovered.isOutdated,
                peerBoots: opened.peers.boots,
                memberships: opened.memberships,
                applied: opened.recovered.checkpoint?.entry.index ?? .zero
            )
        )
    }

    /// Opens an existing directory under its stored identity. Throws `.notFound` if it is not a data directory.
    ///
    /// - Parameter start: the random boot ID, as in `open`.
    package static func openExisting(
        on disk: any Disk,
        start: UInt64,
        consent: LossConsent = .refused
    ) throws(StorageError) -> DataDirectory {
        guard let identity = try disk.contents(of: IdentityFile.path) else {
            throw StorageError(
                .notFound,
                "Not a data directory: the file \(IdentityFile.path) is missing. Check --data."
            )
        }
        let owner = try IdentityFile.decode(identity)
        return try open(on: disk, node: owner.node, incarnation: owner.incarnation, start: start, consent: consent)
    }

    /// Opens or creates the directory and recovers its contents. The recovered state is durable on return.
    ///
    /// - Parameters:
    ///   - node: this node's name. Throws `.foreign` if the directory belongs to another member of a cluster.
    ///   - incarnation: a random number, used only if the directory is new.
    ///   - start: a random boot ID, which lets peers distinguish this directory from a clone. Zero disables that check.
    ///   - consent: whether to continue if a read error hides the end of the log or the latest vote.
    package static func open(
        on disk: any Disk,
        node: NodeID,
        incarnation: Incarnation,
        start: UInt64 = 0,
        settings: StorageSettings = StorageSettings(),
        consent: LossConsent = .refused
    ) throws(StorageError) -> DataDirectory {
        let lock = try disk.lock("lock")
        let latencies = SyncLatencies(now: settings.now)
        func recover() throws(StorageError) -> DataDirectory {
            let opened = try OpenedDirectory.open(
                on: disk,
                node: node,
                incarnation: incarnation,
                start: start,
                settings: settings,
                consent: consent,
                latencies: latencies
            )
            return DataDirectory(disk: disk, settings: settings, opened: opened, lock: lock, latencies: latencies)
        }
        do throws(StorageError) {
            let directory = try recover()
            guard try directory.finishStagedLog() else { return directory }
            // Recover again, because `recovered` describes the log that was replaced.
            try directory.finishWrites()
            return try recover()
        } catch {
            lock.release()
            throw error
        }
    }

    /// The current identity of the node that owns the directory.
    package var identity: DirectoryIdentity { published.withLock { $0.identity } }

    /// The term and vote on disk.
    package var hardState: HardState { published.withLock { $0.hardState } }

    /// The snapshot that precedes the log, or nil if the log starts at entry 1.
    package var base: StoredSnapshot? { published.withLock { $0.base } }

    /// Assigns this node to a cluster, which makes the log writable. Durable on return, and idempotent. Throws
    /// `.foreign` if the node already belongs to another cluster.
    ///
    /// - Parameters:
    ///   - bootstrap: the cluster's bootstrap record, or nil for a node that joins later.
    ///   - isWitness: whether the node joins as a witness.
    package func adopt(
        cluster: ClusterID,
        bootstrap: [UInt8]?,
        isWitness: Bool = false
    ) throws(StorageError) {
        try guarded { _ throws(StorageError) in
            var identity = self.identity
            if identity.cluster == cluster { return }
            guard identity.cluster == nil else {
                throw StorageError(.foreign, "This node already belongs to a cluster and can't join \(cluster).")
            }
            try log.start(cluster: cluster)
            identity.cluster = cluster
            identity.bootstrap = bootstrap
            identity.isWitness = isWitness
            identity.format = max(identity.format, bootstrap.map(MembershipCoding.format) ?? .first)
            try replaceIdentity(identity)
        }
    }

    /// Records that this node has finished joining, with the member kind that it requested. Durable on return.
    package func recordJoined() throws(StorageError) {
        try guarded { _ throws(StorageError) in
            var identity = self.identity
            precondition(identity.cluster != nil, "\(identity.node) finished joining without a cluster")
            guard !identity.hasFinishedJoining else { return }
            identity.hasFinishedJoining = true
            try replaceIdentity(identity)
        }
    }

    /// Raises the format in the identity file. This must precede any data in the new format, or an earlier release
    /// would mistake that data for corruption.
    func raiseFormat(toRead memberships: [[UInt8]]) throws(StorageError) {
        guard let format = memberships.lazy.map(MembershipCoding.format).max(), format > identity.format else { return }
        var identity = identity
        identity.format = format
        try replaceIdentity(identity)
    }

    private func replaceIdentity(_ identity: DirectoryIdentity) throws(StorageError) {
        try reserve.lendIfFull { () throws(StorageError) in
            try disk.replace(IdentityFile.path, with: IdentityFile.encode(identity))
        }
        published.withLock { $0.identity = identity }
    }

    /// Initializes an empty log with a new cluster's first entries, which are identical on all members. Durable on
    /// return. This write has no `PersistToken`.
    package func begin(_ hardState: HardState, _ entries: [Entry]) throws(StorageError) {
        try guarded { state throws(StorageError) in
            precondition(log.summary.last == .zero, "the log already holds entries up to \(log.summary.last)")
            try raiseFormat(toRead: entries.memberships)
            try state.vote.write(hardState)
            published.withLock { $0.hardState = hardState }
            try log.append([.append(entries)])
            published.withLock { $0.memberships.add(entries) }
        }
    }

    /// Makes all parts durable in order. Within a part, the order is vote, snapshot, truncation, entries. Parts without
    /// a new vote or snapshot share one write and one sync.
    ///
    /// After `.diskFull`, the caller must acknowledge nothing from this call, and must retry with the same parts,
    /// optionally followed by new ones. After a fatal error (`isFinal`), the process must exit.
    package func persist(_ batch: [Persist], breaks: SegmentBreaks? = nil) throws(StorageError) {
        try guarded { state throws(StorageError) in
            var steps: [LogStep] = []
            var done = state.durable
            for part in batch where part.token > state.durable {
                if let hardState = part.hardState, hardState != state.vote.hardState {
                    try flush(&steps, through: done, &state)
                    try state.vote.write(hardState)
                    published.withLock { $0.hardState = hardState }
                }
                // A failed call may have written the start of this part, before a segment break.
                let resumed = state.partial?.token == part.token ? state.partial?.entryCount : nil
                if let snapshot = part.install, resumed == nil {
                    try flush(&steps, through: done, &state)
                    if breaks?.precedesSnapshot(snapshot) == true { try startSegmentIfPossible() }
                    try install(StoredSnapshot(snapshot, cluster: requiredCluster), &state)
                }
                if let index = part.truncateAfter, resumed == nil {
                    steps.append(.truncate(after: index))
                    published.withLock { $0.memberships.truncate(after: index) }
                }
                let memberships = part.entries.memberships
                if !memberships.isEmpty {
                    try raiseFormat(toRead: memberships)
                    published.withLock { $0.memberships.add(part.entries) }
                }
                var start = resumed ?? 0
                for end in breaks?.positions(in: part.entries) ?? [] where end >= start {
                    if end > start { steps.append(.append(Array(part.entries[start..<end]))) }
                    try flush(&steps, through: done, &state)
                    state.partial = (part.token, end)
                    try startSegmentIfPossible()
                    start = end
                }
                if start < part.entries.count {
                    steps.append(.append(start == 0 ? part.entries : Array(part.entries[start...])))
                }
                done = part.token
            }
            try flush(&steps, through: done, &state)
        }
    }

    /// Seals the log, so that recovery can distinguish corruption of the last batch from a torn write. Call it after an
    /// idle period.
    package func seal() throws(StorageError) {
        try guarded { state throws(StorageError) in
            try state.vote.copy()
            try log.seal()
        }
    }

    /// Copies the last vote to the second slot, so that it survives corruption of the first. Call it soon after each
    /// vote, but off the critical path.
    package func copyVote() throws(StorageError) {
        try guarded { state throws(StorageError) in
            try state.vote.copy()
        }
    }

    /// Tests whether the disk could store a vote. Changes nothing, and ignores a full disk.
    package func probeDisk() throws(StorageError) {
        try guarded { state throws(StorageError) in _ = try ignoring(\.isShortage, state.vote.rewrite()) }
    }

    /// The space available to the log. Never blocks on a write. Poll it regularly: it also retries a failed
    /// preallocation, at most once per `StorageSettings.retryInterval`.
    package var diskSpace: DiskSpace {
        log.prepareNext()
        let segmentBytes = log.segmentBytesLeft
        let (preparedBytes, freeBytes) = log.preparer.space
        let failure = preparedBytes == 0 ? log.preparer.failure : nil
        // Free disk space counts only while new segments can be created.
        let usableBytes = segmentBytes + (failure == nil ? preparedBytes + min(freeBytes ?? .max, 1 << 40) : 0)
        let accepts = failure == nil || segmentBytes >= settings.lowWaterBytes
        var diskSpace = DiskSpace(
            segmentBytes: segmentBytes,
            preparedBytes: preparedBytes,
            freeBytes: freeBytes,
            acceptsProposals: accepts,
            proposalBytes: accepts ? max(0, usableBytes - settings.lowWaterBytes) / 2 : 0
        )
        if let failure { diskSpace.recordCause(failure) }
        return diskSpace
    }

    /// Whether the directory was deleted while this process had it open.
    package var isDeleted: Bool {
        // Checking the files also detects a directory that was emptied or lost its log. A disk error is ignored,
        // because the next write reports it.
        (try? disk.size(IdentityFile.path) == nil || log.isDeleted) ?? false
    }

    /// Whether directory entries are durable. False if the file system cannot sync directories, in which case a power
    /// failure may undo recent file creations, renames and deletions.
    package var keepsNames: Bool { disk.keepsNames }

    /// Whether the reserve file is missing or too small, because it was released or the disk is too full to create it.
    package var lacksReserve: Bool { !reserve.isMade }

    /// Seals the log and releases the directory lock. The object must not be used afterwards.
    package func close() throws(StorageError) {
        defer { lock.release() }
        try finishWrites()
    }

    private func finishWrites() throws(StorageError) {
        log.preparer.wait()
        log.derived.wait()
        try seal()
    }

    /// Starts a new segment unless disk space or file descriptors have run out. A shortage may delay erasure, but must
    /// not block the entries that free space.
    private func startSegmentIfPossible() throws(StorageError) {
        let isSkipped = try ignoring(\.isShortage, log.startSegment()) == nil
        published.withLock { $0.hasSkippedSegmentBreak = isSkipped }
    }

    /// Whether a shortage prevented the latest of the `SegmentBreaks` since this process started.
    package var hasSkippedSegmentBreak: Bool { published.withLock { $0.hasSkippedSegmentBreak } }

    private func flush(
        _ steps: inout [LogStep],
        through token: PersistToken,
        _ state: inout State
    ) throws(StorageError) {
        if !steps.isEmpty { try log.append(steps) }
        steps = []
        state.durable = token
    }

    /// Serializes writes, and rejects all of them after a fatal error.
    func guarded(_ body: (inout State) throws(StorageError) -> Void) throws(StorageError) {
        try state.withLock { state throws(StorageError) in
            if let failure = state.failure { throw failure }
            do throws(StorageError) {
                try body(&state)
            } catch {
                if error.isFinal { state.failure = error }
                throw error
            }
        }
    }
}

extension [Entry] {
    /// The payloads of the membership entries in this collection.
    fileprivate var memberships: [[UInt8]] { indices.filter { self[$0].kind == .membership }.map { self[$0].payload } }
}
