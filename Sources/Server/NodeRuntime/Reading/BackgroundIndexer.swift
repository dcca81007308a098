import Logging
import Synchronization
import TandemMessageIndex
import TandemRaft
import TandemStorage
import TandemThreads

/// Updates the message index in large batches on its own thread, off the write path. Retries after a failure even if no
/// new entries are applied.
final class BackgroundIndexer: Sendable {
    let store: MessageIndexStore
    let offered = OfferedEntries()
    private let log: SegmentedLog
    private let logger: Logger
    /// Called when an entry can't be read.
    private let onCorruption: @Sendable () -> Void
    private let applied = Atomic<UInt64>(0)
    /// Retention has deleted the entries up to this index.
    private let forgotten = Atomic<UInt64>(0)
    private let isStopping = Atomic(false)
    private let wakeUp = Semaphore()
    private let isAsked = Atomic(false)
    private let isFarBehind = Atomic(false)
    /// The position of the index when `recordDistance` last ran.
    private let indexed: Atomic<UInt64>
    /// The end of the log when the index was last opened, reset or failed. Lag up to this entry is due to a rebuild,
    /// and lag beyond it is due to a catch-up or to load.
    private let rebuildEnd: Atomic<UInt64>
    /// The last entry of the node's latest catch-up. Lag up to this entry counts as a rebuild.
    private let catchUpEnd = Atomic<UInt64>(0)
    /// Whether the index has been far from `catchUpEnd`, and has not reached it since.
    private let isIndexingCatchUp = Atomic(false)
    /// The end of the log when the index was opened.
    private let initialEnd: LogIndex
    private let isRebuilding = Atomic(false)
    private let failure = Mutex<String?>(nil)
    /// Whether several attempts in a row have failed, with no batch indexed in between.
    private let keepsFailing = Atomic(false)
    private let syncSchedule = Mutex(IndexSyncSchedule())
    private let writeSchedule = Mutex(IndexWriteSchedule())
    /// The bytes of unindexed entries that the searches since the last batch had in their ranges.
    private let searchedBytes = Atomic<Int>(0)
    private let batchTimeout: Duration
    private let thread = WorkerThread(name: "view")

    /// A batch of this size is indexed immediately. A smaller one waits up to `batchTimeout` for more entries.
    private static let batchEntries = 8192
    private static let batchBytes = 16 << 20
    /// A batch stops waiting at this many `searchedBytes`. Scanning them costs several times as much as an extra batch.
    private static let searchedBytesMax = 256 << 10
    /// A shard covers at most this much of the log, which bounds the rebuild after a crash. The index's own limit
    /// counts entries, and one entry can hold a whole block of messages.
    private static let shardBytesMax = 128 << 20
    /// The initial backoff after a failure. It doubles with each further failure.
    private static let pauseMin = Duration.milliseconds(250)
    private static let pauseMax = Duration.seconds(5)
    /// A failure is reported once the backoff has grown to this, even if the log is short enough to scan.
    private static let pauseOfLastingFailure = Duration.seconds(2)

    init(
        log: SegmentedLog,
        store: MessageIndexStore,
        logger: Logger,
        batchTimeout: Duration = .milliseconds(250),
        onCorruption: @escaping @Sendable () -> Void
    ) {
        self.batchTimeout = batchTimeout
        self.log = log
        self.store = store
        self.logger = logger
        self.onCorruption = onCorruption
        indexed = Atomic(store.position.index.rawValue)
        initialEnd = log.summary.last.index
        rebuildEnd = Atomic(initialEnd.rawValue)
    }

    enum Condition: Sendable {
        /// The index is usable. Readers scan the log for the entries that it lacks.
        case near
        /// The index is being built and is still far behind the log.
        case building
        /// The index can't be updated, for the given reason.
        case stuck(String)
    }

    var condition: Condition {
        guard isFarBehind.load(ordering: .relaxed) || keepsFailing.load(ordering: .relaxed) else { return .near }
        return failure.withLock { $0 }.map(Condition.stuck)
            ?? (isRebuilding.load(ordering: .relaxed) ? .building : .near)
    }

    /// Like `condition == .building`, but also true before this thread has noticed that a reader discarded the index.
    var isBuilding: Bool {
        if case .building = condition { return true }
        return position.rawValue < indexed.load(ordering: .relaxed) && failure.withLock { $0 == nil }
    }

    /// Whether writes outpace a healthy index. Cheap enough to check for every write.
    var isOverloaded: Bool {
        let limit = indexed.load(ordering: .relaxed) + UInt64(ScanBudget.entriesMax / 2)
        guard applied.load(ordering: .relaxed) > limit || isFarBehind.load(ordering: .relaxed) else { return false }
        return !isRebuilding.load(ordering: .relaxed) && failure.withLock { $0 == nil }
    }

    /// Whether the index is healthy, but lacked more entries at this position than one page may scan.
    func isLagging(at position: LogIndex) -> Bool {
        guard case .near = condition else { return false }
        return log.isFar(from: max(position, log.summary.base.index), to: appliedIndex)
    }

    /// How far the index is behind the applied entries.
    struct Lag {
        /// The last entry that the index covers.
        var position: LogIndex
        var bytes: Int
    }

    /// Nil while the index is being built or can't be updated. Never waits for the index.
    var lag: Lag? {
        guard case .near = condition else { return nil }
        let (position, applied) = (recordedPosition, appliedIndex)
        return Lag(position: position, bytes: position < applied ? log.bytes(of: position.next...applied) : 0)
    }

    /// The last entry that the index covers.
    var position: LogIndex { store.position.index }

    /// Like `position`, but it takes no lock and can be one batch old.
    var recordedPosition: LogIndex { LogIndex(indexed.load(ordering: .relaxed)) }

    /// Reports that the entries up to `index` arrive in a catch-up, so their lag must not slow writes. Never blocks.
    func catchUp(through index: LogIndex) { catchUpEnd.store(index.rawValue, ordering: .relaxed) }

    func start() {
        thread.start { [self] in run() }
    }

    /// Reports that entries up to `index` are applied. Never blocks.
    func advance(to index: LogIndex) {
        applied.store(index.rawValue, ordering: .sequentiallyConsistent)
        recheck()
    }

    /// Reports that retention has deleted all messages up to `index`. Never blocks.
    func forget(through index: LogIndex) {
        guard forgotten.exchange(index.rawValue, ordering: .sequentiallyConsistent) != index.rawValue else { return }
        recheck()
    }

    /// Reports that a search may have to scan these entries, because the index lacks them.
    func reportSearch(ofUnindexed entries: ClosedRange<LogIndex>) {
        addSearched(bytes: log.bytes(of: entries))
    }

    /// Ends the wait for a full batch. Never blocks.
    func requestBatch() { addSearched(bytes: Self.searchedBytesMax) }

    private func addSearched(bytes: Int) {
        let (before, after) = searchedBytes.wrappingAdd(bytes, ordering: .relaxed)
        if before < Self.searchedBytesMax, after >= Self.searchedBytesMax { wakeUp.signal() }
    }

    /// Wakes the indexer to check the index, for example after a failed search. Never blocks.
    func recheck() {
        if !isAsked.exchange(true, ordering: .sequentiallyConsistent) { wakeUp.signal() }
    }

    func stop() {
        guard !isStopping.exchange(true, ordering: .releasing) else { return }
        wakeUp.signal()
        thread.join()
    }

    private var mustStop: Bool { isStopping.load(ordering: .acquiring) }

    private func run() {
        var pause: Duration?
        while !mustStop {
            if let pause { wait(pause) } else { waitForWork() }
            isAsked.store(false, ordering: .sequentiallyConsistent)
            do {
                try feed()
                if pause != nil { logger.notice("message index updates resumed") }
                pause = nil
                keepsFailing.store(false, ordering: .relaxed)
                failure.withLock { $0 = nil }
            } catch let error as StorageError where error.code == .outOfRange {
                // A trim or a snapshot removed the entries while they were being read.
                pause = nil
                wait(Self.pauseMin)
                // `recheck` would not signal if `wait` has consumed the signal of an earlier call.
                wakeUp.signal()
            } catch {
                if pause == nil {
                    // Only log this, because readers can scan the log for the unindexed entries.
                    logger.error(
                        "can't update the message index; filtered reads will be slower",
                        metadata: ["error": "\(error)"]
                    )
                }
                pause = pause.map { min($0 * 2, Self.pauseMax) } ?? Self.pauseMin
                failure.withLock { $0 = "\(error)" }
                beginRebuild()
                recordDistance()
                // A corrupt log is reported as a problem of its own.
                if (error as? StorageError)?.isCorruption == true {
                    onCorruption()
                } else if let pause, pause >= Self.pauseOfLastingFailure {
                    keepsFailing.store(true, ordering: .relaxed)
                }
            }
        }
    }

    private func waitForWork() {
        let deadlines = [syncSchedule.withLock { $0.deadline }, writeSchedule.withLock { $0.deadline }]
        guard let deadline = deadlines.compactMap({ $0 }).min() else { return wakeUp.wait() }
        _ = wakeUp.wait(until: deadline.nanoseconds)
    }

    /// Sleeps for the full duration, unless the node stops, or the thread is woken and the condition holds.
    private func wait(_ time: Duration, until isOver: () -> Bool = { false }) {
        let end = Clocks.monotonic() + time
        while !mustStop, !isOver(), wakeUp.wait(until: end.nanoseconds) {}
    }

    private func feed() throws {
        while !mustStop {
            checkOldestFile()
            reportLoss()
            try store.restore()
            try releaseIndex()
            recordDistance()
            let isBurst = try persist()
            let position = store.position.index
            guard position < appliedIndex else { return }
            waitForBatch(after: position)
            let from = max(position, log.summary.base.index).next
            let through = min(appliedIndex, from.advanced(by: Self.batchEntries - 1))
            guard from <= through else { return }
            let batch = try batch(of: from...through)
            // Start a new file at an erasure, because erasures delete whole files. Do the same after a snapshot, which
            // may have skipped an erasure.
            let followsSnapshot = position > .zero && position.next < from
            if batch.beginsErasure || followsSnapshot { try store.startShard() }
            try store.feed(
                batch.messages,
                blocks: batch.blocks,
                attributes: batch.attributes,
                through: batch.end.index,
                chain: batch.end.chain,
                isBurst: isBurst
            )
            searchedBytes.store(0, ordering: .relaxed)
            keepsFailing.store(false, ordering: .relaxed)
        }
    }

    /// Collects a prefix of the range, from memory if the replica has offered those entries.
    private func batch(of range: ClosedRange<LogIndex>) throws -> IndexBatch {
        var batch = IndexBatch(for: range)
        let entries = offered.take(from: range.lowerBound, through: range.upperBound)
        for index in entries.indices { try batch.add(entries[index]) }
        if entries.isEmpty { try log.scan(range, bytesMax: Self.batchBytes) { try batch.add($0) } }
        assert(range.contains(batch.end.index), "a batch has at least one entry")
        return batch
    }

    /// Writes and syncs the index if that is due. Returns whether a burst of messages defers its next write.
    private func persist() throws -> Bool {
        let (position, written) = (store.position.index, store.writtenPosition.index)
        // A crash loses the in-memory entries, so write them once they exceed one page's scan budget.
        let needsWrite = log.isFar(from: written, to: position)
        let isPausing = writeSchedule.withLock {
            $0.defersWrite(written: written, needsWrite: needsWrite, at: Clocks.monotonic())
        }
        let isBurst =
            isPausing || isIndexingCatchUp.load(ordering: .relaxed) || log.isFar(from: position, to: appliedIndex)
        let firstAtRisk = store.unsyncedEntries?.lowerBound ?? written.next
        if firstAtRisk <= position, log.bytes(of: firstAtRisk...position) > Self.shardBytesMax {
            try store.startShard()
        } else if needsWrite, !isBurst {
            try store.write()
        }
        let unsynced = store.unsyncedEntries?.upperBound
        if syncSchedule.withLock({ $0.isDue(unsynced: unsynced, at: Clocks.monotonic()) }) { try store.sync() }
        return isBurst
    }

    /// Checks that the oldest index file exists. The check waits until the log is replayed, because only then is it
    /// known which files retention removed. It relies on `forget` being called before `advance`.
    private func checkOldestFile() {
        guard appliedIndex >= initialEnd else { return }
        let removed = LogIndex(forgotten.load(ordering: .sequentiallyConsistent))
        store.requireEntries(after: max(removed, log.summary.base.index))
    }

    private func reportLoss() {
        guard let loss = store.takeLoss() else { return }
        let metadata: Logger.Metadata = ["reason": "\(loss.reason)"]
        if loss.isCorruption {
            logger.error("the message index is corrupt; rebuilding it from the log. Check the disk", metadata: metadata)
        } else {
            logger.notice("rebuilding the message index", metadata: metadata)
        }
        beginRebuild()
    }

    private var isWantedByReaders: Bool { searchedBytes.load(ordering: .relaxed) >= Self.searchedBytesMax }

    /// Waits for a full batch, unless readers need it sooner. It polls in short steps, so that a burst of writes does
    /// not build a backlog.
    private func waitForBatch(after position: LogIndex) {
        let steps = 5
        for _ in 0..<steps where !isWantedByReaders {
            let target = appliedIndex
            guard (1..<Self.batchEntries).contains(position.distance(to: target)),
                log.bytes(of: position.next...target) < Self.batchBytes
            else { break }
            wait(batchTimeout / steps) { isWantedByReaders }
            isAsked.store(false, ordering: .sequentiallyConsistent)
        }
    }

    private func releaseIndex() throws {
        let index = LogIndex(forgotten.load(ordering: .sequentiallyConsistent))
        guard index > .zero, index >= log.summary.base.index else { return }
        try store.forget(through: IndexPosition(index: index, chain: try log.identity(at: index).1))
    }

    private var appliedIndex: LogIndex { LogIndex(applied.load(ordering: .sequentiallyConsistent)) }

    private func beginRebuild() { rebuildEnd.store(log.summary.last.index.rawValue, ordering: .relaxed) }

    func recordDistance() {
        let position = max(store.position.index, log.summary.base.index)
        let applied = appliedIndex
        if indexed.exchange(position.rawValue, ordering: .relaxed) > position.rawValue { beginRebuild() }
        let end = min(applied, LogIndex(rebuildEnd.load(ordering: .relaxed)))
        let goal = LogIndex(catchUpEnd.load(ordering: .relaxed))
        let wasIndexingCatchUp = isIndexingCatchUp.load(ordering: .relaxed)
        let lacksCatchUp = position < goal && (wasIndexingCatchUp || log.isFar(from: position, to: goal))
        isIndexingCatchUp.store(lacksCatchUp, ordering: .relaxed)
        isRebuilding.store(lacksCatchUp || log.isFar(from: position, to: end), ordering: .relaxed)
        isFarBehind.store(log.isFar(from: position, to: applied), ordering: .relaxed)
    }
}
