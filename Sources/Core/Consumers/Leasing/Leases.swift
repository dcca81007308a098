import TandemBroker
import TandemCoding
import TandemCollections

/// Grants leases, and decides the requests of the workers that hold them.
///
/// A lease is a message's id and a *stamp*, which is new for each grant. A worker whose message was leased again
/// therefore has an outdated stamp, and its requests fail.
///
/// A lease lasts until the end in its response, even beyond the consumer's `timeout`. A worker learns of the timeout
/// when its next extension fails, and has the rest of the lease to stop its handler before the retry starts.
///
/// `QueueServer` calls `lease` with the messages of a plan, and the dispatcher calls the other methods for requests.
/// Most of them work out the messages' next state, and have `tracker` write it. `holders`, in `Leases+Holders.swift`,
/// turns a request's leases into open messages, and throws if one is invalid.
struct Leases {
    /// Writes the changes of open messages.
    let tracker: OpenTracker
    /// Decides whether a message whose lease ends is retried, and when.
    let attempts: Attempts
    let limits: GroupLimits

    var context: DispatchContext { limits.context }
    private var now: Timestamp { context.now }

    /// Opens the messages under one new stamp, and returns what their worker gets.
    func lease(_ messages: [Message], to consumer: Consumer, for duration: Duration?, worker: String? = nil)
        -> [LeasedMessage]
    {
        let name = consumer.name
        let stamp = context.environment.stamp()
        let until = end(ofLeaseFrom: now, for: duration, consumer)
        // `timeout` limits the whole attempt, however often the worker extends its lease.
        let storesStart = worker != nil || consumer.settings.timeout != nil
        var deliveries: [LeasedMessage] = []
        let opened = messages.map { message in
            // A retry continues the attempts of its open message. An unread message has none.
            let previous = context.state.open[name]?[message.id]
            let lease = Lease(id: message.id, stamp: stamp)
            let attempt = (previous?.attempt ?? 0) + 1
            var delivery = LeasedMessage(lease: lease, attempt: attempt, until: until, message: message)
            // A `timeout` or a cancellation *revokes* a lease, which sets its stamp to zero. A handler that still runs
            // must then start again, instead of adopting the new lease.
            delivery.restarts = previous?.stamp == .zero
            deliveries.append(delivery)
            return OpenMessage(
                id: message.id,
                state: .leased,
                storedExpiry: previous?.storedExpiry,
                attempt: attempt,
                stamp: stamp,
                since: now,
                until: until,
                expires: message.expires,
                reason: previous?.reason,
                lane: message.lane,
                storedStart: storesStart ? now : nil,
                worker: worker
            )
        }
        tracker.update(opened, of: name)
        return deliveries
    }

    /// No lease or extension lasts longer than the consumer's `timeout`, which bounds how long a retry waits for it.
    private func end(ofLeaseFrom start: Timestamp, for duration: Duration?, _ consumer: Consumer) -> Timestamp {
        let wanted = duration ?? consumer.settings.lease
        return start.adding(min(wanted, consumer.settings.timeout ?? wanted))
    }

    // MARK: Workers' requests

    /// Closes the messages as handled. Throws if any lease is no longer valid.
    ///
    /// - Parameter closedThrough: the lease of a message up to this id is accepted if that is already closed.
    func acknowledge(_ leases: [Lease], of consumer: Consumer, closedThrough: UInt64) throws(ConsumerError) {
        // A late ack is accepted until the message is leased again. But a group batch that has timed out is delivered
        // again as a whole, so its leases are over.
        let messages = try holders(of: leases, consumer, closedThrough: closedThrough) {
            $0.state == .leased || consumer.settings.maxBatchPerGroup == nil
        }
        tracker.close(messages.map(\.id), of: consumer.name, isAck: true)
    }

    /// Makes the messages wait for a retry, or makes them dead letters.
    ///
    /// - Parameter detail: a long text about the failure. It is dropped if there is no space for it.
    func nack(_ held: [OpenMessage], of consumer: Consumer, _ failure: Attempts.Failure, detail: String?) {
        let messages = held.compactMap { attempts.rejected($0, of: consumer, failure) }
        tracker.update(messages, of: consumer.name)
        guard let detail, !detail.isEmpty, !messages.isEmpty else { return }
        let text = detail.truncatedInTheMiddle(toBytes: ConsumerLimits.detailBytesMax)
        guard context.hasSpace(for: text.utf8.count), context.state.hasSpaceForHistory else { return }
        context.batch.add(detail: text, for: messages.map(\.id), of: consumer.name)
    }

    /// Revokes the leases, and makes the messages dead letters. Returns how many of them were leased or waiting.
    func cancel(_ ids: [UInt64], of consumer: Consumer, reason: String?) -> Int {
        var failure = Attempts.Failure(reason: "cancelled", isDead: true)
        if let reason, !reason.isEmpty { failure.reason = "cancelled: \(reason)" }
        let cancelled = Set(ids).sorted().compactMap { id -> OpenMessage? in
            guard var message = context.state.open[consumer.name]?[id] else { return nil }
            message.revokeLease()
            return attempts.rejected(message, of: consumer, failure)
        }
        tracker.update(cancelled, of: consumer.name)
        return cancelled.count
    }

    /// Makes the leased messages wait for a retry, without counting an attempt. Ignores those that are not leased.
    func release(_ messages: [OpenMessage], of name: ExactText, reason: String? = nil, delay: Duration? = nil) {
        let leased = messages.filter { $0.state == .leased }
        tracker.update(leased.map { attempts.released($0, of: name, reason: reason, delay: delay) }, of: name)
    }

    /// Extends running leases, and resumes those that have timed out but were not leased again. Returns their end.
    func extend(_ leases: [Lease], of consumer: Consumer, by duration: Duration?) throws(ConsumerError) -> Timestamp {
        let until = end(ofLeaseFrom: now, for: duration, consumer)
        let timeout = consumer.settings.timeout
        var resumption = Resumption(freeSlots: consumer.settings.maxLeased - consumer.counts.leased)
        let messages = try holders(of: leases, consumer) { message in
            guard now < message.timeLimit(under: timeout) else { return false }
            // A group batch that has timed out is delivered again as a whole, so it can't be resumed.
            let wantsToResume = attempts.isResumable(message) && consumer.settings.maxBatchPerGroup == nil
            guard wantsToResume else { return message.state == .leased }
            return resumption.admit(message, of: consumer, within: limits)
        }
        // If an outage had ended a lease without counting an attempt, the attempt counts again.
        let extended = messages.map { attempts.counted($0).entering(.leased, at: now, until: until) }
        tracker.update(extended, of: consumer.name)
        return until
    }

    // MARK: Late replies

    // A reply waits for the commit of its lease. If that is slow, the primary starts the lease again before it replies.

    /// The open message of a lease; nil if the lease has ended.
    func running(_ lease: Lease, of name: ExactText) -> OpenMessage? {
        guard let message = context.state.open[name]?[lease.id] else { return nil }
        return message.state == .leased && message.stamp == lease.stamp ? message : nil
    }

    /// Starts leases again that their worker has not received yet. Returns those that have not ended meanwhile.
    ///
    /// - Parameter start: when the reply is expected to be sent, which may be in the future.
    func restart(_ deliveries: [LeasedMessage], of consumer: Consumer, from start: Timestamp, for duration: Duration?)
        -> [LeasedMessage]
    {
        let until = end(ofLeaseFrom: start, for: duration, consumer)
        var messages: [OpenMessage] = []
        var restarted: [LeasedMessage] = []
        for var delivery in deliveries {
            guard let granted = running(delivery.lease, of: consumer.name) else { continue }
            var message = granted.entering(.leased, at: now, until: until)
            // The consumer's `timeout` runs from `storedStart`, so it starts again too.
            if message.storedStart != nil { message.storedStart = start }
            messages.append(message)
            delivery.until = until
            restarted.append(delivery)
        }
        tracker.update(messages, of: consumer.name)
        return restarted
    }

    /// Starts an extension again whose worker has not received the reply yet.
    ///
    /// - Returns: the end for the response. The stored end is later if another request has extended a lease further.
    func restartExtension(of leases: [Lease], _ consumer: Consumer, from start: Timestamp, by duration: Duration?)
        -> Timestamp
    {
        let until = end(ofLeaseFrom: start, for: duration, consumer)
        let messages = Set(leases).compactMap { running($0, of: consumer.name) }.sorted { $0.id < $1.id }
        let extended = messages.filter { $0.until < until }.map { $0.entering(.leased, at: now, until: until) }
        tracker.update(extended, of: consumer.name)
        return until
    }
}

/// Counts the timed-out leases that one request resumes. Each takes a slot again, so it needs one to be free.
private struct Resumption {
    /// How many more leases `maxLeased` allows.
    private var freeSlots: Int
    private var countByGroup: [ExactText: Int] = [:]

    init(freeSlots: Int) { self.freeSlots = freeSlots }

    /// Counts the message. Returns whether the consumer and the message's group are within their limits.
    mutating func admit(_ message: OpenMessage, of consumer: Consumer, within limits: GroupLimits) -> Bool {
        let group = message.lane.group
        let planned = countByGroup[group, default: 0]
        countByGroup[group] = planned + 1
        freeSlots -= 1
        return freeSlots >= 0 && limits.mayLease(.resumedLease, in: group, of: consumer, planned: planned)
    }
}
