import DequeModule
package import Messaging

/// Makes the primary's decisions about consumers during one term.
///
/// It works on its own copy of the state, which includes its uncommitted decisions. The owner must propose every batch
/// in order, and must discard the dispatcher if a proposal is rejected or the term ends.
package final class ConsumerDispatcher {
    /// What the dispatcher needs from its replica.
    package struct Environment {
        let stamp: () -> HybridTimestamp
        /// Whether the disks have space for this many bytes of new messages.
        let hasSpace: (_ bytes: Int, _ isDeadLetter: Bool) -> Bool
        /// Leases with a stamp up to this one were granted by earlier primaries.
        let lastInheritedStamp: HybridTimestamp
        /// When the cluster could last serve workers, before this dispatcher started.
        let lastAvailable: Timestamp
        /// The owner starts a turn and calls `sweep` at least this often.
        let sweepInterval: Duration
        let detailedDeadLetters: Int
        let lanesMax: Int
        /// Whether these messages would exceed a recipient's quota. A batch counts only once it is proposed.
        package var exceedsQuota: (_ payloads: [[UInt8]]) -> Bool = { _ in false }
        package var recurring = RecurringEnvironment()

        package init(
            stamp: @escaping () -> HybridTimestamp,
            hasSpace: @escaping (Int, Bool) -> Bool,
            lastInheritedStamp: HybridTimestamp,
            lastAvailable: Timestamp,
            sweepInterval: Duration,
            detailedDeadLetters: Int = ConsumerLimits.detailedDeadLetters,
            lanesMax: Int = ConsumerLimits.lanesMax
        ) {
            self.stamp = stamp
            self.hasSpace = hasSpace
            self.lastInheritedStamp = lastInheritedStamp
            self.lastAvailable = lastAvailable
            self.sweepInterval = sweepInterval
            self.detailedDeadLetters = detailedDeadLetters
            self.lanesMax = lanesMax
        }
    }

    let environment: Environment
    var state: ConsumerState
    /// The time for leases and retries. An error in it is harmless: a message is only delivered earlier or later.
    private(set) var now = Timestamp(millisecondsSinceEpoch: 0)
    /// The time for expiry and schedules, whose effects can't be undone. Nil while the clocks are being compared.
    private(set) var trustedNow: Timestamp?
    /// The later time if two clocks disagree; otherwise `now`.
    private(set) var latestNow = Timestamp(millisecondsSinceEpoch: 0)
    private(set) var outages: Outages
    private(set) var log = LogExtent()
    /// The last entry of the log, including uncommitted ones.
    private(set) var lastIndex: UInt64 = 0
    /// Whether all members can read the fourth format.
    package var writesFourthFormat = false
    /// Retention has removed the messages up to this id, so none of them is open any more.
    private var forgotten: UInt64 = 0

    var batch = PendingBatch()
    let queues = DeliveryQueues()
    var index = OpenIndex()
    /// The schedules whose drafts are in memory.
    var dueSchedules = SortedMap<Deadline, Void>()
    var prefetch = SchedulePrefetch()
    var lostSchedules: [UInt64] = []
    var agenda: RecurringAgenda
    var hookSweep = HookSweep()
    var erasure = ErasureWatch()
    /// Whether scheduled messages wait for disk space until the next `sweep`.
    var lacksSpace = false
    /// Whether the next `advance` releases the holds of `keep` consumers.
    var checksHolds = false
    /// Whether the next `advance` looks for sent keys to forget.
    var checksKeys: Bool = false
    /// The groups whose first unread message waits for the consumer's `delay`, by the end of that wait.
    var delayedGroups = SortedMap<Deadline, ExactText>()
    /// The id to which the retention holds of all idle `keep` consumers were last advanced.
    var sharedHold: UInt64?
    /// `state.retentionHold` at its first use in this turn. Finding it visits every `keep` consumer.
    var retentionHoldOfTurn: UInt64?
    /// Nil once `index` and `dueSchedules` cover the whole state.
    var indexing: IndexingCursor? = IndexingCursor()
    var reads: Deque<CandidateRead> = []
    var redrives: Deque<Redrive> = []
    package internal(set) var copiedBytes = CopiedBytes()
    package internal(set) var timeouts = LeaseTimeouts()
    /// The consumers that may have dead letters to pack.
    var packable = SortedMap<ExactText, Void>()
    var emptyLeases: [UInt64] = []
    /// The carries that a read in progress may not have seen, oldest first, each with its log index.
    var removals: Deque<(index: UInt64, removal: Removal)> = []

    package init(_ state: ConsumerState, environment: Environment) {
        self.state = state
        self.environment = environment
        agenda = RecurringAgenda(state.recurring)
        let gapMax = environment.sweepInterval + Self.clockTolerance
        outages = Outages(lastAvailable: environment.lastAvailable, gapMax: gapMax)
    }

    package var pendingBytes: Int { batch.byteCount }
    package var isBatchFull: Bool { batch.isFull }
    /// Whether `observe` needs the applied messages.
    package var wantsMessages: Bool { !queues.all.isEmpty }

    /// How long until `advance` has work; nil if it has none.
    package var idleTime: Duration? {
        let hasRequests = queues.hasPending || !redrives.isEmpty || !batch.isEmpty
        let hasSweepWork = checksHolds || checksKeys || !hookSweep.revoked.isEmpty
        let hasMaintenance = indexing != nil || hasSweepWork || forgotten < log.emptyThrough
        guard !hasRequests, !hasMaintenance, packable.isEmpty || !writesFourthFormat else { return .zero }
        let trusted = lesser(index.expiries.timeUntilFirst(from: trustedNow), timeUntilOccurrence)
        let local = lesser(index.deadlines.timeUntilFirst(from: now), delayedGroups.timeUntilFirst(from: now))
        return lesser(local, lesser(timeUntilSchedule, trusted))
    }

    /// Sets the clocks for a turn.
    ///
    /// - Parameter isAvailable: whether the cluster can store a worker's ack or extension now.
    package func setTime(_ time: Timestamp, trusted: Timestamp?, latest: Timestamp? = nil, isAvailable: Bool) {
        if time.adding(Self.clockTolerance) < now {
            indexing = IndexingCursor()
            outages.clockWasSetBack()
            endDelays(through: .latest, limit: .max)
        }
        // The time is trusted again, so wake the requests that waited to learn whether a message has expired.
        if trustedNow == nil, trusted != nil { for queue in queues.all { queues.wake(queue) } }
        now = time
        trustedNow = trusted
        latestNow = latest ?? time
        outages.record(isAvailable: isAvailable, at: time)
    }

    /// Starts a turn. All messages up to `log.applied` must have been observed.
    package func begin(log: LogExtent, lastIndex: UInt64) {
        self.log = log
        self.lastIndex = lastIndex
        retentionHoldOfTurn = nil
        erasure.follow(log.contents)
    }

    /// Does a bounded amount of the work that is due: timeouts, scheduled messages and waiting lease requests.
    package func advance() {
        closeRemoved()
        guard continueIndexing() else { return }
        handleDeadlines()
        endDelays(through: now, limit: Self.stepsPerTurn)
        if checksKeys { forgetKeys() }
        storeOccurrences()
        recordRevokedHooks()
        continueRedrive()
        packDeadLetters()
        if checksHolds { releaseHolds() }
        for _ in 0..<Self.stepsPerTurn {
            guard !batch.isFull, let queue = queues.nextPending() else { break }
            serve(queue)
        }
        deliverSchedules()
    }

    /// The decisions since the last call, to be appended directly after `lastIndex`.
    package func takeBatch() -> ConsumerBatch? {
        guard !batch.isEmpty else { return nil }
        let pending = batch
        batch = PendingBatch()
        let finished = pending.finish(at: lastIndex + 1, stamp: environment.stamp) { schedule, isLogged, number in
            state.apply(.schedule(schedule, isLogged: isLogged), at: number)
            indexSchedule(schedule, number: number)
        }
        lastIndex += UInt64(finished.payloads.count)
        return finished
    }

    package func takeRead() -> CandidateRead? { reads.popFirst() }

    /// Removes and returns the lease requests that ended without a message.
    package func takeEmptyLeases() -> [UInt64] {
        defer { emptyLeases = [] }
        return emptyLeases
    }

    /// Replaces this copy of the state with the equal applied one, to share memory. All batches must be applied.
    package func share(_ applied: ConsumerState) {
        if batch.isEmpty, forgotten >= log.emptyThrough { state = applied }
    }

    // MARK: Changes

    /// Adds a change to the batch, and applies it to the state and everything derived from it.
    func write(_ change: ConsumerChange) {
        switch change {
        case .remove(let name), .seek(let name, _):
            if state.keeping[name] != nil { batch.changesProtection = true }
            unindex(detailedIDs(of: name, through: .max), of: name)
            queues[name]?.restart(from: nil)
        case .ackThrough(let name, let id): unindex(detailedIDs(of: name, through: id), of: name)
        case .close(let name, let ids, _), .pack(let name, let ids): unindex(ids, of: name)
        case .open(let name, let messages):
            unindex(messages.map(\.id), of: name)
            addToIndex(messages, of: name)
        case .unschedule(let numbers): for number in numbers { unindexSchedule(number) }
        case .define(let consumer):
            if consumer.settings.keep, state.keeping[consumer.name] == nil { batch.changesProtection = true }
            queues.wake(queues[consumer.name])
            noticeDeadLetters(of: consumer)
        case .advance, .advanceLanes, .releaseHold, .releaseHolds, .moved, .schedule, .deleteMessage, .recurring,
            .defineHook, .removeHook:
            break
        case .rememberKeys, .forgetKeys, .moveTask: break
        }
        state.apply(change, at: 0)
        batch.add(change)
    }

    func addToIndex(_ messages: [OpenMessage], of name: ExactText) {
        index.insert(messages, of: name, now: now)
        queues.wake(queues[name])
        if messages.contains(where: { $0.state == .dead }), let consumer = state[name] {
            noticeDeadLetters(of: consumer)
        }
    }

    func unindex(_ ids: [UInt64], of name: ExactText) {
        let queue = queues[name]
        let open = state.open[name]?.detailed
        let messages: [OpenMessage] = ids.compactMap { open?[$0] }
        index.remove(messages, of: name)
        if erasure.isRunning { erasure.recordChanges(of: messages) }
        for message in messages { queue?.lanes.unblock(message.lane.group) }
        for id in ids { queue?.unload(id) }
        queues.wake(queue)
    }

    private func detailedIDs(of name: ExactText, through last: UInt64) -> [UInt64] {
        state.open[name]?.detailed.prefix { $0.key <= last }.map { $0.key } ?? []
    }

    /// Closes messages that retention has removed, in case a record that was in flight at the time reopened them.
    private func closeRemoved() {
        guard forgotten < log.emptyThrough else { return }
        for name in state.consumers(withOpenThrough: log.emptyThrough) {
            while let open = state.open[name], open.firstID ?? .max <= log.emptyThrough {
                guard !batch.isFull else { return }
                write(.close(name, open.ids(limit: Self.stepsPerTurn).filter { $0 <= log.emptyThrough }, isAck: false))
            }
            if let consumer = state[name] { write(.advance(name, to: consumer.after, gap: true)) }
        }
        forgotten = log.emptyThrough
        state.forget(through: forgotten)
    }
}
