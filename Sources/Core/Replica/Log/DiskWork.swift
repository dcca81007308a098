package import TandemBroker
import TandemFormat
package import TandemRaft
package import TandemRetention
package import TandemStateMachine
package import TandemStorage

/// Slow disk work, which runs outside the replica's turns.
package enum DiskWork: Sendable {
    /// Reads entries that are no longer in memory, for a peer that lags.
    case readEntries(EntriesToRead)
    /// Reads the snapshot, for a peer that needs compacted entries.
    case readBase(term: Term, to: NodeID, epoch: Epoch, forWitness: Bool)
    /// Persists a member's latest boot, then handles the RPC or reply that it sent.
    case persistBoot(Membership.Member, BootHistory, thenHandle: ReplicaInput)
    /// Reads the idempotency keys of the entries applied before this boot.
    case readKeys(through: LogIndex, LogContents)
    case findKeys(KeyLookup)
    case clean(CleaningRun)
    case updateUsage(UsageUpdate)
    /// Compacts the log through this applied entry.
    case trim(to: LogIndex, of: ClusterID, Membership, ReplicatedState)
    case trimFullLog(FullLogTrim)
    /// Reserves the disk space that a trim needs for its snapshot.
    case reserveSpace(stateBytes: Int)
    /// Replaces the log for a promotion that may lose messages, starting from the applied state.
    case skipIDs(IDSkip, of: ClusterID, ReplicatedState)

    /// The result of the work.
    package enum Outcome: Sendable {
        case send(RPCRequest, to: NodeID, epoch: Epoch)
        /// A snapshot for a witness, which omits the consumer state.
        case sendToWitness(RPCRequest, NodeID, epoch: Epoch)
        /// Nothing was sent to the peer, because the entries were removed or can't be read.
        case notSent(to: NodeID, reason: String)
        indirect case deferredInput(ReplicaInput)
        case keys(KeyTable)
        case keysMissing(through: LogIndex)
        indirect case foundKeys(KeyLookup, KeyLookup.Result)
        /// Nil if the log could not be read.
        case cleaned(CleaningRun.Result?)
        /// Nil if the log could not be read.
        indirect case usageUpdated(UsageUpdate.Result?)
        /// The trim has finished or was postponed.
        case trimmed
        /// The new log, and the timestamp of its last entry.
        indirect case skippedIDs(RestoredState, HybridTimestamp)
        /// The log is unchanged.
        case didNotSkipIDs(reason: String)
        /// The work met a storage error that is not fatal. It is logged, and the work ends with this outcome.
        indirect case interrupted(task: String, error: String, Outcome)
        case nothing
        case failed(String)
    }

    /// An AppendEntries request without its entries, and the range of entries to read for it.
    package struct EntriesToRead: Sendable {
        package var append: AppendEntries
        package var range: ClosedRange<LogIndex>
        package var bytesMax: Int
        /// Whether the peer is a witness, which gets no payloads.
        package var withoutPayloads: Bool
        package var peer: NodeID
        /// The node's epoch when it requested the read.
        package var epoch: Epoch
    }
}

extension DiskWork {
    /// Performs the work, blocking on the disk.
    ///
    /// - Parameters:
    ///   - search: saves the usage ledger from scanning the log.
    ///   - reportCorruption: called if the work finds corrupt data.
    package func run(in directory: DataDirectory, search: (any RecipientSearch)? = nil, reportCorruption: () -> Void)
        -> Outcome
    {
        do {
            return try attempt(in: directory, search: search)
        } catch {
            let isCorruption = (error as? StorageError)?.isCorruption ?? false
            if isCorruption { reportCorruption() }
            let outcome = self.outcome(of: error, isCorruption: isCorruption)
            if case .failed = outcome { return outcome }
            // Entries are out of range after a concurrent trim, which is normal.
            guard let task = retriedTask, (error as? StorageError)?.code != .outOfRange else { return outcome }
            return .interrupted(task: task, error: "\(error)", outcome)
        }
    }

    /// What the work does, if its outcome does not report an error.
    private var retriedTask: String? {
        switch self {
        case .clean: "compact the log"
        case .updateUsage: "count the stored messages"
        case .trim, .trimFullLog: "trim the log"
        case .reserveSpace: "reserve disk space"
        case .findKeys, .readKeys: "read idempotency keys"
        case .readEntries, .readBase, .persistBoot, .skipIDs: nil
        }
    }

    private func attempt(in directory: DataDirectory, search: (any RecipientSearch)?) throws -> Outcome {
        switch self {
        case .readEntries(let wanted): return try Self.read(wanted, from: directory.log)
        case .readBase(let term, let peer, let epoch, let forWitness):
            guard var snapshot = try Snapshot(directory: directory) else {
                return .failed("the snapshot of the compacted log is missing")
            }
            if forWitness { snapshot.state = try ReplicatedState.withoutConsumers(snapshot.state) }
            let request = RPCRequest.installSnapshot(InstallSnapshot(term: term, snapshot: snapshot))
            return forWitness ? .sendToWitness(request, peer, epoch: epoch) : .send(request, to: peer, epoch: epoch)
        case .persistBoot(let member, let boots, let input):
            _ = try directory.persistPeer(member, boots)
            return .deferredInput(input)
        case .readKeys(let last, let contents):
            return .keys(try KeyTable.read(from: directory.log, contents, through: last))
        case .updateUsage(let update): return .usageUpdated(try update.run(in: directory, search: search))
        case .findKeys(let lookup): return .foundKeys(lookup, try lookup.run(in: directory.log))
        case .clean(let run): return .cleaned(try run.run(in: directory.log))
        case .trim(let index, let cluster, let membership, let state):
            let isUrgent = directory.log.holdsErasedEntries(of: state.broker)
            let stateBytes = isUrgent ? 0 : state.trimBytes
            guard !directory.shouldDelayTrim(through: index, stateBytes: stateBytes) else { return .trimmed }
            let applied = LogIndex(state.broker.appliedIndex)
            try directory.trim(
                to: try StoredSnapshot(at: index, in: directory, of: cluster, membership: membership, applied: state),
                applied: directory.identity.format >= .seventh ? applied : .zero
            )
            return .trimmed
        case .trimFullLog(let trim):
            try trim.run(in: directory)
            return .trimmed
        case .reserveSpace(let bytes):
            try directory.reserveSpace(forSnapshotOf: bytes)
            return .nothing
        case .skipIDs(let skip, let cluster, let state):
            try skip.perform(in: directory, from: state)
            return Self.readSkippedLog(of: cluster, in: directory)
        }
    }

    /// Every error is fatal, because the replica can't continue with the log that was replaced.
    private static func readSkippedLog(of cluster: ClusterID, in directory: DataDirectory) -> Outcome {
        do {
            let summary = directory.log.summary
            let restored = try RestoredState(
                directory: directory,
                cluster: cluster,
                base: Snapshot(directory: directory),
                applied: summary.base.index,
                lastIndexed: nil
            )
            let last = try directory.log.entry(at: summary.last.index)
            return .skippedIDs(restored, Command.stamp(of: last.payload) ?? .zero)
        } catch {
            return .failed("can't read the log after the promotion: \(error)")
        }
    }

    private static func read(_ wanted: EntriesToRead, from log: SegmentedLog) throws(StorageError) -> Outcome {
        var append = wanted.append
        let (first, last) = (wanted.range.lowerBound, wanted.range.upperBound)
        let entries = try log.entries(from: first, through: last, bytesMax: wanted.bytesMax)
        append.entries = wanted.withoutPayloads ? entries.map(\.withoutPayload) : entries
        if append.previousChain == nil {
            let (before, chain) = try log.identity(at: first.previous)
            append.previousChain = before == append.previous ? chain : nil
        }
        return .send(.appendEntries(append), to: wanted.peer, epoch: wanted.epoch)
    }

    private func outcome(of error: any Error, isCorruption: Bool) -> Outcome {
        let storage = error as? StorageError
        let isFinal = storage?.isFinal ?? true
        switch self {
        // Not fatal: entries are out of range if they were compacted, or replaced by a new leader's.
        case .readEntries(let wanted) where isCorruption || storage?.code == .outOfRange:
            return .notSent(to: wanted.peer, reason: "\(error)")
        case .readEntries(let wanted): return .failed("entries \(wanted.range) can't be read: \(error)")
        case .readBase: return .failed("can't read the snapshot: \(error)")
        case .persistBoot(let member, _, let input) where !isFinal:
            // Reject the RPC, so that the peer retries.
            if case .inboundRPC(let request) = input {
                request.respond(.unavailable("can't persist the boot record of \(member.id): \(error)"))
            }
            return .nothing
        case .persistBoot: return .failed("\(error)")
        case .readKeys(let last, _):
            return isCorruption
                ? .keysMissing(through: last) : .failed("can't read idempotency keys up to entry \(last): \(error)")
        // The log was trimmed meanwhile, or is corrupt and will be repaired. The next check retries.
        case .clean: return storage == nil ? .failed("log compaction failed: \(error)") : .cleaned(nil)
        case .updateUsage: return .usageUpdated(nil)
        case .findKeys(let lookup): return .foundKeys(lookup, storage?.code == .outOfRange ? .moved : .unreadable)
        // A non-fatal error means that a snapshot has replaced the log, or that the trim will be retried later.
        case .trim, .trimFullLog: return isFinal ? .failed("log compaction failed: \(error)") : .trimmed
        case .reserveSpace: return isFinal ? .failed("can't reserve disk space: \(error)") : .nothing
        case .skipIDs: return isFinal ? .failed("the promotion failed: \(error)") : .didNotSkipIDs(reason: "\(error)")
        }
    }
}
