import DequeModule
package import TandemBroker
import TandemCollections

/// Makes the primary's decisions about consumers during one term. It routes each request to one of its parts, and
/// runs the parts in order.
///
/// It works on its own copy of the state, which includes its uncommitted decisions. The owner must propose every batch
/// in order, and must discard the dispatcher if a proposal is rejected or the term ends.
package final class ConsumerDispatcher {
    let context: DispatchContext
    private let scheduler: Scheduler
    private let recurring: RecurringScheduler
    private let hooks: HookRegistry
    private let deduplicator: Deduplicator
    private let formers: FormerFilters
    private let expiry: RemovedQueueExpiry
    private let drained: DrainedQueues
    let tracker: OpenTracker
    private let attempts: Attempts
    private let groupLimits: GroupLimits
    let admin: ConsumerAdmin
    private let removals: Removals
    var timers: OpenTimers
    private let prefetcher: Prefetcher
    private let positions: LanePositions
    private let selector: LeaseSelector
    let leases: Leases
    private let deadLetters: DeadLetters
    private let holds: RetentionHolds
    private let mover: MoveTaskRunner
    private var server: QueueServer
    let early: EarlyLeases
    /// Whether a rehearsed transaction has failed halfway. The owner must then discard the dispatcher and its batch.
    package internal(set) var hasPartialTransaction: Bool = false

    package init(_ state: ConsumerState, environment: Environment) {
        context = DispatchContext(state, environment: environment)
        scheduler = Scheduler(context)
        recurring = RecurringScheduler(context)
        hooks = HookRegistry(context)
        deduplicator = Deduplicator(context)
        formers = FormerFilters(context)
        tracker = OpenTracker(context)
        attempts = Attempts(context)
        groupLimits = GroupLimits(tracker)
        admin = ConsumerAdmin(tracker, attempts, groupLimits)
        expiry = RemovedQueueExpiry(context)
        drained = DrainedQueues(admin)
        removals = Removals(tracker)
        timers = OpenTimers(context: context, tracker: tracker, attempts: attempts, scheduler: scheduler)
        prefetcher = Prefetcher(context: context, tracker: tracker, removals: removals)
        positions = LanePositions(context: context, prefetcher: prefetcher)
        selector = LeaseSelector(context: context, limits: groupLimits, positions: positions)
        leases = Leases(tracker: tracker, attempts: attempts, limits: groupLimits)
        deadLetters = DeadLetters(tracker, prefetcher, removals)
        holds = RetentionHolds(prefetcher, positions)
        mover = MoveTaskRunner(tracker, positions, selector, leases)
        server = QueueServer(
            context: context,
            selector: selector,
            leases: leases,
            deadLetters: deadLetters,
            holds: holds,
            mover: mover
        )
        early = EarlyLeases(selector, leases)
    }

    // MARK: Turns

    /// The limits of the retention rules; nil if there are none.
    package var limits: (any LeaseLimits)? {
        get { context.limits }
        set { context.limits = newValue }
    }

    /// Removes and returns the number of jobs that each consumer has dropped at a limit.
    package func takeDropped() -> [ExactText: Int] { exchange(&context.dropped, with: [:]) }

    /// The state after all decisions so far.
    package var state: ConsumerState { context.state }
    package var pendingBytes: Int { context.batch.byteCount }
    package var isBatchFull: Bool { context.batch.isFull }
    package var copiedBytes: CopiedBytes { deadLetters.copiedBytes }
    package var timeouts: LeaseTimeouts { attempts.timeouts }
    package var brokenInvariant: String? { LeasingInvariants(context: context, limits: groupLimits).check(tracker) }

    /// How long until `advance` has work; nil if it has none.
    package var idleTime: Duration? {
        guard context.batch.isEmpty, !server.hasWork, !deadLetters.hasWork else { return .zero }
        let hasSweepWork = holds.hasWork || deduplicator.hasWork || hooks.hasWork || mover.hasWork || positions.hasWork
        guard !hasSweepWork, !removals.hasWork, !timers.hasWork, !formers.hasWork else { return .zero }
        guard !expiry.hasWork, !drained.hasWork else { return .zero }
        let untilRetry = lesser(timers.timeUntilDue, groupLimits.timeUntilDue)
        return lesser(untilRetry, lesser(scheduler.timeUntilDue, recurring.timeUntilDue))
    }

    /// Sets the clocks for a turn.
    ///
    /// - Parameter isAvailable: whether the cluster can store a worker's ack or extension now.
    package func setTime(_ time: Timestamp, trusted: Timestamp?, latest: Timestamp? = nil, isAvailable: Bool) {
        if time.adding(DispatchContext.clockTolerance) < context.now {
            tracker.needsReindexing = true
            attempts.outages.clockWasSetBack()
            groupLimits.fireTimers(through: .latest, limit: .max)
        }
        // The time is trusted again, so wake the requests that waited to learn whether a message has expired.
        if context.trustedNow == nil, trusted != nil { context.queues.wakeAll() }
        context.now = time
        context.trustedNow = trusted
        context.latestNow = latest ?? time
        attempts.outages.record(isAvailable: isAvailable, at: time)
    }

    /// Starts a turn. All messages up to `log.applied` must have been observed.
    package func begin(log: LogExtent, lastIndex: UInt64) {
        context.log = log
        context.lastIndex = lastIndex
        context.erasure.follow(log.contents)
        deadLetters.beginTurn()
    }

    /// Does a bounded amount of the work that is due: timeouts, scheduled messages and waiting lease requests.
    ///
    /// This and `idleTime` name each part, because a loop would add a retain and a virtual call per part to every turn.
    package func advance() {
        removals.advance()
        guard timers.continueIndexing() else { return }
        timers.advance()
        groupLimits.advance()
        deduplicator.advance()
        recurring.advance()
        hooks.advance()
        formers.advance()
        expiry.advance()
        drained.advance()
        deadLetters.advance()
        holds.advance()
        mover.advance()
        positions.advance()
        server.advance()
        scheduler.advance()
    }

    /// Periodic maintenance. The server goes last, because it drops the queues that no other part has used.
    package func sweep() {
        let parts = [scheduler, recurring, hooks, formers, expiry, drained, mover, deduplicator, holds, deadLetters]
        for part in parts { part.sweep() }
        server.sweep()
    }

    /// The decisions since the last call, to be appended directly after `lastIndex`.
    package func takeBatch() -> ConsumerBatch? {
        precondition(!hasPartialTransaction, "a part of a transaction is never proposed")
        guard !context.batch.isEmpty else { return nil }
        let pending = context.batch
        context.batch = PendingBatch()
        let finished = pending.finish(at: context.lastIndex + 1, stamp: context.environment.stamp) {
            scheduler.add($0, number: $1)
        }
        context.lastIndex += UInt64(finished.payloads.count)
        let firstDetail = context.lastIndex + 1 - UInt64(pending.details.count)
        for (detail, index) in zip(pending.details, firstDetail...) { context.state.apply(detail, at: index) }
        return finished
    }

    /// Replaces this copy of the state with the equal applied one, to share memory. All batches must be applied.
    package func share(_ applied: ConsumerState) {
        if context.batch.isEmpty, !removals.hasWork { context.state = applied }
    }

    // MARK: The log

    /// Whether `observe` needs the applied messages.
    package var wantsMessages: Bool { !context.queues.byName.isEmpty }

    /// Offers an applied message to the active consumers. Messages must be observed in order.
    package func observe(_ payload: [UInt8], id: UInt64) { prefetcher.observe(payload, id: id) }

    /// Reports that messages up to this id were applied without being observed.
    package func missed(through id: UInt64) { context.queues.missed(through: id) }

    /// Updates the state for a carry that was just appended to the log.
    package func remove(_ removal: Removal, at index: UInt64) { removals.remove(removal, at: index) }

    /// Reports that every read in progress began after this entry was applied.
    package func readsHaveSeen(_ index: UInt64) { removals.readsHaveSeen(index) }

    package func takeRead() -> CandidateRead? {
        // An early lease can end before its commit. A read would then miss the message, and close its job.
        if case .ids(let ids)? = context.reads.first?.selection, ids.contains(where: early.isPending) { return nil }
        return context.reads.popFirst()
    }

    package func complete(_ read: CandidateRead, with found: Candidates) {
        guard case .schedules(let numbers) = read.selection else { return prefetcher.complete(read, with: found) }
        scheduler.completeRead(of: numbers, with: found.schedules)
    }

    /// Handles a failed read. Returns the lease requests that were waiting for it.
    package func fail(_ read: CandidateRead) -> [UInt64] {
        guard case .schedules = read.selection else { return prefetcher.fail(read) }
        scheduler.failRead()
        return []
    }

    /// Removes and returns the schedules that were dropped, because the log has lost their records.
    package func takeLostSchedules() -> [UInt64] { scheduler.takeLostSchedules() }

    // MARK: Waiting lease requests

    /// Ends the wait of a lease request. The request still gets any messages that were stored before it arrived.
    package func endWait(of call: UInt64, on name: ExactText) { server.endWait(of: call, on: name) }

    package func waiterCount(of name: ExactText) -> Int { context.queues[name]?.waiters.count ?? 0 }

    /// Removes a lease request, and returns whether it was still waiting.
    package func withdraw(_ call: UInt64, from name: ExactText) -> Bool {
        context.queues[name]?.waiters.remove(call) != nil
    }

    /// Whether the consumer's lease requests wait for a read, or for the turn that follows one.
    package func isReading(for name: ExactText) -> Bool {
        context.queues[name].map { !$0.reads.isEmpty || $0.lanes.hasUnsavedSearch } ?? false
    }

    /// Removes and returns the lease requests that ended without a message.
    package func takeEmptyLeases() -> [UInt64] { exchange(&server.emptyLeases, with: []) }

    // MARK: Requests

    /// Decides a validated request, and returns whether it was accepted. The reply is in the next batch, except that
    /// a lease request waits for messages, and a redrive of all messages takes several turns.
    package func decide(_ request: ConsumerRequest, key: IdempotencyKey? = nil, for call: UInt64) -> Bool {
        do {
            if let result = try result(of: request, key, call) {
                context.batch.replies.append((call, .success(result)))
            }
            return true
        } catch {
            context.batch.replies.append((call, .failure(error)))
            return false
        }
    }

    /// Reports that another member relays the result of a request to its worker.
    package func record(_ result: ConsumerResult, of request: ConsumerRequest, through member: ForwardingMember) {
        guard case .consumer(let name, let operation, _) = request else { return }
        if case .leased(let leased) = result {
            tracker.recordForwarded(leased.map(\.lease), of: name, through: member, areNew: true)
        } else if case .extend(let held, _) = operation {
            tracker.recordForwarded(held, of: name, through: member, areNew: false)
        }
    }

    package func confirmDelivery(of stamps: [HybridTimestamp]) {
        for stamp in stamps { tracker.forwarded.confirm(stamp) }
    }

    /// Whether the request may be a retry of a stored one. A request that acknowledges unhandled messages is no retry.
    package func mayBeRetry(_ request: ConsumerRequest) -> Bool {
        guard case .consumer(let name, let operation, let isVisible) = request, let consumer = context.state[name],
            isVisible?(consumer.settings) ?? true
        else { return true }
        switch operation {
        case .ack(let leases, _): return leases.allSatisfy { context.state.open[name]?[$0.id]?.stamp != $0.stamp }
        case .ackThrough(let id, _, _, _): return id <= consumer.after
        case .scheduling(_, let ack): return mayBeRetry(.consumer(name, ack, visible: isVisible))
        default: return true
        }
    }

    /// Returns nil if the result is determined later. A part validates a request completely before it changes anything.
    func result(of request: ConsumerRequest, _ key: IdempotencyKey?, _ call: UInt64) throws(ConsumerError)
        -> ConsumerResult?
    {
        switch request {
        case .consumer(let name, let operation, let isVisible):
            guard let consumer = context[name] else {
                guard case .set(let start, let update, let isReadable) = operation else { throw .noSuchConsumer }
                let settings = try update(nil).get()
                return try admin.create(name, with: settings, at: start) { filter in
                    var former = settings
                    former.filter = filter
                    return isReadable?(filter) != false && isVisible?(former) != false
                }
            }
            guard isVisible?(consumer.settings) ?? true else { throw .noSuchConsumer }
            guard !operation.isOutdated(for: name, in: context) else { throw .outdatedRead }
            return try perform(operation, on: consumer, key: key, call)
        case .schedule(let drafts):
            scheduler.schedule(try scheduler.schedules(for: drafts), key: key, for: call)
            return nil
        case .cancelScheduled(let number, let envelope):
            guard scheduler.cancel([number], envelope: { _ in envelope }) > 0 else { throw .noSuchMessage }
        case .cancelSchedules(let envelopes): return .count(scheduler.cancel(envelopes.keys.sorted()) { envelopes[$0] })
        case .setup(let transaction): try commit(transaction)
        case .recurring(let request): return try recurring.decide(request)
        case .hook(let name, _, let update): return try hooks.decide(name, update)
        case .deleteMessage(let id, let envelope, let readAt): try removals.deleteMessage(id, envelope, readAt: readAt)
        case .deleteMessages(let messages, let readAt): return try removals.deleteMessages(messages, readAt: readAt)
        }
        return .done
    }

    private func perform(_ operation: ConsumerOperation, on consumer: Consumer, key: IdempotencyKey?, _ call: UInt64)
        throws(ConsumerError) -> ConsumerResult?
    {
        let name = consumer.name
        switch operation {
        case .set(_, let update, _):
            let settings = try update(consumer.settings).get()
            guard settings.filter == consumer.settings.filter else { throw .consumerDiffers(consumer.settings) }
            return try admin.change(consumer, to: settings)
        case .change(let unread, _, let update):
            return try admin.allowingTakeovers(from: consumer) { () throws(ConsumerError) in
                try admin.change(consumer, to: update(consumer.settings).get(), unread: unread)
            }
        case .remove: try admin.allowingTakeovers(from: consumer) { admin.removeRemembering(consumer) }
        case .retire: admin.retire(consumer)
        case .seek(.latest, let skip, let unread, _, _, let basis)
        where skip != false && early.isPending(consumer.after):
            admin.seek(name, after: consumer.after, unread: unread, basis)
        case .seek(let position, let skip, let unread, let listed, let hidden, let basis):
            if try admin.skips(consumer, to: position, asked: skip) {
                try admin.skip(consumer, through: position, unread: unread, listed, basis)
            } else {
                try admin.replay(consumer, after: position, hidden: hidden)
            }
        case .purge(let numbers, let unread, let basis):
            // Seek to the last log index, which includes scheduled messages that are delivered but not yet applied.
            admin.seek(name, after: context.lastIndex, unread: unread, basis)
            let cancelled = scheduler.cancel(numbers) { _ in nil }
            context.count(Departures(deleted: UInt64(cancelled)), for: name)
        case .lease(let max, let duration, let wait, let worker):
            context.beginHistory(of: name)
            drained.recordLeaseRequest(to: consumer)
            server.enqueue(call, for: consumer, max: max, duration: duration, mayWait: wait > .zero, worker: worker)
            return nil  // `QueueServer.serveWaiters` or `endOverdueWaits` replies, in this turn or a later one.
        case .ack(let held, let payloads):
            // A repeated ack succeeds, unless it carries messages to send, which would be stored twice.
            let closedThrough = payloads.isEmpty ? context.frontier(of: consumer) : 0
            try leases.acknowledge(held, of: consumer, closedThrough: closedThrough)
            return send(payloads, call)
        case .ackThrough(let through, let from, let payloads, let lost):
            try admin.acknowledge(through: through, from: from, lost: lost, of: consumer)
            return send(payloads, call)
        case .scheduling(let drafts, let ack):
            // As with `send`, a repeated ack must fail, or the drafts would be scheduled twice.
            if case .ack(let held, _) = ack { _ = try leases.holders(of: held, consumer, closedThrough: 0) }
            let schedules = try scheduler.schedules(for: drafts)
            _ = try perform(ack, on: consumer, key: nil, call)
            scheduler.schedule(schedules, key: key, for: call)
            return nil
        case .nack(let held, let delay, let reason, let dead, let detail):
            let failure = Attempts.Failure(reason: reason, delay: delay, isDead: dead)
            leases.nack(try leases.holders(of: held, consumer), of: consumer, failure, detail: detail)
        case .cancel(let ids, let reason): return .count(leases.cancel(ids, of: consumer, reason: reason))
        case .release(let held, let delay, let reason):
            leases.release(try leases.holders(of: held, consumer), of: name, reason: reason, delay: delay)
        case .extend(let held, let duration):
            return .extended(until: try leases.extend(held, of: consumer, by: duration))
        case .redriveMoved(let copies, let discard, let readAt):
            return .count(try deadLetters.redriveMoved(copies, readAt: readAt, of: consumer, discard: discard))
        case .redrive(let ids?, let discard):
            return .count(deadLetters.redrive(Set(ids).sorted(), of: name, discard: discard))
        case .redrive(nil, let discard):
            deadLetters.redriveAll(of: name, discard: discard, for: call)
            return nil
        case .sendOnce(let messages): return .stored(try deduplicator.sendOnce(messages, to: name))
        case .startMove(let definition): return .moveTask(try mover.startMove(definition, of: consumer))
        case .cancelMove(let id): return .moveTask(try mover.cancelMove(id, of: name))
        }
        return .done
    }

    private func send(_ payloads: [[UInt8]], _ call: UInt64) -> ConsumerResult? {
        guard !payloads.isEmpty else { return .done }
        context.batch.send(payloads, for: call)
        return nil
    }
}
