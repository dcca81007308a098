import Messaging
import TandemConsumers
import TandemRaft
import TandemStorage

/// Keeps a `UsageLedger` close to the applied state, on every data node, so that a new primary starts with it.
///
/// At most one `UsageUpdate` is in flight. One begins with each periodic check, after many entries, and when a quota or
/// a trim waits for it. None begins while nothing has changed.
final class UsageTracker: ReplicaComponent {
    let context: ReplicaContext
    private let clock: ClockMonitor
    private let disk: DiskSpaceMonitor
    private var snapshot: UsageUpdate.Snapshot?
    private var isUpdating = false
    private var isDue = true
    /// The entries that were applied since an update was last due, so that the next one need not read them. `bytes`
    /// includes those that did not fit.
    private var applied: (runs: [[Entry]], bytes: Int) = ([], 0)
    /// See `LedgerAdvance.revisitedTallies`.
    private var revisitedTallies = 0
    /// Whether the last update could not read the log. Nothing waits for the ledger then.
    private(set) var hasFailed = false
    /// Whether the next update, and the one in flight, were requested with `refresh`.
    private var isRequested = (next: false, current: false)
    /// When the last requested update arrived.
    private var refreshedAt: Instant?
    /// When the ledger last became incomplete.
    private var recountBegan = Instant.zero
    private var nextRecount = Instant.zero
    private var nextSave = Instant.zero
    /// The applied index at recent periodic checks, oldest first.
    private var recentIndexes: [(at: Instant, index: UInt64)] = []
    private var lastDisplaceable: UInt64 = 0
    /// Whether the current round of `WindowUpdate`s must be followed by another.
    private var hasMovingWindow = false
    /// See `LedgerAdvance.firstReleased`. The cleaner clears it.
    var firstReleased: UInt64?

    private static let bufferedBytesMax = 8 << 20
    /// Bounds the memory that one update needs for its changes.
    private static let bytesPerUpdateMax = 16 << 20
    /// The entries that make it worth visiting a tally again before the periodic check.
    private static let bytesPerTally = 2 << 10
    /// Bounds the work of `overdue` in one turn.
    private static let overdueMax = 2000
    /// How long writes wait for a recount. After that, a quota is checked against the messages counted so far.
    private static let recountWait = Duration.seconds(1)

    init(clock: ClockMonitor, disk: DiskSpaceMonitor) {
        context = clock.context
        self.clock = clock
        self.disk = disk
    }

    var ledger: UsageLedger? { snapshot?.ledger }
    var basis: UInt64 { snapshot?.ledger.basis ?? 0 }
    /// Whether the first update since the node started is in flight. Until it ends, every recipient looks empty.
    var isLoading: Bool { isUpdating && !hasFailed && snapshot == nil }
    /// False if the ledger shows that no stored message has expired.
    var mayHaveExpired: Bool { hasFailed || (ledger.map { $0.finishedCount > 0 || !$0.recount.isIdle } ?? true) }
    private var tuning: CleaningTuning { settings.tuning.cleaning }

    /// Whether this node keeps a ledger, and can read the messages of this state.
    private func tracks(_ broker: Broker) -> Bool {
        tuning.isEnabled && node.membership.format.allows(.compaction) && !context.isWitness
            && broker.awaitedCarry == nil
    }

    /// The index through which the log may be trimmed, because no update will read those entries.
    func releasedThrough(_ broker: Broker) -> UInt64 {
        guard tracks(broker), !hasFailed else { return .max }
        return ledger.map { LogContents($0.state.broker).cutThrough } ?? 0
    }

    /// Whether the ledger has everything that was applied, or did when a waiting request asked for it.
    func isFresh(_ broker: Broker) -> Bool { refreshedAt == now || hasFailed || !isBehind(broker) }

    /// Ends the pause before a recount of this recipient, because its quota needs the result. Returns whether the
    /// recount has just begun, so that it is worth waiting for.
    func expediteRecount(of recipient: ExactText) -> Bool {
        guard let recount = snapshot?.ledger.recount, !recount.isIdle, !hasFailed else { return false }
        guard recount.covers(recipient) else { return false }
        if nextRecount > now { (nextRecount, recountBegan, isDue) = (now, now, true) }
        return now.since(recountBegan) < Self.recountWait
    }

    /// The messages that have expired or aged by a clock that is not trusted, so that the ledger still counts them. A
    /// quota may ignore them, because that removes nothing.
    func overdue(for recipient: ExactText, under rule: RetentionRule) -> Amount {
        guard clock.retentionTime == nil, let ledger else { return .zero }
        let time = clock.time.millisecondsSinceEpoch
        var tally = Tally()
        for (entry, amount) in ledger.deadlines.prefix(Self.overdueMax) {
            guard entry.time <= time else { break }
            if entry.key == recipient { tally[entry.category] += amount }
        }
        return tally.kept(under: rule)
    }

    private func isBehind(_ broker: Broker) -> Bool {
        guard let ledger else { return true }
        return ledger.basis < broker.appliedIndex || ledger.hasDeadline(by: clock.retentionTime)
    }

    /// Called with each periodic retention check, and when a trim waits.
    func tick() { isDue = true }

    /// Buffers consecutive entries that were just applied.
    func offer(_ entries: [Entry]) {
        if !entries.isEmpty, applied.bytes < Self.bufferedBytesMax { applied.runs.append(entries) }
        for position in entries.indices { applied.bytes += entries[position].payload.count + Entry.overhead }
    }

    /// Called when a snapshot replaces the state, because it may have another history.
    func discardOffered() { applied = ([], 0) }

    /// Updates the ledger as soon as possible.
    func refresh(_ applier: LogApplier) {
        isRequested.next = true
        check(applier)
    }

    /// An early update avoids reading the log, but costs more than that if many recipients recur.
    private var bytesPerUpdate: Int {
        min(max(revisitedTallies * Self.bytesPerTally, Self.bufferedBytesMax / 2), Self.bytesPerUpdateMax)
    }

    /// Begins an update if one is due.
    func check(_ applier: LogApplier) {
        guard !isUpdating else { return }
        let isFarBehind = applied.bytes >= bytesPerUpdate
        if isDue || isRequested.next || isFarBehind { begin(applier.state) }
    }

    /// A size limit hides a message only after two periodic checks, so that a subscriber that keeps up gets all of a
    /// burst.
    private func advanceDisplaceable(_ broker: Broker) {
        let grace = settings.tuning.retentionCheck * 3 / 2
        if recentIndexes.last?.index != broker.appliedIndex { recentIndexes.append((now, broker.appliedIndex)) }
        let isAllOld = Expiry.after(grace * 2).moment(since: broker.latestStamp.timestamp) < clock.time
        while let first = recentIndexes.first, isAllOld || now.since(first.at) >= grace {
            lastDisplaceable = recentIndexes.removeFirst().index
        }
    }

    private func begin(_ state: ReplicatedState) {
        // An update that a quota waits for must be quick.
        let movesWindows = isDue
        if movesWindows { advanceDisplaceable(state.broker) }
        isRequested = (next: false, current: isRequested.next)
        isDue = false
        defer { discardOffered() }
        let mayBeginRecount = now >= nextRecount
        let canRecount = ledger.map { $0.recount.isInProgress || (!$0.recount.isIdle && mayBeginRecount) } ?? false
        let canSave = snapshot?.needsSaving == true && now >= nextSave && !disk.isShortOfSpace
        let canMove = movesWindows && ledger?.dirtyRecipients.isEmpty == false
        let canAge = (ledger?.nextAging ?? .max) <= (clock.retentionTime?.millisecondsSinceEpoch ?? 0)
        guard tracks(state.broker), isBehind(state.broker) || canRecount || canSave || canMove || canAge else { return }
        isUpdating = true
        let update = UsageUpdate(
            snapshot: snapshot,
            state: state,
            applied: applied.runs,
            now: clock.retentionTime,
            tuning: tuning,
            mayBeginRecount: mayBeginRecount,
            maySave: !disk.isShortOfSpace,
            hasSaveIntervalPassed: now >= nextSave,
            lastDisplaceable: movesWindows ? lastDisplaceable : nil
        )
        shell.begin(.updateUsage(update))
    }

    /// Returns whether the update was a periodic one.
    ///
    /// - Parameter result: nil if the log could not be read. The next periodic check retries.
    func finish(_ result: UsageUpdate.Result?) -> Bool {
        isUpdating = false
        hasFailed = result == nil
        guard let result else { return false }
        let wasIdle = snapshot?.ledger.recount.isIdle ?? true
        let ledger = result.snapshot.ledger
        snapshot = result.snapshot
        revisitedTallies = result.revisitedTallies
        if isRequested.current { refreshedAt = now }
        if wasIdle, !ledger.recount.isIdle { recountBegan = now }
        if let id = result.firstReleased { firstReleased = min(firstReleased ?? .max, id) }
        let options = ledger.state.broker.compaction.options
        if let bytes = result.recountedBytes {
            nextRecount = now + tuning.pause(afterScanOf: bytes / 10, under: options)
        }
        if let bytes = result.savedBytes { nextSave = now + tuning.pause(afterScanOf: bytes, under: options) }
        isDue = isDue || (!ledger.recount.isIdle && !result.isAhead)
        hasMovingWindow = hasMovingWindow || result.hasMovingWindow
        isDue = isDue || ((hasMovingWindow || ledger.windowCursor != nil) && !result.isAhead)
        if ledger.windowCursor == nil { hasMovingWindow = false }
        return !isRequested.current
    }
}
