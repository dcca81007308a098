import Messaging
import TandemCoding

/// Grants leases, and decides the requests of the workers that hold them.
struct Leases {
    let tracker: OpenTracker
    let attempts: Attempts
    let limits: GroupLimits

    private var context: DispatchContext { limits.context }
    private var now: Timestamp { context.now }

    func lease(_ messages: [Message], to consumer: Consumer, for duration: Duration?, worker: String? = nil)
        -> [LeasedMessage]
    {
        let name = consumer.name
        let frontier = context.frontier(of: consumer)
        let stamp = context.environment.stamp()
        let until = now.adding(duration ?? consumer.settings.lease)
        let worker = context.allows(.runningJobs) ? worker : nil
        let limit = consumer.settings.timeout.map(now.adding)
        var deliveries: [LeasedMessage] = []
        let opened = messages.map { message in
            let previous = message.id > frontier ? nil : context.state.open[name]?[message.id]
            let lease = Lease(id: message.id, stamp: stamp)
            let attempt = (previous?.attempt ?? 0) + 1
            deliveries.append(LeasedMessage(lease: lease, attempt: attempt, until: until, message: message))
            if previous?.stamp == .zero { deliveries[deliveries.count - 1].restarts = true }
            return OpenMessage(
                id: message.id,
                state: .leased,
                storedExpiry: previous?.storedExpiry,
                attempt: attempt,
                stamp: stamp,
                since: now,
                until: min(until, limit ?? .latest),
                expires: message.expires,
                reason: previous?.reason,
                lane: message.lane,
                storedStart: worker == nil && limit == nil ? nil : now,
                worker: worker
            )
        }
        tracker.update(opened, of: name)
        return deliveries
    }

    func acknowledge(_ leases: [Lease], of consumer: Consumer, closedThrough: UInt64) throws(ConsumerError) {
        // A batch that has timed out is delivered again as a whole, so its leases are over.
        let messages = try holders(of: leases, consumer, closedThrough: closedThrough) {
            $0.state == .leased || consumer.settings.maxBatchPerGroup == nil
        }
        tracker.close(messages.map(\.id), of: consumer.name, isAck: true)
    }

    func nack(_ held: [OpenMessage], of consumer: Consumer, _ failure: Attempts.Failure, detail: String?) {
        let messages = held.compactMap { attempts.rejected($0, of: consumer, failure) }
        tracker.update(messages, of: consumer.name)
        guard let detail, !detail.isEmpty, !messages.isEmpty, context.allows(.runningJobs) else { return }
        let text = detail.truncatedInTheMiddle(toBytes: ConsumerLimits.detailBytesMax)
        guard context.hasSpace(for: text.utf8.count), context.state.hasSpaceForHistory else { return }
        context.batch.add(detail: text, for: messages.map(\.id), of: consumer.name)
    }

    /// Returns how many of the messages were leased or waiting.
    func cancel(_ ids: [UInt64], of consumer: Consumer, reason: String?) -> Int {
        let text = ["cancelled", reason ?? ""].filter { !$0.isEmpty }.joined(separator: ": ")
        let cancelled = Set(ids).sorted().compactMap { id -> OpenMessage? in
            guard var message = context.state.open[consumer.name]?[id] else { return nil }
            message.revokeLease()
            return attempts.rejected(message, of: consumer, (text, delay: nil, isDead: true))
        }
        tracker.update(cancelled, of: consumer.name)
        return cancelled.count
    }

    /// Returns those of the messages that are leased to their queue, without counting an attempt.
    func release(_ messages: [OpenMessage], of name: ExactText, reason: String? = nil, delay: Duration? = nil) {
        let leased = messages.filter { $0.state == .leased }
        tracker.update(leased.map { attempts.released($0, of: name, reason: reason, delay: delay) }, of: name)
    }

    func extend(_ leases: [Lease], of consumer: Consumer, by duration: Duration?) throws(ConsumerError) -> Timestamp {
        let until = now.adding(duration ?? consumer.settings.lease)
        // A worker can renew a timed-out lease only while the consumer and the group are below their limits.
        var slots = consumer.settings.maxLeased - consumer.counts.leased
        var resumed: [ExactText: Int] = [:]
        let timeout = consumer.settings.timeout
        let messages = try holders(of: leases, consumer) { message in
            guard now < message.timeLimit(under: timeout) else { return false }
            guard attempts.isResumable(message), consumer.settings.maxBatchPerGroup == nil else {
                return message.state == .leased
            }
            let group = message.lane.group
            defer { resumed[group, default: 0] += 1 }
            slots -= 1
            return slots >= 0 && limits.mayLease(group, of: consumer, retry: 0, planned: resumed[group] ?? 0)
        }
        let extended = messages.map {
            attempts.counted($0).entering(.leased, at: now, until: min($0.timeLimit(under: timeout), until))
        }
        tracker.update(extended, of: consumer.name)
        // The response ignores the timeout. Otherwise a worker would extend ever more often as the end approaches.
        return until
    }

    /// The open message of a lease; nil if the lease has ended.
    func running(_ lease: Lease, of name: ExactText) -> OpenMessage? {
        guard let message = context.state.open[name]?[lease.id] else { return nil }
        return message.state == .leased && message.stamp == lease.stamp ? message : nil
    }

    /// Starts leases again that their worker has not received yet. Returns those that have not ended meanwhile.
    func restart(_ deliveries: [LeasedMessage], of consumer: Consumer, for duration: Duration?) -> [LeasedMessage] {
        let until = now.adding(duration ?? consumer.settings.lease)
        var messages: [OpenMessage] = []
        var restarted: [LeasedMessage] = []
        for var delivery in deliveries {
            guard var message = running(delivery.lease, of: consumer.name) else { continue }
            if message.storedStart != nil { message.storedStart = now }
            let limit = message.timeLimit(under: consumer.settings.timeout)
            messages.append(message.entering(.leased, at: now, until: min(until, limit)))
            delivery.until = until
            restarted.append(delivery)
        }
        tracker.update(messages, of: consumer.name)
        return restarted
    }

    /// Starts an extension again whose worker has not received the reply yet. Returns its new end.
    func restartExtension(of leases: [Lease], _ consumer: Consumer, by duration: Duration?) -> Timestamp {
        let until = now.adding(duration ?? consumer.settings.lease)
        let messages = Set(leases).compactMap { running($0, of: consumer.name) }.sorted { $0.id < $1.id }
        let extended = messages.compactMap { message -> OpenMessage? in
            let end = min(until, message.timeLimit(under: consumer.settings.timeout))
            // A later request may have extended the lease further.
            return end > message.until ? message.entering(.leased, at: now, until: end) : nil
        }
        tracker.update(extended, of: consumer.name)
        return until
    }

    /// The distinct open messages that these leases refer to. Throws if any lease is no longer valid.
    ///
    /// - Parameter closedThrough: the lease of a closed message up to this id is skipped instead of lost. By default,
    ///   that covers what retention has removed, so that the handler of such a message can finish.
    func holders(
        of leases: [Lease],
        _ consumer: Consumer,
        closedThrough: UInt64? = nil,
        where isUsable: (OpenMessage) -> Bool = { _ in true }
    ) throws(ConsumerError) -> [OpenMessage] {
        let open = context.state.open[consumer.name]
        var messages: [OpenMessage] = []
        var lost: [Lease] = []
        var seen: Set<Lease> = []
        for lease in leases where leases.count == 1 || seen.insert(lease).inserted {
            if let message = open?[lease.id] {
                let isValid = message.stamp == lease.stamp && isUsable(message)
                if isValid { messages.append(message) } else { lost.append(lease) }
                continue
            }
            let isSkipped = closedThrough.map { lease.id <= $0 } ?? wasRemovedByRetention(lease.id, from: consumer)
            let wasMoved = context.state.moved[consumer.name]?.contains(lease.id) == true
            let wasDiscarded = context.state.history.exits.lists[consumer.name]?[lease.id] == .discarded
            if !isSkipped || wasMoved || wasDiscarded { lost.append(lease) }
        }
        guard lost.isEmpty else { throw .leaseLost(lost) }
        return messages
    }

    private func wasRemovedByRetention(_ id: UInt64, from consumer: Consumer) -> Bool {
        let exits = context.state.history.exits.lists[consumer.name]
        // A carry closes its messages when it is proposed, but the log reports them as removed only once it is applied.
        if [.dropped, .beyondLimit].contains(exits?[id]) { return true }
        let lastRemoved = context.log.contents.lastRemoved(matching: consumer.filter)
        let isRemoved = id <= min(context.frontier(of: consumer), max(context.log.emptyThrough, lastRemoved))
        // The message may have been closed in another way before its removal, and that lease stays ended.
        return isRemoved && (exits == nil || exits?[id] == .expired)
    }
}
