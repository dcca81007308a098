package import Raft
import Synchronization

/// Everything that a node keeps on disk, in one directory, which one process uses at a time.
///
/// One thread calls `persist`. Meanwhile any thread may read the log, and ask for `diskSpace`.
package final class DataDirectory: Sendable {
    /// What was found when the directory was opened.
    package let recovered: RecoveredState
    /// The log, for reading.
    package let log: SegmentedLog
    /// How long syncs took.
    package let syncLatencies: SyncLatencies

    let disk: any Disk
    private let settings: StorageSettings
    let reserve: ReserveFile
    private let lock: any DiskLock
    /// The state of the writing thread. Held while it waits for the disk.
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
        /// A backup still needs the entries after this one.
        var pinnedAfter: LogIndex?
    }

    struct State: Sendable {
        var vote: HardStateFile
        var base: SnapshotFile?
        var peers: PeersFile
        /// Everything up to here is durable. A repeated call continues after it.
        var durable = PersistToken(0)
        /// Why nothing may be written any more.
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

    /// Opens the directory of a node, whoever it is. Throws `.notFound` if it is none.
    ///
    /// - Parameter start: as for `open`.
    package static func openExisting(on disk: any Disk, start: UInt64) throws(StorageError) -> DataDirectory {
        guard let identity = try disk.contents(of: IdentityFile.path) else {
            throw StorageError(
                .notFound,
                "Not a data directory: the file \(IdentityFile.path) is missing. Check --data."
            )
        }
        let owner = try IdentityFile.decode(identity)
        return try open(on: disk, node: owner.node, incarnation: owner.incarnation, start: start)
    }

    /// Opens the directory, making it if it is new, and recovers its contents. On return, all of that is durable.
    ///
    /// - Parameters:
    ///   - node: this node's name; throws `.foreign` if the directory is another node's.
    ///   - incarnation: a random number, kept if the directory is new.
    ///   - start: another random number, by which other nodes tell this start from the same one of a copy; zero: they
    ///     can't.
    package static func open(
        on disk: any Disk,
        node: NodeID,
        incarnation: Incarnation,
        start: UInt64 = 0,
        settings: StorageSettings = StorageSettings()
    ) throws(StorageError) -> DataDirectory {
        let lock = try disk.lock("lock")
        let latencies = SyncLatencies(now: settings.now)
        do throws(StorageError) {
            let opened = try OpenedDirectory.open(
                on: disk,
                node: node,
                incarnation: incarnation,
                start: start,
                settings: settings,
                latencies: latencies
            )
            return DataDirectory(disk: disk, settings: settings, opened: opened, lock: lock, latencies: latencies)
        } catch {
            lock.release()
            throw error
        }
    }

    /// The present owner of the directory.
    package var identity: DirectoryIdentity { published.withLock { $0.identity } }

    /// The term and vote on disk.
    package var hardState: HardState { published.withLock { $0.hardState } }

    /// The state that the log continues from, if it does not begin with entry 1.
    package var base: StoredSnapshot? { published.withLock { $0.base } }

    /// Makes this node a member of a cluster, once. From then on the log can be written to. Durable on return. The call
    /// may be repeated; throws `.foreign` for another cluster.
    ///
    /// - Parameters:
    ///   - formation: the document of the cluster's formation; nil for a node that joins later.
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

    /// Records that this node has the kind for which it joined. Durable on return.
    package func settleIn() throws(StorageError) {
        try guarded { _ throws(StorageError) in
            var identity = self.identity
            precondition(identity.cluster != nil, "\(identity.node) finished joining without a cluster")
            guard !identity.hasSettledIn else { return }
            identity.hasSettledIn = true
            try replaceIdentity(identity)
        }
    }

    /// Raises the format in the identity before the directory holds anything of it. Otherwise an earlier release would
    /// take unknown parts of the log for damage.
    func raiseFormat(toRead memberships: [[UInt8]]) throws(StorageError) {
        guard let format = memberships.lazy.map(MembershipCoding.format).max(), format > identity.format else { return }
        var identity = identity
        identity.format = format
        try replaceIdentity(identity)
    }

    private func replaceIdentity(_ identity: DirectoryIdentity) throws(StorageError) {
        try reserve.withSpace { () throws(StorageError) in
            try disk.replace(IdentityFile.path, with: IdentityFile.encode(identity))
        }
        published.withLock { $0.identity = identity }
    }

    /// Begins an empty log with the first entries of a new cluster, which are the same on every member. Durable on
    /// return. Not counted among the writes of `persist`.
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

    /// Makes all parts durable, one after the other, and within each part first the vote, then the snapshot, then the
    /// truncation, then the entries. Parts without a new vote or snapshot share one write and one sync.
    ///
    /// Throws `.diskFull` if there is no room: then nothing of this call may be acknowledged, and it is to be repeated
    /// unchanged, with or without more after it. If an error is final, the process must end.
    package func persist(_ batch: [Persist]) throws(StorageError) {
        try guarded { state throws(StorageError) in
            var steps: [LogStep] = []
            var done = state.durable
            for part in batch where part.token > state.durable {
                if let hardState = part.hardState, hardState != state.vote.hardState {
                    try flush(&steps, through: done, &state)
                    try state.vote.write(hardState)
                    published.withLock { $0.hardState = hardState }
                }
                if let snapshot = part.install {
                    try flush(&steps, through: done, &state)
                    try install(StoredSnapshot(snapshot, cluster: requiredCluster), &state)
                }
                if let index = part.truncateAfter {
                    steps.append(.truncate(after: index))
                    published.withLock { $0.memberships.truncate(after: index) }
                }
                if !part.entries.isEmpty {
                    let memberships = part.entries.memberships
                    try raiseFormat(toRead: memberships)
                    steps.append(.append(part.entries))
                    if !memberships.isEmpty { published.withLock { $0.memberships.add(part.entries) } }
                }
                done = part.token
            }
            try flush(&steps, through: done, &state)
        }
    }

    /// Seals the log, so that damage to the last batch can be told from a torn write. Call it when nothing was written
    /// for a while.
    package func seal() throws(StorageError) {
        try guarded { state throws(StorageError) in
            try state.vote.copy()
            try log.seal()
        }
    }

    /// Writes the last vote a second time, so that it survives damage to the first copy. Call it soon after each vote,
    /// but not before anything that waits for the vote.
    package func copyVote() throws(StorageError) {
        try guarded { state throws(StorageError) in
            try state.vote.copy()
        }
    }

    /// How much more the log can take. Never waits for a write. If making room ahead has failed, this tries again, at
    /// most once in `StorageSettings.retryInterval`: so ask now and then.
    package var diskSpace: DiskSpace {
        log.prepareNext()
        let segmentBytes = log.segmentBytesLeft
        let preparedBytes = log.preparer.readyBytes
        let failure = preparedBytes == 0 ? log.preparer.failure : nil
        let freeBytes = try? disk.freeBytes()
        // Free bytes are useful only as long as segments can be made of them.
        let usableBytes = segmentBytes + (failure == nil ? preparedBytes + min(freeBytes ?? .max, 1 << 40) : 0)
        let accepts = failure == nil || segmentBytes >= settings.lowWaterBytes
        var diskSpace = DiskSpace(
            segmentBytes: segmentBytes,
            preparedBytes: preparedBytes,
            freeBytes: freeBytes,
            acceptsProposals: accepts,
            proposalBytes: accepts ? max(0, usableBytes - settings.lowWaterBytes) / 2 : 0
        )
        if let failure, failure.code != .diskFull { diskSpace.lacking = failure.description }
        return diskSpace
    }

    /// Whether somebody has deleted the directory while this process uses it.
    package var isDeleted: Bool {
        do throws(StorageError) {
            // So that one that was emptied counts as well, or that lost its log.
            if try disk.size(IdentityFile.path) == nil { return true }
            return try log.isDeleted
        } catch {
            // The write that follows says what is wrong with the disk.
            return false
        }
    }

    /// Whether names of files are durable. False if the file system can't sync directories: after a power cut, files
    /// that were lately made, replaced or removed may be as before.
    package var keepsNames: Bool { disk.keepsNames }

    /// Whether the reserve for small writes on a full disk is missing, because there was no room for it, or because it
    /// was used.
    package var lacksReserve: Bool { !reserve.isMade }

    /// Seals the log, and lets other processes use the directory. Nothing else may be called afterwards.
    package func close() throws(StorageError) {
        defer { lock.release() }
        log.preparer.wait()
        log.derived.wait()
        try seal()
    }

    private func flush(
        _ steps: inout [LogStep],
        through token: PersistToken,
        _ state: inout State
    ) throws(StorageError) {
        if !steps.isEmpty { try log.append(steps) }
        steps = []
        state.durable = token
    }

    /// Runs one write at a time, and none after a failure for any reason but lack of room.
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
    /// The payloads of the membership entries among these.
    fileprivate var memberships: [[UInt8]] { indices.filter { self[$0].kind == .membership }.map { self[$0].payload } }
}
