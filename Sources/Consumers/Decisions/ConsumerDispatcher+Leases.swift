import DequeModule
package import Messaging

// Matches waiting lease requests with messages.
extension ConsumerDispatcher {
    /// Ends the wait of a lease request. It still gets the messages that were stored before it arrived.
    package func endWait(of call: UInt64, on name: ExactText) {
        guard let queue = queues[name], queue.waiters[call] != nil else { return }
        queue.overdue.append(call)
        queues.wake(queue)
    }

    /// Removes a lease request, and returns whether it was still waiting.
    package func withdraw(_ call: UInt64, from name: ExactText) -> Bool { queues[name]?.waiters.remove(call) != nil }

    func serve(_ queue: DeliveryQueue) {
        guard var consumer = state[queue.name] else { return }
        queue.skip(through: max(state.unreadAfter(consumer), log.keptAfter))
        dropUnavailable(queue)
        if let recipient = consumer.settings.deadTo { moveDead(of: queue, to: recipient) }
        if queue.checksHold { releaseHold(of: consumer, queue) }
        let hadWaiters = !queue.waiters.isEmpty
        while let (call, waiter) = queue.waiters.first {
            guard !batch.isFull else { return queues.wake(queue) }
            guard let messages = select(for: waiter, state.withCounts(consumer), queue) else { return }
            guard !messages.isEmpty else { break }
            queue.waiters.remove(call)
            let leased = lease(messages, to: &consumer, for: waiter.duration)
            batch.replies.append((call, .success(.leased(leased))))
        }
        emptyLeases += queue.overdue.filter { queue.waiters.remove($0) != nil }
        queue.overdue = []
        if queues.usage.isExceeded, queue.byteCount > 0, !queue.isReading {
            queue.clearCache()
        } else if hadWaiters, queue.isBehind, queue.unread.count < queue.prefetch / 2, queue.mayPrefetch {
            readUnread(for: queue)
        }
    }

    private func dropUnavailable(_ queue: DeliveryQueue) {
        while let first = queue.unread.first, first.hasExpired(at: now) || state.deleted.contains(first.id) {
            _ = queue.removeFirst()
        }
    }

    /// Takes the available messages with the lowest ids. Returns nil if they must be read first.
    private func select(for waiter: DeliveryQueue.Waiter, _ consumer: Consumer, _ queue: DeliveryQueue) -> [Message]? {
        let (settings, counts) = (consumer.settings, consumer.counts)
        let wanted = min(waiter.max, settings.leasedMax - counts.leased)
        guard !settings.paused, wanted > 0 else { return [] }
        var (messages, bytes) = ([Message](), 0)
        for id in retries(of: consumer, limit: wanted) where bytes < ConsumerLimits.leaseBytesMax {
            guard let message = queue.loaded[id] else {
                guard messages.isEmpty || !queues.usage.isExceeded else { return messages }
                guard !queue.isReading else { return nil }
                let ids = retries(of: consumer, limit: queue.mayPrefetch ? max(wanted, queue.prefetch) : wanted)
                read(.ids(ids.filter { queue.loaded[$0] == nil }), for: queue)
                return nil
            }
            messages.append(message)
            bytes += message.cachedBytes
        }
        let isBlocked = settings.ordered && counts.waiting > 0 || isStateExhausted
        var new = isBlocked ? 0 : min(wanted - messages.count, ConsumerLimits.openMax - counts.total)
        let canFill =
            queue.scanned < waiter.horizon && queue.byteCount < ConsumerLimits.leaseBytesMax && !queues.usage.isExceeded
        if queue.unread.count < new, queue.isBehind, canFill || messages.isEmpty && queue.unread.isEmpty {
            readUnread(for: queue)
            return nil
        }
        while new > 0, bytes < ConsumerLimits.leaseBytesMax, !queue.unread.isEmpty {
            let message = queue.removeFirst()
            messages.append(message)
            (new, bytes) = (new - 1, bytes + message.cachedBytes)
            dropUnavailable(queue)
        }
        return messages
    }

    /// The first waiting messages that may be leased again.
    private func retries(of consumer: Consumer, limit: Int) -> [UInt64] {
        guard consumer.counts.waiting > 0, let ready = index.ready[consumer.name] else { return [] }
        guard consumer.settings.ordered, consumer.counts.waiting > 1 else { return Array(ready.ids().prefix(limit)) }
        // After a redrive, several messages wait. None may overtake the first.
        let first = state.open[consumer.name]?.byID.first { $0.value.state == .waiting }?.key
        return first.map { ready.contains($0) ? [$0] : [] } ?? []
    }

    private func lease(_ messages: [Message], to consumer: inout Consumer, for duration: Duration?) -> [LeasedMessage] {
        let (name, after) = (consumer.name, consumer.after)
        let (stamp, until) = (stamp(), now.adding(duration ?? consumer.settings.lease))
        let opened = messages.map { message in
            let previous = message.id > after ? nil : state.open[name]?.byID[message.id]
            return OpenMessage(
                id: message.id,
                state: .leased,
                attempt: (previous?.attempt ?? 0) + 1,
                stamp: stamp,
                since: now,
                until: until,
                expires: message.expires,
                reason: previous?.reason
            )
        }
        write(.open(name, opened))
        if let last = messages.last?.id, last > after {
            write(.advance(name, to: last, gap: isPassedByRetention(consumer)))
            consumer.after = last
        }
        return zip(opened, messages).map {
            LeasedMessage(lease: Lease(id: $0.id, stamp: stamp), attempt: $0.attempt, until: until, message: $1)
        }
    }

    private func isPassedByRetention(_ consumer: Consumer) -> Bool {
        log.hasRetentionPolicy && state.unreadAfter(consumer) < log.lastRemoved
    }

    /// Closes dead messages and sends their copies, in the same batch.
    private func moveDead(of queue: DeliveryQueue, to recipient: ExactText) {
        guard let dead = index.dead[queue.name] else { return }
        queue.wasUsed = true
        let ids = Array(dead.ids().prefix(100))
        // A dead-letter queue usually keeps messages longer than its source, so that an operator can inspect them.
        let retention = Expiry.after(state[recipient]?.settings.retentionPeriod ?? .zero)
        for id in ids {
            guard !batch.isFull else { return queues.wake(queue) }
            guard let message = queue.loaded[id] else {
                return read(.ids(ids.filter { $0 >= id && queue.loaded[$0] == nil }), for: queue)
            }
            guard hasSpace(batch.byteCount + message.cachedBytes) else { return }
            var copy = Draft(sender: message.sender, recipient: recipient.text, content: message.content)
            copy.expires = message.expires.map { .at(max($0, retention.moment(since: message.timestamp))) }
            copy.isJSON = message.isJSON
            copy.attributes = message.attributes
            batch.send([Command.unstampedPayload(of: copy)])
            write(.close(queue.name, [id], isAck: false))
        }
    }

    /// Lets retention remove everything before the consumer's first unread message.
    private func releaseHold(of consumer: Consumer, _ queue: DeliveryQueue) {
        guard !queue.unread.isEmpty || !queue.isBehind else { return readUnread(for: queue) }
        queue.checksHold = false
        let last = queue.unread.first.map { $0.id - 1 } ?? log.lastMessage
        guard last > state.unreadAfter(consumer) else { return }
        if isPassedByRetention(consumer) { write(.advance(consumer.name, to: consumer.after, gap: true)) }
        write(.release(consumer.name, through: last))
    }
}
