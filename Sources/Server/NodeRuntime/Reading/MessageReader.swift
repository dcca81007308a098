import Synchronization
package import TandemBroker
import TandemConsumers
package import TandemMessageQueries
import TandemRaft
import TandemRetention
import TandemStateMachine
import TandemStorage

/// Reads messages for clients from the log, using the message index if the query names recipients, a sender or a lane.
/// Thread-safe. Reads run on a small pool of dedicated threads.
package final class MessageReader: Sendable {
    let log: SegmentedLog
    let indexer: BackgroundIndexer?
    private let pool: ReaderPool
    /// See `MessageQuery.isScan`.
    private let scanPool: ReaderPool
    /// Called when an entry can't be read.
    private let onCorruption: @Sendable () -> Void
    let time: ClusterTime
    /// How long a descending page or a list of conversations may wait for an index that lags.
    let indexWaitMax: Duration
    let emptyRanges = EmptyRanges()
    let contents = Mutex(LogContents())
    /// Every removed message up to this id is known to have expired.
    private let expired = Atomic<UInt64>(0)
    let deleted = Mutex(IDSet())
    let visible = Mutex(VisibleState())
    let published = Mutex(PublishedLimits())

    /// How long a read is retried while trims keep interrupting it.
    private static let retryTime: Duration = .seconds(2)

    init(
        log: SegmentedLog,
        indexer: BackgroundIndexer?,
        threadsMax: Int,
        waitingMax: Int,
        time: ClusterTime = ClusterTime(),
        indexWaitMax: Duration = .seconds(2),
        onCorruption: @escaping @Sendable () -> Void
    ) {
        self.time = time
        self.indexWaitMax = indexWaitMax
        self.onCorruption = onCorruption
        self.log = log
        self.indexer = indexer
        pool = ReaderPool(threads: threadsMax, waitingMax: waitingMax)
        scanPool = ReaderPool(threads: 1, waitingMax: waitingMax)
    }

    /// The time used to check message expiry.
    package var now: Timestamp { time.now }

    /// How many reads are running or waiting for a thread, apart from scans and queued followers.
    var load: Int { pool.load }

    func publish(_ latest: LogContents) { contents.withLock { $0 = latest } }

    func hide(_ ids: IDSet) { deleted.withLock { $0 = ids } }

    /// What one read sees. If the log is trimmed meanwhile, the read fails with `outOfRange`.
    struct Snapshot {
        let contents: LogContents
        let isDeleted: @Sendable (UInt64) -> Bool
        /// Messages up to this id were moved into blocks, or removed.
        let floor: UInt64
    }

    func snapshot(for attempt: Attempt? = nil) throws(ReadFailure) -> Snapshot {
        // Read the deleted ids before the contents. Retention drops an id from that set when it removes the message, so
        // a newer set with older contents would show a deleted message.
        let ids = attempt?.state.deleted ?? deleted.withLock { $0 }
        let contents = contents.withLock { $0 }
        guard contents.isComplete else { throw .catchingUp }
        if let attempt, let carry = contents.compaction.lastCarry, carry.index > attempt.state.index {
            attempt.isOutdated = true
            throw .overloaded
        }
        let start = contents.isCompacted ? 0 : log.summary.base.index.rawValue
        return Snapshot(contents: contents, isDeleted: { ids.contains($0) }, floor: max(contents.floor, start))
    }

    /// Records whether the removed messages had all expired, in which case no reader has missed them. That is certain
    /// only if the cluster never had a retention policy.
    func classifyRemovals(in broker: Broker) {
        guard broker.retention == nil, broker.compaction.lastCarry == nil,
            broker.forgottenThrough > expired.load(ordering: .relaxed),
            // Require a deletion after the snapshot. The policy that caused the snapshot's deletions may appear only
            // later in the log.
            broker.floor > log.summary.base.index.rawValue
        else { return }
        expired.store(broker.forgottenThrough, ordering: .releasing)
    }

    /// Reads one message. The result is nil if no retained message has this id.
    package func message(id: UInt64, completion: @escaping @Sendable (Result<Message?, ReadFailure>) -> Void) {
        read(completion) { [self] in
            let snapshot = try snapshot()
            guard let message = try Message(payloadLookup(in: snapshot)(id), id: id) else { return nil }
            let now = time.now
            let visibility = Visibility(isDeleted: snapshot.isDeleted(id), expires: message.expires, now: now) {
                limits?.visibility(of: message, at: now)
            }
            switch visibility {
            case .visible: return message
            case .deleted, .expired: throw ReadFailure.expired(sender: message.sender, recipient: message.recipient)
            case .beyondLimit: throw ReadFailure.beyondLimit(message)
            }
        }
    }

    /// Reads the key stub that compaction left for the write that starts at this id; nil if there is none.
    package func stub(at id: UInt64, completion: @escaping @Sendable (Result<KeyStub?, ReadFailure>) -> Void) {
        read(completion) { [self] in try snapshot().contents.stub(at: id, in: log) }
    }

    /// Finds the last id before the first message at or after `moment`.
    package func place(
        before moment: Timestamp,
        through index: UInt64,
        completion: @escaping @Sendable (Result<UInt64, ReadFailure>) -> Void
    ) {
        read(completion) { [self] in
            let contents = try snapshot().contents
            let last = min(index, log.summary.last.index.rawValue)
            return try contents.place(before: moment, through: last, in: log)
        }
    }

    /// Reads one page.
    package func page(
        _ query: MessageQuery,
        completion: @escaping @Sendable (Result<QueryResult, ReadFailure>) -> Void
    ) {
        let body: @Sendable () throws -> QueryResult = { [self] in try readPage(query) }
        if query.isScan { return read(in: scanPool, completion, body) }
        // A search for a text does not wait, because its next step continues the scan.
        let mayWait = query.order == .descending && query.contains == nil
        guard mayWait else { return read(forFollower: query.isForFollower, completion, body) }
        readAwaitingIndex(forFollower: query.isForFollower, completion, body) { [self] result, indexed in
            guard case .success(let page) = result else { return false }
            return isCutShort(page, of: query, byIndexAt: indexed)
        }
    }

    /// - Parameter otherPool: replaces the usual threads.
    func read<Value: Sendable>(
        in otherPool: ReaderPool? = nil,
        forFollower: Bool = false,
        _ completion: @escaping @Sendable (Result<Value, ReadFailure>) -> Void,
        _ body: @escaping @Sendable () throws -> Value
    ) {
        let isTaken = (otherPool ?? pool).run(forFollower: forFollower) { [onCorruption, log] in
            do {
                completion(.success(try Self.untilIntact(logStart: { log.summary.base.index }, body)))
            } catch let error as StorageError where error.isCorruption {
                onCorruption()
                completion(.failure(.repairing))
            } catch let failure as ReadFailure {
                completion(.failure(failure))
            } catch {
                completion(.failure(.storage("\(error)")))
            }
        }
        if !isTaken { completion(.failure(.overloaded)) }
    }

    /// Retries the read if a concurrent trim removes the entries that it is reading.
    static func untilIntact<Value>(logStart: () -> LogIndex, _ body: () throws -> Value) throws -> Value {
        let deadline = Clocks.monotonic() + retryTime
        var isRetry = false
        while true {
            let start = logStart()
            do {
                return try body()
            } catch let error as StorageError where error.code == .outOfRange {
                guard !isRetry || logStart() > start else { throw error }
                guard !isRetry || Clocks.monotonic() < deadline else { throw ReadFailure.overloaded }
                isRetry = true
            }
        }
    }

    /// Reads one page on the current thread.
    func readPage(_ query: MessageQuery) throws -> QueryResult {
        guard let last = query.latestThrough else { return try visiblePage(query, in: nil) }
        return try readLatestState { attempt in
            var query = query
            query.through = max(query.through, min(attempt.state.index, last))
            return try visiblePage(query, in: attempt)
        }
    }

    /// Applies the filter's periods and the retention limits. Without an attempt, the current state applies.
    func visiblePage(_ query: MessageQuery, in attempt: Attempt?) throws -> QueryResult {
        guard query.filter.periods.isEmpty else { return try pageAcrossPeriods(query, in: attempt) }
        guard query.excess != .only else { return try pageOfExcess(query) }
        if let limits = limits(for: query, in: attempt) { return try pageWithinLimits(query, limits, in: attempt) }
        return try buildPage(query, snapshots: { try snapshot(for: attempt) })
    }

    /// After a trim, the page continues from its position with a new snapshot. A scan that started again could never
    /// finish if it takes longer than the time between trims.
    ///
    /// A page with `endsBeforeGap` ends there instead, if it has messages. The new snapshot may count them as removed,
    /// which would conceal the gap before them.
    func buildPage(
        _ query: MessageQuery,
        snapshots: () throws -> Snapshot,
        prepare: (inout PageBuilder) -> Void = { _ in }
    ) throws -> QueryResult {
        var page = PageBuilder(query: query, now: query.time ?? time.now)
        prepare(&page)
        let whole = page.remaining
        do {
            let logStart = { self.log.summary.base.index }
            try Self.untilIntact(logStart: logStart) {
                if query.endsBeforeGap, !page.ids.isEmpty { return }
                let snapshot = try snapshots()
                try noteRemovals(in: snapshot, on: &page)
                var filler = PageFiller(reader: self, snapshot: snapshot, page: page)
                defer { page = filler.page }
                try filler.fill()
            }
        } catch ReadFailure.overloaded where page.remaining != whole {
            // The time is up, or the page's state is gone, so leave the rest to the next page.
        }
        return page.page
    }

    /// Tells the page which messages are deleted, and what it needs to report a gap.
    private func noteRemovals(in snapshot: Snapshot, on page: inout PageBuilder) throws {
        let query = page.query
        if !query.withExpired { page.isDeleted = snapshot.isDeleted }
        // A stored message does not rule out a later gap, because a queue may have protected it from the limits.
        let lastRemoved = lastRemoved(for: query, in: snapshot.contents)
        let isGap =
            query.withExpired || snapshot.contents.isCompacted || lastRemoved > expired.load(ordering: .acquiring)
        let isPrior = try priorLosses(of: query)?.includesRemovals(through: lastRemoved) ?? false
        page.lastRemoved = isGap && !isPrior ? lastRemoved : 0
        page.hasSurvivors = snapshot.contents.directory.firstMessage != nil
        if page.gapExceedsRange { page.lastVacant = try lastVacantID(for: page, in: snapshot) }
    }

    /// Checks only the last few ids of the page's range. Without a result, each page reports a gap of its own.
    private func lastVacantID(for page: PageBuilder, in snapshot: Snapshot) throws -> UInt64? {
        let lookup = payloadLookup(in: snapshot)
        return try stride(from: page.query.through, to: page.query.after, by: -1).prefix(16).first { id in
            try Message(lookup(id), id: id).map(page.wants) != true
        }
    }

    /// A function that reads the payload under an id; nil if there is none.
    func payloadLookup(in snapshot: Snapshot) -> (UInt64) throws -> [UInt8]? {
        let last = log.summary.last.index.rawValue
        var carried: CarriedReader?
        return { [self] id in
            guard id <= snapshot.contents.floor else {
                return id > snapshot.floor && id <= last ? try snapshot.contents.payload(of: id, in: log) : nil
            }
            if carried == nil { carried = CarriedReader(snapshot.contents, in: log, indexer: indexer) }
            return try carried?.payload(of: id)
        }
    }
}
