import DequeModule
package import Messaging

/// Makes the primary's decisions about consumers during one term.
///
/// It works on its own copy of the state, which includes its uncommitted decisions. The owner must propose every batch
/// in order, and must discard the dispatcher if a proposal is rejected or the term ends.
package final class ConsumerDispatcher {
    private(set) var state: ConsumerState
    private(set) var now = Timestamp(millisecondsSinceEpoch: 0)
    private(set) var log = LogExtent()
    /// The last entry of the log, including uncommitted ones.
    private(set) var lastIndex: UInt64 = 0
    /// The open messages up to here are closed, because retention removed them.
    private var forgotten: UInt64 = 0
    let stamp: () -> HybridTimestamp
    /// Whether the disks have space for this many bytes of new messages.
    let hasSpace: (Int) -> Bool

    var batch = PendingBatch()
    let queues = DeliveryQueues()
    var index = OpenIndex()
    var dueSchedules = SortedMap<Deadline, Void>()
    /// Whether scheduled messages wait for disk space until the next `sweep`.
    var lacksSpace = false
    /// Nil once `index` and `dueSchedules` cover the whole state.
    var indexing: IndexingCursor? = IndexingCursor()
    var reads: Deque<CandidateRead> = []
    var redrives: Deque<Redrive> = []
    var emptyLeases: [UInt64] = []

    package init(_ state: ConsumerState, stamp: @escaping () -> HybridTimestamp, hasSpace: @escaping (Int) -> Bool) {
        (self.state, self.stamp, self.hasSpace) = (state, stamp, hasSpace)
    }

    package var pendingBytes: Int { batch.byteCount }
    package var isBatchFull: Bool { batch.isFull }
    /// Whether `observe` needs the applied messages.
    package var wantsMessages: Bool { !queues.all.isEmpty }

    /// How long until `advance` has work; nil if it has none.
    package var idleTime: Duration? {
        guard indexing == nil, !queues.hasPending, redrives.isEmpty, batch.isEmpty, forgotten >= log.keptAfter else {
            return .zero
        }
        let schedule = lacksSpace ? nil : dueSchedules.first?.key.time
        let next = min(index.deadlines.first?.key.time ?? .max, schedule ?? .max)
        return next == .max ? nil : .milliseconds(next - min(next, now.millisecondsSinceEpoch))
    }

    /// Starts a turn. All messages up to `log.applied` must have been observed.
    package func begin(at time: Timestamp, log: LogExtent, lastIndex: UInt64) {
        if time.adding(Self.clockTolerance) < now { indexing = IndexingCursor() }
        (now, self.log, self.lastIndex) = (time, log, lastIndex)
    }

    /// Does a bounded amount of the work that is due: timeouts, scheduled messages and waiting lease requests.
    package func advance() {
        closeRemoved()
        guard continueIndexing() else { return }
        handleDeadlines()
        continueRedrive()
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
        let finished = pending.finish(at: lastIndex + 1, stamp: stamp) { schedule, number in
            state.apply(.schedule(schedule), at: number)
            dueSchedules.set(Deadline(schedule.due, number), ())
        }
        lastIndex += UInt64(finished.payloads.count)
        return finished
    }

    package func takeRead() -> CandidateRead? { reads.popFirst() }

    /// The lease requests that end without a message.
    package func takeEmptyLeases() -> [UInt64] {
        defer { emptyLeases = [] }
        return emptyLeases
    }

    /// Shares memory with the applied state again. All batches must be applied.
    package func share(_ applied: ConsumerState) {
        if batch.isEmpty, forgotten >= log.keptAfter { state = applied }
    }

    // MARK: Changes

    /// Adds a change to the batch, and applies it to the state and everything derived from it.
    func write(_ change: ConsumerChange) {
        switch change {
        case .remove(let name), .seek(let name, _):
            unindex(openIDs(of: name, through: .max), of: name)
            queues[name]?.clearCache()
        case .ackThrough(let name, let id): unindex(openIDs(of: name, through: id), of: name)
        case .close(let name, let ids, _): unindex(ids, of: name)
        case .open(let name, let messages):
            unindex(messages.map(\.id), of: name)
            addToIndex(messages, of: name)
        case .unschedule(let numbers):
            for number in numbers {
                if let schedule = state.schedules[number] { dueSchedules.remove(Deadline(schedule.due, number)) }
            }
        case .define(let consumer):
            queues.wake(queues[consumer.name])
            activateIfMovingDead(consumer)
        case .advance, .release, .schedule, .deleteMessage: break
        }
        state.apply(change, at: 0)
        batch.add(change)
    }

    func addToIndex(_ messages: [OpenMessage], of name: ExactText) {
        index.insert(messages, of: name, now: now)
        queues.wake(queues[name])
        if messages.contains(where: { $0.state == .dead }), let consumer = state[name] {
            activateIfMovingDead(consumer)
        }
    }

    private func activateIfMovingDead(_ consumer: Consumer) {
        guard consumer.settings.deadTo != nil, index.dead[consumer.name] != nil else { return }
        _ = queues.activate(consumer, lastMessage: log.lastMessage)
    }

    private func unindex(_ ids: [UInt64], of name: ExactText) {
        let (queue, open) = (queues[name], state.open[name]?.byID)
        index.remove(ids.compactMap { open?[$0] }, of: name)
        for id in ids { queue?.unload(id) }
        queues.wake(queue)
    }

    func openIDs(of name: ExactText, through last: UInt64) -> [UInt64] {
        state.open[name]?.byID.prefix { $0.key <= last }.map { $0.key } ?? []
    }

    /// Retention closes removed messages by itself, but a record that was in flight may have opened them again.
    private func closeRemoved() {
        guard forgotten < log.keptAfter else { return }
        for name in state.consumers(withOpenThrough: log.keptAfter) {
            guard !batch.isFull else { return }
            write(.close(name, openIDs(of: name, through: log.keptAfter), isAck: false))
            if let consumer = state[name] { write(.advance(name, to: consumer.after, gap: true)) }
        }
        forgotten = log.keptAfter
        state.forget(through: forgotten)
    }
}
