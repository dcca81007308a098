import Messaging
import TandemConsumers
import TandemRaft
import TandemStateMachine
package import TandemStorage

/// One step of the `UsageTracker`, on a disk thread: brings the ledger up to date, continues a recount, and saves the
/// ledger after enough changes.
package struct UsageUpdate: Sendable {
    /// A ledger, with its position in this node's log and the state of its file.
    package struct Snapshot: Sendable {
        var ledger: UsageLedger
        /// The last entry that the ledger includes. A forced promotion or a snapshot can replace it.
        fileprivate var last: (id: EntryID, chain: ChainValue)
        fileprivate var saved = Saved()
        /// Whether a restart would have much to count, because the file is missing or outdated.
        fileprivate(set) var needsSaving = false
    }

    /// What this node knows about the file `usage`.
    fileprivate struct Saved {
        /// The basis of the saved ledger.
        var basis: UInt64 = 0
        var byteCount = 0
        /// The saved ledger needs the entries after this index. Nil if there is no file.
        var cutThrough: UInt64?
        /// Whether the saved ledger would need a recount, during which its quotas are not in force.
        var isOutdated = false
    }

    package struct Result: Sendable {
        let snapshot: Snapshot
        /// The first message that the policy may newly remove, because no `keep` consumer protects it any more.
        var firstReleased: UInt64?
        /// The bytes that a recount has read, if this step has finished or restarted one.
        var recountedBytes: Int?
        /// The size of the file, if this step has saved it.
        var savedBytes: Int?
        /// Whether the saved ledger is ahead of the applied state, as it can be after a restart. It can only wait then.
        var isAhead = false
        /// Whether a window has moved, but is not in place yet.
        var hasMovingWindow = false
        /// About how many of the changed tallies existed before.
        var revisitedTallies = 0
    }

    /// Nil for the first step, which loads the saved ledger.
    let snapshot: Snapshot?
    /// The state to advance to.
    let state: ReplicatedState
    /// Runs of the new entries that are in memory, in log order. The others are read from the log.
    var applied: [[Entry]] = []
    /// Nil while the clock may be wrong.
    let now: Timestamp?
    let tuning: RetentionTuning
    let mayBeginRecount: Bool
    let maySave: Bool
    /// Whether the pause after the last save is over. It grows with the size of the file.
    var hasSaveIntervalPassed = false
    /// No window's cutoff passes this id. Nil leaves the windows where they are.
    var lastDisplaceable: UInt64?

    /// A ledger whose time is this many milliseconds ahead has seen a wrong clock, and has finished messages too early.
    private static let clockErrorMax: UInt64 = 60_000

    package func run(in directory: DataDirectory, search: (any RecipientSearch)? = nil) throws -> Result {
        let log = directory.log
        let previous = try snapshot ?? load(from: directory)
        if let previous, previous.ledger.basis > state.broker.appliedIndex {
            return Result(snapshot: previous, isAhead: true)
        }

        let advance = try previous.flatMap { try self.advance($0, in: log, search: search) }
        if advance == nil { directory.removeUsage() }
        var snapshot = Snapshot(
            ledger: advance?.ledger ?? rebuilt(after: previous?.ledger),
            last: try log.identity(at: LogIndex(state.broker.appliedIndex)),
            saved: advance == nil ? Saved() : previous?.saved ?? Saved()
        )
        if let now { snapshot.ledger.advance(to: now) }
        if !snapshot.ledger.recount.isIdle { snapshot.saved.isOutdated = true }
        // Changes that keep restarting a scan must wait like those that follow a finished one.
        let earlier = previous?.ledger.recount ?? Recount()
        let isRestarted = earlier.isInProgress && !snapshot.ledger.recount.isInProgress
        let recountedBytes = try isRestarted ? earlier.scan?.bytesRead : continueRecount(of: &snapshot.ledger, in: log)
        try Aging(of: snapshot.ledger, in: log).advance(&snapshot.ledger, bytesMax: 16 * tuning.readBytes)
        let hasMovingWindow = try moveWindows(of: &snapshot.ledger, search: search ?? ScanningSearch(log))
        let savedBytes = save(&snapshot, in: directory)
        // A recount does not tell which messages have changed.
        return Result(
            snapshot: snapshot,
            firstReleased: recountedBytes == nil ? advance?.firstReleased : 1,
            recountedBytes: recountedBytes,
            savedBytes: savedBytes,
            hasMovingWindow: hasMovingWindow,
            revisitedTallies: advance?.revisitedTallies ?? 0
        )
    }

    private func moveWindows(of ledger: inout UsageLedger, search: any RecipientSearch) throws -> Bool {
        if ledger.dirtyRecipients.isEmpty { ledger.windowCursor = nil }
        guard let lastDisplaceable, !ledger.dirtyRecipients.isEmpty else { return false }
        let update = try WindowUpdate(
            ledger,
            lastDisplaceable: lastDisplaceable,
            search: search,
            bytesMax: tuning.readBytes
        )
        ledger = update.ledger
        return update.isMoving
    }

    /// Nil if the ledger must be rebuilt.
    private func advance(_ snapshot: Snapshot, in log: SegmentedLog, search: (any RecipientSearch)?) throws
        -> LedgerAdvance?
    {
        let ledger = snapshot.ledger
        let hasSeenWrongClock = now.map { $0.millisecondsSinceEpoch + Self.clockErrorMax < ledger.time } ?? false
        guard !hasSeenWrongClock, !hasTooManyDeadlines(ledger) else { return nil }
        do {
            guard try log.identity(at: snapshot.last.id.index) == snapshot.last else { return nil }
            return try LedgerAdvance(ledger, to: state, applied: applied, in: log, search: search, tuning: tuning)
        } catch is LedgerAdvance.NeedsRebuild {
            return nil
        } catch let error as StorageError where error.code == .outOfRange {
            return nil
        }
    }

    private func hasTooManyDeadlines(_ ledger: UsageLedger) -> Bool {
        ledger.deadlines.count > 2 * max(tuning.talliesMax, ledger.tallies.count) && ledger.precision > 0
    }

    private func rebuilt(after previous: UsageLedger?) -> UsageLedger {
        var precision = previous?.precision ?? UsageLedger.precisionMax
        if let previous, hasTooManyDeadlines(previous) { precision -= 4 }
        return UsageLedger(rebuilding: state, precision: precision, after: previous)
    }

    /// Counts the next slice. Returns the bytes that the scan has read, if it is finished.
    private func continueRecount(of ledger: inout UsageLedger, in log: SegmentedLog) throws -> Int? {
        guard mayBeginRecount || ledger.recount.isInProgress else { return nil }
        ledger.recount.begin()
        guard var scan = ledger.recount.scan else { return nil }
        let rules = ChargeRules(state, precision: ledger.precision)
        let findsErasable = ledger.recount.isRebuilding
        var reader = ItemReader(LogContents(state.broker), in: log)
        var changes = LedgerChanges(talliesMax: tuning.talliesMax)
        if scan.cursor < scan.end {
            scan.cursor = try reader.visit(scan.cursor + 1...scan.end, bytesMax: tuning.readBytes) { id, payload in
                if let charge = try rules.charge(of: id, payload) {
                    for key in ledger.queues(counting: charge, of: id) where ledger.recount.needsCounting(id, in: key) {
                        ledger.add(charge, of: id, sign: 1, to: &changes, under: key)
                    }
                    guard ledger.recount.needsCounting(id, in: .recipient(charge.recipient)) else { return }
                    ledger.addPrimary(charge, of: id, by: rules, to: &changes)
                } else if findsErasable, try ConsumerRecord(body: RecordPayload.body(of: payload)).removesText {
                    ledger.lastErasableRecord = max(ledger.lastErasableRecord, id)
                }
            }
        }
        ledger.apply(changes)
        scan.bytesRead += reader.bytesRead
        let isFinished = scan.cursor >= scan.end
        ledger.recount.scan = isFinished ? nil : scan
        return isFinished ? scan.bytesRead : nil
    }

    // MARK: The file

    private func load(from directory: DataDirectory) throws -> Snapshot? {
        guard let file = try directory.savedUsage(), let ledger = try? UsageLedger(decoding: file.state) else {
            return nil
        }
        let cutThrough = LogContents(ledger.state.broker).cutThrough
        let saved = Saved(basis: ledger.basis, byteCount: file.state.count, cutThrough: cutThrough)
        return Snapshot(ledger: ledger, last: (file.entry, file.chain), saved: saved)
    }

    /// Returns the size of the file if it was saved.
    private func save(_ snapshot: inout Snapshot, in directory: DataDirectory) -> Int? {
        let log = directory.log
        let cutThrough = LogContents(state.broker).cutThrough
        let work = log.bytes(after: snapshot.saved.basis, through: snapshot.ledger.basis)
        // The next trim would make the file useless. The file also has names that an erasure must remove.
        let trimmed = log.possibleBeginning(through: LogIndex(cutThrough))?.rawValue ?? 0
        if let needed = snapshot.saved.cutThrough, trimmed > needed {
            directory.removeUsage()
            snapshot.saved.cutThrough = nil
        }
        guard snapshot.ledger.recount.isIdle else { return nil }
        let isUsable = snapshot.saved.cutThrough != nil && !snapshot.saved.isOutdated
        // A log that one step can count needs no file.
        snapshot.needsSaving = !isUsable && log.uncutBytes(of: state.broker) >= tuning.readBytes
        let hasEnoughChanges = work >= max(8 * snapshot.saved.byteCount, tuning.readBytes)
        guard maySave, hasEnoughChanges || (snapshot.needsSaving && hasSaveIntervalPassed) else { return nil }
        let bytes = snapshot.ledger.encoded
        directory.saveUsage(Checkpoint(entry: snapshot.last.id, chain: snapshot.last.chain, state: bytes))
        snapshot.saved = Saved(basis: snapshot.ledger.basis, byteCount: bytes.count, cutThrough: cutThrough)
        snapshot.needsSaving = false
        return bytes.count
    }
}
