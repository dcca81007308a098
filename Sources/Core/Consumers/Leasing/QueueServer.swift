import DequeModule
import TandemBroker
import TandemCollections

/// Matches waiting lease requests with messages, and does each queue's maintenance, such as moving its dead letters.
///
/// It serves only the queues that were *woken*: marked by an event, such as a request, a message or a finished read.
/// A *call* is the number that identifies a request until its reply.
///
/// `enqueue` adds a request to its queue. In every turn, the dispatcher calls `advance`, which runs `serve` for each
/// woken queue: `maintain`, then `serveWaiters`, then a read ahead. Separately, `sweep` drops the idle queues.
struct QueueServer {
    let context: DispatchContext
    /// Chooses the messages for a request.
    let selector: LeaseSelector
    /// Grants the leases of those messages.
    let leases: Leases
    /// Moves dead letters to the recipient `deadTo`.
    let deadLetters: DeadLetters
    /// Advances the position of a consumer with `keep`, because retention spares the messages after it.
    let holds: RetentionHolds
    /// Runs the tasks that move a queue's backlog elsewhere.
    let mover: MoveTaskRunner
    /// The calls of the lease requests that ended without a message, until the dispatcher takes them.
    var emptyLeases: [UInt64] = []
    /// The progress of `sweep`.
    private(set) var sweeping = Traversal<ExactText>()

    private var queues: DeliveryQueues { context.queues }
    private var positions: LanePositions { selector.positions }
    var hasWork: Bool { queues.hasPending || sweeping.isRunning }

    /// Makes a lease request wait in its consumer's queue.
    func enqueue(_ call: UInt64, for consumer: Consumer, max: Int, duration: Duration?, mayWait: Bool, worker: String?)
    {
        let queue = context.activate(consumer)
        // The first worker makes a consumer watched, which starts its totals of messages that leave without an ack.
        // It also tells a queue that has skipped the stored messages from a mere tap.
        let mustRecordWorker = !consumer.isWatched || consumer.isStillAtLateStart
        if mustRecordWorker { context.write(.noteWorkers(consumer.name)) }
        let horizon = context.log.lastMessage
        queue.waiters.set(call, DeliveryQueue.Waiter(max: max, duration: duration, horizon: horizon, worker: worker))
        queue.recordRequest(max: max, under: consumer.settings)
        if !mayWait { queue.callsToEnd.append(call) }
    }

    /// Lets a waiting request end without messages, once its queue has been served.
    func endWait(of call: UInt64, on name: ExactText) {
        guard let queue = queues[name], queue.waiters[call] != nil else { return }
        queue.callsToEnd.append(call)
        queues.wake(queue)
    }

    /// Serves the woken queues in order, until the batch is full.
    mutating func advance() {
        if sweeping.isRunning { sweep() }
        queues.continueWaking()
        for _ in 0..<DispatcherPart.stepsPerTurn {
            guard !context.batch.isFull, let queue = queues.nextPending() else { break }
            serve(queue)
        }
    }

    /// Does the queue's maintenance, serves its lease requests, and then reads ahead for the next ones.
    private mutating func serve(_ queue: DeliveryQueue) {
        // The queue may have been removed or replaced since it was woken.
        guard queues[queue.name] === queue, var consumer = context[queue.name] else { return }
        guard maintain(queue, of: &consumer) else { return }
        let hadWaiters = !queue.waiters.isEmpty
        guard serveWaiters(of: &consumer, queue) else { return }
        endOverdueWaits(in: queue)
        if queue.isCheckingCursors { positions.checkCursors(of: &consumer, queue) }
        let mustFreeCache = queues.isCacheFull && queue.cache.bytes > 0 && !queue.isReading
        if mustFreeCache {
            queue.cache.clear()
        } else if hadWaiters {
            positions.prefetcher.prefetchUnread(for: queue)
        }
    }

    /// Does the work that needs no request. Returns false if the lanes are not restored yet, which takes another turn.
    private func maintain(_ queue: DeliveryQueue, of consumer: inout Consumer) -> Bool {
        deadLetters.serve(queue, of: consumer)
        leases.tracker.packOldestDeadLetters(of: consumer)
        guard positions.restoreLanes(of: consumer, queue) else { return false }
        // Store how far reads have skipped messages that don't match, and look for more of the backlog's lanes.
        positions.saveSearch(of: &consumer, queue)
        positions.continueDiscovery(of: queue)
        // Let retention remove the messages before the first unread one, which a `keep` consumer has held so far.
        if queue.checksHold { holds.releaseHold(of: &consumer, queue) }
        if let task = context.state.moveTasks.running(for: queue.name) { mover.step(task, of: &consumer, queue) }
        return true
    }

    /// Gives an empty reply to the requests that got no message and may wait no longer.
    private mutating func endOverdueWaits(in queue: DeliveryQueue) {
        for call in queue.callsToEnd {
            let wasWaiting = queue.waiters.remove(call) != nil
            if wasWaiting { emptyLeases.append(call) }
        }
        queue.callsToEnd = []
    }

    /// Leases messages to the waiting requests, oldest first, until the requests or the messages run out. They are the
    /// `.lease` requests that `ConsumerDispatcher.perform` has passed to `enqueue` without a reply.
    ///
    /// Returns false if a later turn must continue. No request may then end empty, because a message may exist.
    private func serveWaiters(of consumer: inout Consumer, _ queue: DeliveryQueue) -> Bool {
        while let (call, waiter) = queue.waiters.first {
            guard !context.batch.isFull else {
                queues.wake(queue)
                return false
            }
            // No plan means that the request must wait, usually for a read. An empty plan means that there is no job.
            guard let plan = selector.select(for: waiter, context.withCounts(consumer), queue) else {
                saveProgress(of: &consumer, queue)
                return false
            }
            if plan.messages.isEmpty {
                let laneCount = queue.lanes.count
                saveProgress(of: &consumer, queue)
                // Finished lanes have made space to discover more.
                let canDiscoverMore = queue.lanes.count < laneCount && !queue.lanes.isFullyDiscovered
                if canDiscoverMore { continue }
                return true
            }
            queue.waiters.remove(call)
            let leased = leases.lease(plan.messages, to: consumer, for: waiter.duration, worker: waiter.worker)
            positions.savePosition(of: &consumer, queue, leased: plan.lastNew)
            context.batch.replies.append((call, .success(.leased(leased))))
        }
        return true
    }

    /// Stores the lanes' positions although nothing was leased, because they may have skipped messages.
    private func saveProgress(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        positions.savePosition(of: &consumer, queue)
        if queue.lanes.hasUnsavedSearch { positions.saveSearch(of: &consumer, queue) }
    }

    /// Drops idle queues, and retries blocked work. The dispatcher calls it periodically, and `advance` continues it.
    mutating func sweep() {
        sweeping.start()
        var idle: [DeliveryQueue] = []
        for (_, queue) in sweeping.next(in: queues.byName) {
            if queue.isUnused, !remembersOrder(queue) {
                idle.append(queue)
                continue
            }
            if queue.isUnused, queue.cache.bytes > 0 { queue.cache.clear() }
            // The queue counts as unused at the next sweep, unless something activates it before then.
            queue.wasUsed = false
            // A failed read or a full disk may have blocked maintenance, and a full state may have blocked leasing.
            let hasMaintenance = deadLetters.exist(in: queue) || queue.isCheckingCursors
            let couldLease = !queue.lanes.isIdle && !queue.waiters.isEmpty
            if hasMaintenance || couldLease { queues.wake(queue) }
        }
        queues.remove(idle)
    }

    /// Only the queue remembers which lane is next, and whether retries or unread messages are. If it were dropped
    /// between the requests of a slow worker, the same lane or the retries would always go first.
    private func remembersOrder(_ queue: DeliveryQueue) -> Bool {
        let ordersLanes = context.state.lanes[queue.name] != nil
        let alternatesWithRetries = !queue.lanes.unreadGoesFirst.isEmpty && context.state.open[queue.name] != nil
        return ordersLanes || alternatesWithRetries
    }
}
