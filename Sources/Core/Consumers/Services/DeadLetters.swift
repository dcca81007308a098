import DequeModule
package import TandemBroker
import TandemCollections

/// Retries dead letters, moves them to `deadTo`, and returns them from there.
final class DeadLetters: DispatcherPart {
    /// The progress of a redrive of all dead messages. It takes several turns, so that it does not delay heartbeats.
    private struct Redrive {
        var call: UInt64
        var consumer: ExactText
        var discard: Bool
        var after: UInt64 = 0
        var count = 0
    }

    private var redrives: Deque<Redrive> = []
    /// With many `keep` consumers, its result may be that of the previous sweep, which only delays a move.
    private var holdSearch = HoldSearch()
    private var hasSearchedInTurn = false
    private var checksCopies = false
    private(set) var copiedBytes = CopiedBytes()

    private let tracker: OpenTracker
    private let prefetcher: Prefetcher
    private let removals: Removals

    init(_ tracker: OpenTracker, _ prefetcher: Prefetcher, _ removals: Removals) {
        self.tracker = tracker
        self.prefetcher = prefetcher
        self.removals = removals
        super.init(tracker.context)
    }

    func beginTurn() { hasSearchedInTurn = false }

    private func searchHold() {
        guard !hasSearchedInTurn else { return }
        hasSearchedInTurn = true
        holdSearch.advance(in: context.state)
    }

    private func deadIDs(of name: ExactText, after: UInt64 = 0, limit: Int) -> [UInt64] {
        let detailed = Array((tracker.index.dead[name] ?? IDSet()).ids(after: after).prefix(limit))
        let packed = context.state.open[name]?.packed.ids(.dead, after: after, limit: limit) ?? []
        return Array((detailed + packed).sorted().prefix(limit))
    }

    func redriveAll(of name: ExactText, discard: Bool, for call: UInt64) {
        redrives.append(Redrive(call: call, consumer: name, discard: discard))
    }

    override var hasWork: Bool { !redrives.isEmpty || holdSearch.isRunning || checksCopies }

    override func sweep() { checksCopies = firstLostCopy != nil }

    private var firstLostCopy: MovedCopy? {
        guard let next = context.state.history.copies.ends.first?.key,
            let moved = context.state.history.copies.byID[next.id]
        else { return nil }
        return context.hasExpired(moved.end) ? moved : nil
    }

    /// Counts the copies in `deadTo` that have expired, or that retention has removed.
    private func countLostCopies() {
        for _ in 0..<Self.stepsPerTurn {
            guard !context.batch.isFull, let lost = firstLostCopy else { break }
            context.remember(.forgetCopy(lost.id))
            // The name of a removed consumer must not return to the log after its erasure.
            if context[lost.source] != nil { context.countMoves(Departures(movedLost: 1), for: lost.source) }
        }
        sweep()
    }

    override func advance() {
        if holdSearch.isRunning { searchHold() }
        if checksCopies { countLostCopies() }
        guard var next = redrives.popFirst() else { return }
        let ids = deadIDs(of: next.consumer, after: next.after, limit: Self.stepsPerTurn)
        next.count += redrive(ids, of: next.consumer, discard: next.discard)
        if ids.count == Self.stepsPerTurn, let last = ids.last {
            next.after = last
            redrives.append(next)
        } else {
            context.batch.replies.append((next.call, .success(.count(next.count))))
        }
    }

    /// Makes messages available now, and resets the attempts of dead ones. Returns how many were dead or waiting.
    func redrive(_ ids: [UInt64], of name: ExactText, discard: Bool) -> Int {
        let retried = ids.compactMap { id -> OpenMessage? in
            guard var message = context.state.open[name]?[id], message.state != .leased else { return nil }
            // Discard only dead messages. An operator's list may be out of date, and include a job that will be
            // retried.
            guard message.state == .dead || !discard else { return nil }
            if message.state == .dead {
                message.attempt = 0
                message.stamp = .zero
                message.reason = nil
                message.storedStart = nil
                message.worker = nil
            }
            return message.entering(.waiting, at: now, until: now)
        }
        let packed = retried.map(\.id).filter { context.state.open[name]?.detailed[$0] == nil }
        if discard { tracker.close(retried.map(\.id), of: name) } else { tracker.update(retried, of: name) }
        if discard { context.count(Departures(discarded: UInt64(retried.count)), for: name) }
        if discard { context.recordExit(of: retried.map(\.id), from: name, as: .discarded) }
        if !discard, !packed.isEmpty { tracker.pack(packed, of: name) }
        return retried.count
    }

    /// Moves the queue's dead letters to `deadTo`. With `movesDeadOnLease`, only a lease request starts that.
    func serve(_ queue: DeliveryQueue, of consumer: Consumer) {
        let isLeasing = queue.isMovingDead || !queue.waiters.isEmpty
        guard let recipient = consumer.settings.deadTo, isLeasing || !consumer.settings.movesDeadOnLease else { return }
        // An SQS queue starts empty, so a dead-letter queue that is created later would never get the copies.
        guard !consumer.settings.movesDeadOnLease || hasQueue(recipient) else { return }
        moveDead(of: queue, to: recipient)
        queue.isMovingDead = exist(in: queue)
    }

    private func hasQueue(_ recipient: ExactText) -> Bool {
        context[recipient] != nil || RecipientClaims(context.state).keepConsumerMayReceive(recipient, byName: true)
    }

    func exist(in queue: DeliveryQueue) -> Bool { tracker.hasDeadLetters(queue.name) }

    /// Moves dead messages to `recipient`: closes each one and sends a copy of it, in one atomic batch.
    private func moveDead(of queue: DeliveryQueue, to recipient: ExactText) {
        guard exist(in: queue) else { return }
        queue.wasUsed = true
        let ids = deadIDs(of: queue.name, limit: 100)
        // Use the dead-letter queue's own retention period, which is usually longer than its source's.
        let target = context.state[recipient]?.settings
        let retention = Expiry.after(target?.retentionPeriod ?? .zero)
        // As in SQS, the period starts again in a FIFO queue.
        let restart = target?.retentionPeriod != nil && target?.ordered == true ? now : nil
        var moved: [UInt64] = []
        // Whether the message blocks retention. Only moving such a message may use the reserved disk space.
        func holdsRetention(_ id: UInt64) -> Bool {
            guard context.state.keepHolds[queue.name] != nil, let open = context.state.open[queue.name] else {
                return false
            }
            searchHold()
            let isFirstOpen = open.ids(limit: moved.count + 1).last == id
            return isFirstOpen && holdSearch.found.map { $0 + 1 } == open.firstID
        }
        for id in ids {
            guard !context.batch.isFull else {
                queues.wake(queue)
                break
            }
            guard let message = queue.cache.loaded[id], let open = context.state.open[queue.name]?[id] else {
                prefetcher.read(.ids(ids.filter { $0 >= id && queue.cache.loaded[$0] == nil }), for: queue)
                break
            }
            let bytes = message.approximateBytes
            let fits = context.hasSpace(for: bytes)
            guard fits || (holdsRetention(id) && context.hasSpace(for: bytes, usingReserve: true)) else { break }
            var copy = Draft(copying: message)
            copy.recipient = recipient.text
            let expires = message.expires.map { max($0, retention.moment(since: restart ?? message.timestamp)) }
            copy.expires = expires.map(Expiry.at)
            copy.dead = DeadLetter(
                consumer: queue.name.text,
                id: id,
                recipient: message.recipient,
                attempts: open.attempt,
                reason: open.visibleReason
            )
            copy.dead?.scheduled = message.scheduled
            copy.earlierOrigins = Array(message.origins.prefix(JobOrigin.countMax))
            let copyID = context.nextMessageID
            let watched = MovedCopy(id: copyID, source: queue.name, recipient: recipient, end: expires ?? .latest)
            context.remember(.watchCopy(watched))
            context.batch.send([Command.unstampedPayload(of: copy)])
            moved.append(id)
            copiedBytes.add(bytes, of: queue.name)
        }
        guard !moved.isEmpty else { return }
        tracker.close(moved, of: queue.name)
        context.write(.moved(queue.name, moved))
        context.countMoves(Departures(moved: UInt64(moved.count)), for: queue.name)
    }

    /// Returns moved dead letters to their recipient, atomically deleting each copy. Returns the number deleted.
    func redriveMoved(_ copies: [Message], readAt: UInt64, of consumer: Consumer, discard: Bool) throws(ConsumerError)
        -> Int
    {
        guard !copies.contains(where: { removals.wasCarried($0.id, after: readAt) }) else { throw .outdatedRead }
        // A returned copy has a new id, so it would count as its group's latest message.
        guard discard || !consumer.settings.collapse else {
            let cause = "can't be used with collapse, because an old job would replace a newer one"
            throw .invalid(field: "moved", rule: "\(cause); send the job again with its current content")
        }
        try context.environment.deletions.requireSpace(in: context.state)
        var count = 0
        for copy in copies where consumer.mayRedrive(copy, in: context.state) && removals.isStored(copy.id) {
            removals.delete(copy.id, copy.envelope)
            count += 1
            guard !discard, let origin = copy.dead else { continue }
            var draft = Draft(copying: copy)
            draft.recipient = origin.recipient
            // Workers store a job's result under `scheduled`, where its sender looks for it.
            let senderID = origin.scheduled ?? origin.id
            draft.scheduled = senderID
            draft.earlierOrigins = copy.extras.fields.earlierOrigins
            context.remember(.link(context.nextMessageID, job: senderID))
            context.batch.send([Command.unstampedPayload(of: draft)])
        }
        return count
    }
}

extension Consumer {
    /// Whether the message is a dead letter that this consumer moved to `deadTo`.
    package func hasMoved(_ message: Message) -> Bool {
        guard let origin = message.dead else { return false }
        return ExactText(origin.consumer) == name && filter.everIncludes(recipient: origin.recipient)
    }

    /// Whether the consumer has moved the dead letter, or has replaced the one that did and has the same `deadTo`.
    package func mayRedrive(_ copy: Message, in state: ConsumerState) -> Bool {
        guard let origin = copy.dead else { return false }
        guard !hasMoved(copy) else { return true }
        var job = copy.envelope
        job.recipient = origin.recipient
        // With fan-out, this consumer has had its own job for the original.
        let isAfterStart = filter.period(of: origin.id) != nil || origin.id > start ?? 0
        if isAfterStart, filter.matches(job, id: origin.id) { return false }
        let isOrphan = state.table[ExactText(origin.consumer)]?.filter.matches(job, id: .max) != true
        return isOrphan && settings.deadTo == ExactText(copy.recipient) && filter.matches(job, id: .max)
    }
}
