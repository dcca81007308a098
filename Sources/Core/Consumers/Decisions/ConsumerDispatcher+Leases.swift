import DequeModule
package import Messaging

// Matches waiting lease requests with messages.
extension ConsumerDispatcher {
    /// Ends the wait of a lease request. The request still gets any messages that were stored before it arrived.
    package func endWait(of call: UInt64, on name: ExactText) {
        guard let queue = queues[name], queue.waiters[call] != nil else { return }
        queue.overdue.append(call)
        queues.wake(queue)
    }

    /// Removes a lease request, and returns whether it was still waiting.
    package func withdraw(_ call: UInt64, from name: ExactText) -> Bool { queues[name]?.waiters.remove(call) != nil }

    /// Whether the consumer's lease requests wait for a read, or for the turn that follows one.
    package func isReading(for name: ExactText) -> Bool {
        guard let queue = queues[name] else { return false }
        return queue.isReading || queue.lanes.hasUnsavedSearch
    }

    func serve(_ queue: DeliveryQueue) {
        guard var consumer = self[queue.name] else { return }
        let isLeasing: Bool = queue.isMovingDead || !queue.waiters.isEmpty
        if let recipient = consumer.settings.deadTo, isLeasing || !consumer.settings.movesDeadOnLease {
            moveDead(of: queue, to: recipient)
            queue.isMovingDead = hasDeadLetters(queue.name)
        }
        guard restoreLanes(of: consumer, queue) else { return }
        saveSearch(of: &consumer, queue)
        if queue.checksHold { releaseHold(of: &consumer, queue) }
        if let task = state.moveTasks.running(for: queue.name) { advance(task, of: &consumer, queue) }
        let hadWaiters = !queue.waiters.isEmpty
        while let (call, waiter) = queue.waiters.first {
            guard !batch.isFull else { return queues.wake(queue) }
            let plan: LeasePlan? = select(for: waiter, withCounts(consumer), queue)
            guard let plan, !plan.messages.isEmpty else {
                let laneCount: Int = queue.lanes.count
                savePosition(of: &consumer, queue)
                guard plan != nil else { return }
                // Finished lanes have made space to discover more.
                if queue.lanes.count < laneCount, queue.lanes.frontier != .max { continue }
                break
            }
            queue.waiters.remove(call)
            let leased = lease(plan.messages, to: consumer, for: waiter.duration)
            savePosition(of: &consumer, queue, leased: plan.lastNew)
            batch.replies.append((call, .success(.leased(leased))))
        }
        emptyLeases += queue.overdue.filter { queue.waiters.remove($0) != nil }
        queue.overdue = []
        if queue.cursorCheck != nil { checkCursors(of: &consumer, queue) }
        if queues.isCacheFull, queue.byteCount > 0, !queue.isReading {
            queue.clearCache()
        } else if hadWaiters {
            prefetchUnread(for: queue)
        }
    }

    func lease(_ messages: [Message], to consumer: Consumer, for duration: Duration?) -> [LeasedMessage] {
        let name = consumer.name
        let frontier = self.frontier(of: consumer)
        let stamp = environment.stamp()
        let until = now.adding(duration ?? consumer.settings.lease)
        let opened = messages.map { message in
            let previous = message.id > frontier ? nil : state.open[name]?[message.id]
            return OpenMessage(
                id: message.id,
                state: .leased,
                attempt: (previous?.attempt ?? 0) + 1,
                stamp: stamp,
                since: now,
                until: until,
                expires: message.expires,
                reason: previous?.reason,
                lane: message.lane
            )
        }
        write(.open(name, opened))
        return zip(opened, messages).map {
            LeasedMessage(lease: Lease(id: $0.id, stamp: stamp), attempt: $0.attempt, until: until, message: $1)
        }
    }
}
