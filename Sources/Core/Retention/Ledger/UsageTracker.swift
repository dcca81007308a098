import TandemBroker
import TandemCollections
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage

/// Keeps a `UsageLedger` close to the applied state, on every data node, so that a new primary starts with it.
///
/// At most one `UsageUpdate` is in flight. One begins with each tick, after many entries or a carry, and when a
/// quota or a trim waits for it. None begins while nothing has changed.
///
///     makeUpdateDue (a *periodic* update) ─┐
///     refresh (a *requested* update) ──────┼─▶ check ─▶ begin ─▶ `UsageUpdate` on a disk thread ─▶ finish
///     offer (many new entries) ────────────┘
///
/// The replica calls `check` in each turn. `RetentionComponent` provides `host`, `now`, `tuning` and the applied state.
final class UsageTracker: RetentionComponent {
    let context: RetentionContext
    /// The result of the last update, with the ledger. It is not a Raft snapshot.
    private var snapshot: UsageUpdate.Snapshot?
    private var isUpdating = false
    /// Whether a periodic update should begin.
    private var isDue = true
    /// Whether a carry was applied since the last update began.
    var lacksCarry = false
    /// The new entries for the next update.
    private var applied = AppliedEntries()
    /// About how many existing tallies the last update changed.
    private var revisitedTallies = 0
    /// Whether the last update could not read the log. Nothing waits for the ledger then.
    private(set) var hasFailed = false
    /// Whether a quota waits for the next update.
    private var isNextRequested = false
    /// Whether a quota waits for the update in flight.
    private var isCurrentRequested = false
    /// When the last update arrived.
    private var updatedAt = Instant.zero
    /// When the last requested update arrived.
    private var refreshedAt: Instant?
    /// When the ledger last became incomplete.
    private var recountBegan = Instant.zero
    /// Recounts and saves are paced by their size. These are the ends of the pauses.
    private var nextRecount = Instant.zero
    private var nextSave = Instant.zero
    private let displacement: DisplacementDelay
    /// Whether a window is not in place yet, so that another round over all dirty recipients must follow this one.
    private var hasMovingWindow = false
    /// The first message that the policy may newly remove, because no `keep` consumer protects it any more.
    /// The cleaner clears it.
    var firstReleased: UInt64?

    /// Bounds the work of `overdue` in one turn.
    private static let overdueMax = 2000
    /// The longest that a catch-up delays an update. A trim may wait for the update, and the catch-up for that trim.
    private static let catchUpDelayMax = Duration.seconds(5)
    /// How long writes wait for a recount. After that, a quota is checked against the messages counted so far.
    private static let recountWait = Duration.seconds(1)
    /// A recount pauses like a scan of its bytes divided by this number, so it may use ten times as much CPU.
    private static let recountPauseDivisor = 10

    init(_ context: RetentionContext) {
        self.context = context
        displacement = DisplacementDelay(context)
    }

    // MARK: Questions about the ledger

    var ledger: UsageLedger? { snapshot?.ledger }
    var basis: UInt64 { snapshot?.ledger.basis ?? 0 }
    var version: UInt64 { ledger?.version ?? 0 }
    /// Whether the first update since the node started is in flight. Until it ends, every recipient looks empty.
    var isLoading: Bool { isUpdating && !hasFailed && snapshot == nil }
    /// False if the ledger shows that no stored message has expired.
    var mayHaveExpired: Bool {
        guard !hasFailed, let ledger else { return true }
        return ledger.finishedCount > 0 || !ledger.recount.isIdle
    }

    /// Whether some windows may have to move.
    var hasDirtyRecipients: Bool { !(ledger?.dirtyRecipients.isEmpty ?? true) }

    /// Whether this node keeps a ledger, and can read the messages of the applied state. After a Raft snapshot, it
    /// can do that only once it has applied `awaitedCarry`, the last carry that the snapshot names.
    private var isTracking: Bool { isEnabled && !host.isWitness && broker.awaitedCarry == nil }

    /// The index through which the log may be trimmed, because no update will read those entries.
    var releasedThrough: UInt64 {
        guard isTracking, !hasFailed else { return .max }
        return ledger.map { LogContents($0.state.broker).cutThrough } ?? 0
    }

    /// Whether the ledger has everything that was applied, or did when a waiting request asked for it.
    var isFresh: Bool { refreshedAt == now || hasFailed || !isBehind }

    /// Ends the pause before a recount of this tally, because its quota needs the result.
    ///
    /// - Returns: whether the write should wait for that recount, which it does for at most `recountWait`.
    func expediteRecount(of key: TallyKey) -> Bool {
        guard let recount = snapshot?.ledger.recount, !recount.isIdle, !hasFailed else { return false }
        guard recount.covers(key) else { return false }
        if nextRecount > now {
            nextRecount = now
            recountBegan = now
            isDue = true
        }
        return now.since(recountBegan) < Self.recountWait
    }

    /// The messages that have expired or aged by a clock that is not trusted, so that the ledger still counts them. A
    /// quota may ignore them, because that removes nothing.
    func overdue(in key: TallyKey, under rule: RetentionRule) -> Amount {
        guard host.trustedTime == nil, let ledger else { return .zero }
        let time = host.time.millisecondsSinceEpoch
        var tally = Tally()
        for (entry, amount) in ledger.deadlines.prefix(Self.overdueMax) {
            guard entry.time <= time else { break }
            if entry.key == key { tally[entry.category] += amount }
        }
        return tally.kept(under: rule)
    }

    /// Whether the ledger lacks applied entries, or has deadlines that have passed.
    private var isBehind: Bool {
        guard let ledger else { return true }
        return ledger.basis < appliedIndex || ledger.hasDeadline(by: host.trustedTime)
    }

    // MARK: Updating

    /// Makes the next `check` begin a periodic update. Called with each tick, and when a trim waits.
    func makeUpdateDue() { isDue = true }

    /// Buffers consecutive entries that were just applied.
    func offer(_ entries: [Entry]) { applied.append(entries) }

    /// Called when a Raft snapshot replaces the state, because it may have another history.
    func discardOffered() { applied = AppliedEntries() }

    /// Updates the ledger as soon as possible.
    func refresh() {
        isNextRequested = true
        check()
    }

    /// Begins an update if one is due.
    ///
    /// - Parameter isBehindPrimary: whether this node is a backup that is too far behind to be ready.
    func check(isBehindPrimary: Bool = false) {
        guard !isUpdating else { return }
        if isNextRequested || lacksCarry { return begin() }
        if isBehindPrimary, shouldCollectMore { return }
        if isDue || applied.isWorthEarlyUpdate(revisiting: revisitedTallies) { begin() }
    }

    /// Whether a later and larger update would speed up a catch-up.
    private var shouldCollectMore: Bool {
        guard now.since(updatedAt) < Self.catchUpDelayMax, let ledger else { return false }
        // Messages with deadlines each need memory in an update, so larger updates would only need more of it.
        let hasFewDeadlines = ledger.deadlines.count < revisitedTallies
        return hasFewDeadlines && applied.isTooSmallForCatchUp(revisiting: revisitedTallies)
    }

    private func begin() {
        // Only a periodic update moves windows, because one that a quota waits for must be quick.
        let movesWindows = isDue
        if movesWindows { displacement.advance() }
        isCurrentRequested = isNextRequested
        isNextRequested = false
        isDue = false
        lacksCarry = false
        defer { discardOffered() }
        let mayBeginRecount = now >= nextRecount
        guard isTracking, hasWork(mayBeginRecount: mayBeginRecount, movesWindows: movesWindows) else { return }
        isUpdating = true
        let update = UsageUpdate(
            snapshot: snapshot,
            state: state,
            applied: applied.runs,
            now: host.trustedTime,
            tuning: tuning,
            mayBeginRecount: mayBeginRecount,
            maySave: !disk.isShortOfSpace,
            hasSaveIntervalPassed: now >= nextSave,
            lastDisplaceable: movesWindows ? displacement.lastDisplaceable : nil
        )
        host.begin(update)
    }

    /// Whether an update would change the ledger or its file.
    private func hasWork(mayBeginRecount: Bool, movesWindows: Bool) -> Bool {
        let canRecount = ledger.map { $0.recount.isInProgress || (!$0.recount.isIdle && mayBeginRecount) } ?? false
        let needsSaving = snapshot?.needsSaving ?? false
        let canSave = needsSaving && now >= nextSave && !disk.isShortOfSpace
        let canMove = movesWindows && hasDirtyRecipients
        let nextAging: UInt64? = ledger?.nextAging
        let canAge = nextAging.isReached(at: host.trustedTime?.millisecondsSinceEpoch ?? 0)
        return isBehind || canRecount || canSave || canMove || canAge
    }

    /// Takes the result of the update in flight, and plans the next.
    ///
    /// - Parameter result: nil if the log could not be read. The next tick retries.
    /// - Returns: whether the update has succeeded and no quota had requested it. Only then is the cleaner woken.
    func finish(_ result: UsageUpdate.Result?) -> Bool {
        assert(isUpdating, "a result needs an update")
        isUpdating = false
        hasFailed = result == nil
        guard let result else { return false }
        let wasIdle = snapshot?.ledger.recount.isIdle ?? true
        let ledger = result.snapshot.ledger
        snapshot = result.snapshot
        updatedAt = now
        revisitedTallies = result.revisitedTallies
        if isCurrentRequested { refreshedAt = now }
        if wasIdle, !ledger.recount.isIdle { recountBegan = now }
        firstReleased = lesser(firstReleased, result.firstReleased)

        // Pause in proportion to the work done.
        let options = ledger.state.broker.compaction.options
        if let bytes = result.recountedBytes {
            nextRecount = now + tuning.pause(afterScanOf: bytes / Self.recountPauseDivisor, under: options)
        }
        if let bytes = result.savedBytes { nextSave = now + tuning.pause(afterScanOf: bytes, under: options) }

        // Continue at once while a recount or a round over the windows is unfinished.
        // `windowCursor` is the recipient after which the round continues, and nil once the round is complete.
        if result.hasMovingWindow { hasMovingWindow = true }
        let hasMoreWork = !ledger.recount.isIdle || hasMovingWindow || ledger.windowCursor != nil
        if hasMoreWork, !result.isAhead { isDue = true }
        if ledger.windowCursor == nil { hasMovingWindow = false }
        return !isCurrentRequested
    }
}
