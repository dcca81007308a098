import DequeModule
package import Messaging

// Decides clients' requests. Each is validated completely before it changes anything.
extension ConsumerDispatcher {
    /// Decides a validated request, and returns whether it was accepted. The reply is in the next batch, except that
    /// a lease request waits for messages, and a redrive of all messages takes several turns.
    package func decide(_ request: ConsumerRequest, key: IdempotencyKey? = nil, for call: UInt64) -> Bool {
        do {
            if let result = try result(of: request, key, call) { batch.replies.append((call, .success(result))) }
            return true
        } catch {
            batch.replies.append((call, .failure(error)))
            return false
        }
    }

    /// Whether the request may be a retry of a stored one. A request that acknowledges unhandled messages is no retry.
    package func mayBeRetry(_ request: ConsumerRequest) -> Bool {
        guard case .consumer(let name, let operation, let isVisible) = request, let consumer = state[name],
            isVisible?(consumer.settings.filter) ?? true
        else { return true }
        switch operation {
        case .ack(let leases, _): return leases.allSatisfy { state.open[name]?[$0.id]?.stamp != $0.stamp }
        case .ackThrough(let id, _, _): return id <= consumer.after
        case .scheduling(_, let ack): return mayBeRetry(.consumer(name, ack, visible: isVisible))
        default: return true
        }
    }

    /// Returns nil if the result is determined later.
    private func result(of request: ConsumerRequest, _ key: IdempotencyKey?, _ call: UInt64) throws(ConsumerError)
        -> ConsumerResult?
    {
        switch request {
        case .consumer(let name, let operation, let isVisible):
            guard let consumer = self[name] else {
                guard case .set(let start, let update) = operation else { throw .noSuchConsumer }
                let settings = try update(nil).get()
                let after = try resolve(start, for: settings)
                let created = Consumer(name: name, created: environment.stamp(), settings: settings, after: after)
                return try define(created, nil)
            }
            guard isVisible?(consumer.settings.filter) ?? true else { throw .noSuchConsumer }
            return try perform(operation, on: consumer, key: key, call)
        case .schedule(let drafts):
            batch.schedule(try schedules(for: drafts), key: key, isLogged: writesFourthFormat, for: call)
            return nil
        case .cancelScheduled(let number):
            guard state.schedules.contains(number) else { throw .noSuchMessage }
            write(.unschedule([number]))
        case .cancelSchedules(let numbers):
            let pending: [UInt64] = Set(numbers).sorted().filter(state.schedules.contains)
            if !pending.isEmpty { write(.unschedule(pending)) }
            return .count(pending.count)
        case .recurring(let request): return try decide(request)
        case .hook(let name, let update): return try decide(hook: name, update)
        case .deleteMessage(let id):
            guard id <= lastIndex else { throw .noSuchMessage }
            guard isStored(id) else { break }
            guard state.hasSpaceForDeletion else { throw .stateFull }
            delete(id)
        }
        return .done
    }

    func isStored(_ id: UInt64) -> Bool {
        log.contents.mayHold(id) && !state.deleted.contains(id) && !isBeingRemoved(id)
    }

    func delete(_ id: UInt64) {
        write(.deleteMessage(id))
        let holders = state.open.compactMap { $0.value[id] == nil ? nil : $0.key }
        for name in holders { write(.close(name, [id], isAck: false)) }
    }

    /// Checks that the drafts can be scheduled, and changes nothing.
    private func schedules(for drafts: [(draft: Draft, deliver: Expiry)]) throws(ConsumerError) -> [Schedule] {
        // If two clocks disagree, start the delay at the later time, so that the delay is never too short.
        let start = latestNow
        let schedules = drafts.map { Schedule($0.draft, due: $0.deliver.moment(since: start)) }
        let bytes = PendingBatch.stateBytes(of: schedules, isLogged: writesFourthFormat)
        for ((draft, _), schedule) in zip(drafts, schedules) {
            guard schedule.due <= start.adding(ConsumerLimits.delayMax) else {
                throw .invalid(field: "deliver", rule: "must be within \(ConsumerLimits.delayMax.shortForm)")
            }
            if case .at(let end) = draft.expires, end <= schedule.due {
                throw .invalid(field: "expires", rule: "must be later than deliver")
            }
            guard state.hasSpace(forSchedules: batch.scheduleBytes + bytes, to: draft.recipient) else {
                throw .schedulesFull(recipient: draft.recipient)
            }
        }
        try requireStateSpace(bytes)
        return schedules
    }

    private func perform(_ operation: ConsumerOperation, on consumer: Consumer, key: IdempotencyKey?, _ call: UInt64)
        throws(ConsumerError) -> ConsumerResult?
    {
        let name = consumer.name
        switch operation {
        case .set(_, let update):
            var changed = consumer
            changed.settings = try update(consumer.settings).get()
            return try define(changed, consumer.settings)
        case .remove:
            write(.remove(name))
            guard let queue = queues[name] else { break }
            batch.replies += queue.takeWaiters().map { ($0, .failure(.noSuchConsumer)) }
            queues.remove { $0 === queue }
        case .seek(let position): write(.seek(name, after: try resolve(position, for: consumer.settings)))
        case .purge(let numbers):
            // Seek to the last log index, which includes scheduled messages that are delivered but not yet applied.
            write(.seek(name, after: lastIndex))
            if !numbers.isEmpty { write(.unschedule(numbers)) }
        case .lease(let max, let duration, let wait):
            let queue = activate(consumer)
            queue.hasWorkers = true
            queue.waiters.set(call, DeliveryQueue.Waiter(max: max, duration: duration, horizon: log.lastMessage))
            queue.prefetch = min(queue.prefetch + 2 * max, 2 * ConsumerLimits.batchMax)
            queue.groupBatch = min(max, consumer.settings.maxBatchPerGroup ?? 1)
            if wait <= .zero { queue.overdue.append(call) }
            return nil
        case .ack(let leases, let payloads):
            // A repeated ack succeeds, unless it carries messages to send, which would be stored twice.
            try acknowledge(leases, of: consumer, closedThrough: payloads.isEmpty ? frontier(of: consumer) : 0)
            return send(payloads, call)
        case .ackThrough(let through, let from, let payloads):
            try acknowledge(through: through, from: from, of: consumer)
            return send(payloads, call)
        case .scheduling(let drafts, let ack):
            // As with `send`, a repeated ack must fail, or the drafts would be scheduled twice.
            if case .ack(let leases, _) = ack { _ = try holders(of: leases, consumer, closedThrough: 0) }
            let schedules: [Schedule] = try schedules(for: drafts)
            _ = try perform(ack, on: consumer, key: nil, call)
            batch.schedule(schedules, key: key, isLogged: writesFourthFormat, for: call)
            return nil
        case .nack(let leases, let delay, let reason, let dead):
            let messages = try holders(of: leases, consumer).compactMap {
                rejected($0, of: consumer, reason: reason, delay: delay, isDead: dead)
            }
            if !messages.isEmpty { write(.open(name, messages)) }
        case .release(let leases, let delay, let reason):
            let messages = try holders(of: leases, consumer).filter { $0.state == .leased }
            let waiting = messages.map { released($0, of: name, reason: reason, delay: delay) }
            if !waiting.isEmpty { write(.open(name, waiting)) }
        case .extend(let leases, let duration): return try extend(leases, of: consumer, by: duration)
        case .redriveMoved(let copies, let discard, let readAt):
            guard !copies.contains(where: { wasCarried($0.id, after: readAt) }) else { throw .outdatedRead }
            return .count(try redriveMoved(copies, of: consumer, discard: discard))
        case .redrive(let ids?, let discard): return .count(redrive(Set(ids).sorted(), of: name, discard: discard))
        case .redrive(nil, let discard):
            redrives.append(Redrive(call: call, consumer: name, discard: discard))
            return nil
        case .sendOnce(let messages): return .stored(try sendOnce(messages, to: name))
        case .startMove(let definition): return .moveTask(try startMove(definition, of: consumer))
        case .cancelMove(let id): return .moveTask(try cancelMove(id, of: name))
        }
        return .done
    }

    private func acknowledge(_ leases: [Lease], of consumer: Consumer, closedThrough: UInt64) throws(ConsumerError) {
        // A batch that has timed out is delivered again as a whole, so its leases are over.
        let messages = try holders(of: leases, consumer, closedThrough: closedThrough) {
            $0.state == .leased || consumer.settings.maxBatchPerGroup == nil
        }
        if !messages.isEmpty { write(.close(consumer.name, messages.map(\.id), isAck: true)) }
    }

    private func acknowledge(through: UInt64, from: UInt64?, of consumer: Consumer) throws(ConsumerError) {
        let name: ExactText = consumer.name
        try requireAssigned(through, "through")
        // Skip past removed messages to clear the gap, unless the client tracks its exact position with `from`.
        let removed = log.contents.forgottenThrough(matching: consumer.settings.filter)
        let id = from == nil && log.hasRetentionPolicy ? max(through, removed) : through
        guard from == nil || from == consumer.after else { throw .positionDiffers(after: consumer.after) }
        let closesAny = (state.open[name]?.firstID ?? .max) <= id
        if id > consumer.after || closesAny || consumer.gap { write(.ackThrough(name, id)) }
        if let queue = queues[name], queue.lanes.count > 0 || !queue.lanes.isRestored {
            queue.restart(from: state.lanes[name])
        }
    }

    private func extend(_ leases: [Lease], of consumer: Consumer, by duration: Duration?) throws(ConsumerError)
        -> ConsumerResult
    {
        let until = now.adding(duration ?? consumer.settings.lease)
        // A worker can renew a timed-out lease only while the consumer and the group are below their limits.
        var slots = consumer.settings.maxLeased - consumer.counts.leased
        var resumed: [ExactText: Int] = [:]
        let messages = try holders(of: leases, consumer) { message in
            guard isResumable(message), consumer.settings.maxBatchPerGroup == nil else {
                return message.state == .leased
            }
            let group: ExactText = message.lane.group
            defer { resumed[group, default: 0] += 1 }
            slots -= 1
            return slots >= 0 && !isBlocked(group, of: consumer, before: 0, planned: resumed[group] ?? 0)
        }
        let extended = messages.map { counted($0).entering(.leased, at: now, until: until) }
        if !extended.isEmpty { write(.open(consumer.name, extended)) }
        return .extended(until: until)
    }

    private func send(_ payloads: [[UInt8]], _ call: UInt64) -> ConsumerResult? {
        guard !payloads.isEmpty else { return .done }
        batch.send(payloads, for: call)
        return nil
    }

    private func define(_ consumer: Consumer, _ previous: ConsumerSettings?) throws(ConsumerError) -> ConsumerResult {
        let settings = consumer.settings
        if let previous, previous.filter != settings.filter { throw .consumerDiffers(previous) }
        try settings.validate()
        if !writesFourthFormat, let setting = settings.settingOfFourthFormat {
            throw .invalid(field: setting, rule: "requires data format 4; upgrade every node")
        }
        if settings.isMonitored, previous?.isMonitored != true, state.monitored.count >= ConsumerLimits.monitoredMax {
            throw .invalid(
                field: settings.keep ? "keep" : "push",
                rule: "exceeds the limit of \(ConsumerLimits.monitoredMax) consumers with keep or push; remove one"
            )
        }
        if settings != previous {
            // When the state is full, allow only updates that don't grow it, so that an operator can drain consumers.
            if previous.map({ settings.variableBytes > $0.variableBytes }) ?? true { try requireStateSpace() }
            write(.define(consumer))
            if let previous, settings.dropsText(of: previous) { requestErasure() }
        }
        let blocking = { (settings: ConsumerSettings) in (settings.ordered, settings.groupLimit, settings.delay) }
        if let previous, blocking(previous) != blocking(settings) {
            index.unblockAll(of: consumer.name)
            queues[consumer.name]?.restart(from: state.lanes[consumer.name])
        }
        return .consumer(ConsumerSnapshot(state, log: log)[consumer.name] ?? consumer, isNew: previous == nil)
    }

    /// The distinct open messages that these leases refer to. Throws if any lease is no longer valid.
    ///
    /// - Parameter closedThrough: the lease of a closed message up to this id is skipped instead of lost. By default,
    ///   that covers what retention has removed, so that the handler of such a message can finish.
    private func holders(
        of leases: [Lease],
        _ consumer: Consumer,
        closedThrough: UInt64? = nil,
        where isUsable: (OpenMessage) -> Bool = { _ in true }
    ) throws(ConsumerError) -> [OpenMessage] {
        let open = state.open[consumer.name]
        let removed = max(log.emptyThrough, log.contents.lastRemoved(matching: consumer.settings.filter))
        let closedThrough = closedThrough ?? min(frontier(of: consumer), removed)
        var messages: [OpenMessage] = []
        var lost: [Lease] = []
        var seen: Set<Lease> = []
        for lease in leases where leases.count == 1 || seen.insert(lease).inserted {
            if let message = open?[lease.id] {
                let isValid = message.stamp == lease.stamp && isUsable(message)
                if isValid { messages.append(message) } else { lost.append(lease) }
            } else if lease.id > closedThrough || state.moved[consumer.name]?.contains(lease.id) == true {
                lost.append(lease)
            }
        }
        guard lost.isEmpty else { throw .leaseLost(lost) }
        return messages
    }

    /// Resolves a position to an id. It skips messages that retention removed, so that no gap is reported.
    private func resolve(_ position: ConsumerOperation.Position, for settings: ConsumerSettings) throws(ConsumerError)
        -> UInt64
    {
        guard case .after(let id) = position else { return log.lastMessage }
        try requireAssigned(id, "after")
        return max(id, log.contents.forgottenThrough(matching: settings.filter))
    }

    private func requireAssigned(_ id: UInt64, _ field: String) throws(ConsumerError) {
        guard id > lastIndex else { return }
        throw .invalid(field: field, rule: "is an id that is not assigned yet; the last message is \(log.lastMessage)")
    }

    func requireStateSpace(_ bytes: Int = 0) throws(ConsumerError) {
        guard state.encodedSize + batch.byteCount + bytes < ConsumerLimits.stateBytesMax else { throw .stateFull }
    }
}
