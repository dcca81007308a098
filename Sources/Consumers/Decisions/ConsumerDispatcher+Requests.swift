import DequeModule
package import Messaging

// Clients' requests. Each one is checked completely before its first change.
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

    /// False if the request acknowledges unhandled messages, so that it can't be the retry of a stored request.
    package func mayBeRetry(_ request: ConsumerRequest) -> Bool {
        guard case .consumer(let name, let operation, let recipients) = request, let consumer = state[name],
            consumer.isVisible(to: recipients)
        else { return true }
        switch operation {
        case .ack(let leases, _): return leases.allSatisfy { state.open[name]?.byID[$0.id]?.stamp != $0.stamp }
        case .ackThrough(let id, _, _): return id <= consumer.after
        default: return true
        }
    }

    /// Returns nil if the result is determined later.
    private func result(of request: ConsumerRequest, _ key: IdempotencyKey?, _ call: UInt64) throws(ConsumerError)
        -> ConsumerResult?
    {
        switch request {
        case .consumer(let name, let operation, let recipients):
            guard let consumer = state[name] else {
                guard case .set(let start, let update) = operation else { throw .noSuchConsumer }
                let (after, settings) = try (resolve(start), update(nil).get())
                return try define(Consumer(name: name, created: stamp(), settings: settings, after: after), nil)
            }
            guard consumer.isVisible(to: recipients) else { throw .noSuchConsumer }
            return try perform(operation, on: consumer, call)
        case .schedule(let drafts):
            let schedules = drafts.map { Schedule($0.draft, due: $0.deliver.moment(since: now)) }
            guard schedules.allSatisfy({ $0.due <= now.adding(ConsumerLimits.delayMax) }) else {
                throw .invalid(field: "deliver", rule: "must be within \(ConsumerLimits.delayMax.shortForm)")
            }
            try requireStateSpace(schedules.reduce(0) { $0 + $1.encodedSize })
            batch.schedule(schedules, key: key, for: call)
            return nil
        case .cancelScheduled(let number):
            guard state.schedules[number] != nil else { throw .noSuchMessage }
            write(.unschedule([number]))
        case .deleteMessage(let id):
            guard id <= lastIndex else { throw .noSuchMessage }
            guard id > log.keptAfter, !state.deleted.contains(id) else { break }
            try requireStateSpace()
            write(.deleteMessage(id))
            let holders = state.open.compactMap { $0.value.byID[id] == nil ? nil : $0.key }
            for name in holders { write(.close(name, [id], isAck: false)) }
        }
        return .done
    }

    private func perform(_ operation: ConsumerOperation, on consumer: Consumer, _ call: UInt64) throws(ConsumerError)
        -> ConsumerResult?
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
        case .seek(let position): write(.seek(name, after: try resolve(position)))
        case .purge:
            // Includes scheduled messages that are delivered but not yet applied.
            write(.seek(name, after: lastIndex))
            let filter = consumer.settings.filter
            write(.unschedule(state.schedules.compactMap { $0.value.matches(filter) ? $0.key : nil }))
        case .lease(let max, let duration, let wait):
            let queue = queues.activate(consumer, lastMessage: log.lastMessage)
            queue.waiters.set(call, DeliveryQueue.Waiter(max: max, duration: duration, horizon: log.lastMessage))
            queue.prefetch = min(queue.prefetch + 2 * max, 2 * ConsumerLimits.batchMax)
            if wait <= .zero { queue.overdue.append(call) }
            return nil
        case .ack(let leases, let payloads):
            let messages = try holders(of: leases, consumer, allowsHandled: payloads.isEmpty)
            if !messages.isEmpty { write(.close(name, messages.map(\.id), isAck: true)) }
            return send(payloads, call)
        case .ackThrough(let through, let from, let payloads):
            try requireAssigned(through, "through")
            // Passing the removed messages clears the gap, but a client that uses `from` tracks the exact position.
            let id = from == nil && log.hasRetentionPolicy ? max(through, log.lastRemoved) : through
            guard from == nil || from == consumer.after else { throw .positionDiffers(after: consumer.after) }
            let closesAny = state.open[name]?.byID.first?.key ?? .max <= id
            if id > consumer.after || closesAny || consumer.gap { write(.ackThrough(name, id)) }
            return send(payloads, call)
        case .nack(let leases, let delay, let reason, let dead):
            let messages = try holders(of: leases, consumer)
                .filter { $0.state == .leased || $0.state == .waiting && (dead || delay != nil) }
                .map { failed($0, consumer.settings, reason: reason, delay: delay, isDead: dead) }
            if !messages.isEmpty { write(.open(name, messages)) }
        case .extend(let leases, let duration):
            let until = now.adding(duration ?? consumer.settings.lease)
            // Leases run out during an outage. A worker keeps its job unless others have taken its place.
            var slots = consumer.settings.leasedMax - consumer.counts.leased
            let messages = try holders(of: leases, consumer) { message in
                guard message.state == .waiting, message.reason == Self.timeoutReason else {
                    return message.state == .leased
                }
                slots -= 1
                return slots >= 0
            }
            write(.open(name, messages.map { $0.entering(.leased, at: now, until: until) }))
            return .extended(until: until)
        case .redrive(let ids?, let discard): return .count(redrive(Set(ids).sorted(), of: name, discard: discard))
        case .redrive(nil, let discard):
            redrives.append(Redrive(call: call, consumer: name, discard: discard))
            return nil
        }
        return .done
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
        if settings.isMonitored, previous?.isMonitored != true, state.monitored.count >= ConsumerLimits.monitoredMax {
            throw .invalid(
                field: settings.keep ? "keep" : "push",
                rule: "exceeds the limit of \(ConsumerLimits.monitoredMax) consumers with keep or push; remove one"
            )
        }
        if settings != previous {
            // Existing consumers stay configurable, so that an operator can drain them.
            if previous == nil || isStateExhausted { try requireStateSpace() }
            write(.define(consumer))
        }
        return .consumer(ConsumerSnapshot(state, log: log)[consumer.name] ?? consumer, isNew: previous == nil)
    }

    /// The open messages that the leases are valid for. Throws if any lease is lost.
    private func holders(
        of leases: [Lease],
        _ consumer: Consumer,
        allowsHandled: Bool = false,
        where isUsable: (OpenMessage) -> Bool = { _ in true }
    ) throws(ConsumerError) -> [OpenMessage] {
        let open = state.open[consumer.name]?.byID
        var (messages, lost) = ([OpenMessage](), [Lease]())
        for lease in leases {
            if let message = open?[lease.id] {
                let isValid = message.stamp == lease.stamp && isUsable(message)
                if isValid { messages.append(message) } else { lost.append(lease) }
            } else if !allowsHandled || lease.id > consumer.after {
                lost.append(lease)
            }
        }
        guard lost.isEmpty else { throw .leaseLost(lost) }
        return messages
    }

    /// A position never starts before the removed messages, which would report a gap at once.
    private func resolve(_ position: ConsumerOperation.Position) throws(ConsumerError) -> UInt64 {
        guard case .after(let id) = position else { return log.lastMessage }
        try requireAssigned(id, "after")
        return max(id, log.lastRemoved)
    }

    private func requireAssigned(_ id: UInt64, _ field: String) throws(ConsumerError) {
        guard id > lastIndex else { return }
        throw .invalid(field: field, rule: "is an id that is not assigned yet; the last message is \(log.lastMessage)")
    }

    private func requireStateSpace(_ bytes: Int = 0) throws(ConsumerError) {
        guard state.encodedSize + batch.byteCount + bytes < ConsumerLimits.stateBytesMax else { throw .stateFull }
    }

    var isStateExhausted: Bool { state.encodedSize >= ConsumerLimits.stateBytesHardMax }
}

extension Consumer {
    fileprivate func isVisible(to recipients: [ExactText]?) -> Bool {
        recipients?.contains { $0 == settings.recipient } ?? true
    }
}
