package import Consumers
package import HTTPAPI
package import HTTPServer
import HTTPTypes
import MessageQueries
package import Messaging
import Node
import Security
import TandemHTTPTransport
import TandemThreads

/// The steps that lease, store or schedule messages, within the memory budget.
extension ConsumerAttempt {
    /// Leases messages and responds with them. If the response does not reach the client, the leases are released.
    ///
    /// - Parameters:
    ///   - wait: counts from the arrival of the request.
    ///   - mayDeliverAgain: whether a retry can get the same leases once `render` has run. They are then not released,
    ///     because the client may have them although this response was lost.
    package func lease(
        from name: ExactText,
        max count: Int,
        for duration: Duration?,
        wait: Duration,
        mayDeliverAgain: Bool = false,
        worker: String? = nil,
        render: @escaping @Sendable ([LeasedMessage]) -> Response
    ) {
        let hangUp = CancellationToken()
        pending.exchange.onHangUp { hangUp.cancel() }
        guard !hangUp.isCancelled else { return }
        let remainingWait = max(.zero, pending.begun + wait - .now)
        let operation = TypedOperation.lease(max: count, duration: duration, wait: remainingWait, worker: worker)
        perform(.consumer(name, operation, visible: caller.visibleFilters)) { deliveries, copies in
            guard !deliveries.isEmpty else { return respond { render([]).stored(copies: copies) } }
            let attachLeases = tracking(deliveries, of: name, mayDeliverAgain: mayDeliverAgain)
            deliver(deliveries) { deliveries in
                var response = render(deliveries).stored(copies: copies)
                attachLeases(&response)
                return response
            }
        } submitted: { id in
            hangUp.onCancel { [replica] in replica.cancelLease(id) }
        }
    }

    /// Returns a function that makes a response responsible for these leases. They are released unless that response
    /// reaches the client. Dropping the function releases them too, which covers every error path.
    func tracking(_ deliveries: [LeasedMessage], of name: ExactText, mayDeliverAgain: Bool = false)
        -> @Sendable (inout Response) -> Void
    {
        let leases = deliveries.map(\.lease)
        let receipt = node.leaseReturn.receipt(for: leases, of: name, request: request)
        let listsLeases = request.isForwarded && request.header(.leases) != nil
        return { response in
            if mayDeliverAgain { receipt.confirm() } else { response.receipt = receipt }
            if listsLeases {
                response.headers[.leases] = LeaseReturn.header(for: leases, of: mayDeliverAgain ? nil : name)
            }
        }
    }

    func deliver(
        _ deliveries: [LeasedMessage],
        granted: MemoryReservation? = nil,
        render: @escaping @Sendable ([LeasedMessage]) -> Response
    ) {
        let size = deliveries.indices.reduce(0) { $0 + deliveries[$1].message.approximateBytes }
        let memory = node.configuration.server.memory
        guard size > MemoryBudget.exemptBytesMax else { return respond { render(deliveries) } }
        if let reservation = granted ?? memory.reserve(size, for: .responses, share: caller.memoryShare) {
            return respond { render(deliveries).holding(reservation) }
        }
        // Hold only the leases while waiting for memory, and read the messages again afterwards.
        let leases = deliveries.map { (lease: $0.lease, attempt: $0.attempt, until: $0.until) }
        // Wait for at most half of the lease, because a lease that expires meanwhile would count as an attempt.
        let start = now.millisecondsSinceEpoch
        let remaining = Duration.milliseconds(max(start, deliveries[0].until.millisecondsSinceEpoch) - start)
        let timeout = min(node.configuration.server.memoryWait, remaining / 2)
        memory.reserve(size, for: .responses, share: caller.memoryShare, within: timeout) { reservation in
            guard let reservation else { return pending.refuse(Problem(Refusal.overloaded)) }
            runAsync { deliver(try await readAgain(leases), granted: reservation, render: render) }
        }
    }

    /// Reads the messages of leases. Those that are gone, or exceed `bytesMax`, are left out.
    func readAgain(
        _ leases: [(lease: Lease, attempt: Int, until: Timestamp)],
        bytesMax: Int = MessageQuery.usualBytesMax
    )
        async throws -> [LeasedMessage]
    {
        zip(leases, try await messages(leases.map { $0.lease.id }, bytesMax: bytesMax)).compactMap { held, message in
            message.map { LeasedMessage(lease: held.lease, attempt: held.attempt, until: held.until, message: $0) }
        }
    }

    /// Stores messages, or schedules all of them if any has `deliver`. `next` gets their ids or schedule numbers.
    ///
    /// A replay is not compared with the stored messages, so the request's idempotency key must depend on its body.
    package func store(_ drafts: [Draft], then next: @escaping @Sendable ([UInt64]) throws -> Void) throws(Problem) {
        if let problem = drafts.lazy.compactMap(caller.denial).first { throw problem }
        let key = try IdempotencyKey.read(from: request, scope: caller.token?.owner ?? "")
        guard drafts.allSatisfy({ $0.deliver == nil }) else {
            return schedule(drafts, key: key) { _, scheduled, _, _ in try next(scheduled.map(\.number)) }
        }
        let payloads = Command.unstampedPayloads(of: drafts, key: key)
        node.log.store(payloads, key: key, copies: copies, for: pending) { stored in
            run { try next(Array(stored.ids)) }
        }
    }

    /// Stores the messages whose keys the consumer has not seen recently. A duplicate gets its original's id.
    package func storeOnce(
        _ drafts: [(key: UInt128, draft: Draft)],
        for name: ExactText,
        then next: @escaping @Sendable ([UInt64]) throws -> Void
    ) throws(Problem) {
        if let problem = drafts.lazy.compactMap({ caller.denial(of: $0.draft) }).first { throw problem }
        if caller.isTenant {
            let snapshot = replica.recentConsumers
            // A duplicate needs no space, and a rejection would suggest that its original was not stored.
            if !drafts.allSatisfy({ snapshot.hasSentKey($0.key, to: name) }) {
                try caller.requireUnreservedSpace(in: snapshot)
                try caller.requireShareOfSentKeys(in: snapshot, meter: node.sentKeyMeter)
            }
        }
        let payloads = drafts.map { (key: $0.key, payload: Command.unstampedPayload(of: $0.draft)) }
        perform(.consumer(name, .sendOnce(payloads))) { ids, _ in try next(ids) }
    }

    /// - Parameters:
    ///   - ack: the ack that schedules the drafts, if any, with its `next`.
    ///   - reply: sends the response through the given attempt.
    func schedule(
        _ drafts: [Draft],
        key: IdempotencyKey?,
        with ack: SchedulingAck? = nil,
        reply: @escaping @Sendable (ConsumerAttempt, [ScheduledDraft], _ copies: Int, _ isReplay: Bool) throws -> Void
    ) {
        let submit: @Sendable () -> Void = {
            let timed = drafts.map { (draft: $0, deliver: $0.deliver ?? .after(.zero)) }
            let change = ack.map {
                TypedRequest.consumer(
                    $0.consumer,
                    .scheduling(timed, with: $0.operation),
                    visible: caller.visibleFilters
                )
            }
            acknowledge(change ?? .schedule(timed), key: key, next: ack?.next) { step, result, copies in
                switch result {
                case .new(let scheduled): try reply(step, scheduled, copies, false)
                case .repeated(let numbers):
                    runAsync { try await reply(step, readRepeated(numbers, of: drafts), copies, true) }
                }
            }
        }
        charge(caller.isLimited ? daysOfDelay(of: drafts) : 0, of: .schedules) {
            try requireShareOfSchedules(then: submit)
        }
    }

    /// Counts each started day. An invalid delay counts as the longest valid one, and is rejected later.
    private func daysOfDelay(of drafts: [Draft]) -> Int {
        let start = now
        return drafts.reduce(0) { total, draft in
            let due = max(start, draft.deliver?.moment(since: start) ?? start)
            let delay = min(due.duration(since: start), ConsumerLimits.delayMax)
            return total + max(1, Int((delay / .seconds(86_400)).rounded(.up)))
        }
    }

    /// Reads the schedules that an earlier request with the same key stored.
    private func readRepeated(_ numbers: ClosedRange<UInt64>, of drafts: [Draft]) async throws -> [ScheduledDraft] {
        do {
            let scheduled = try await awaiting { replica.schedules(numbers, completion: $0) }.get()
            guard scheduled.count < numbers.count else { return scheduled }
            let stub = try await awaiting { replica.stub(at: numbers.lowerBound, completion: $0) }.get()
            return stub?.restoring(scheduled, from: drafts) ?? scheduled
        } catch {
            // Report a timeout, not a failure, because the drafts are stored.
            throw Problem.timedOut
        }
    }
}

/// An ack whose `send` has `deliver`.
typealias SchedulingAck = (consumer: ExactText, operation: ConsumerOperation, next: ConsumerOperation?)

extension Response {
    func stored(copies: Int) -> Response {
        var response = self
        if copies > 0 { response.headers[.durability] = "fsync; copies=\(copies)" }
        return response
    }
}

extension KeyStub {
    /// Fills in the finished schedules that compaction has removed, using the drafts of the retried request.
    fileprivate func restoring(_ stored: [ScheduledDraft], from drafts: [Draft]) -> [ScheduledDraft] {
        guard drafts.count == ids.count else { return [] }
        let byNumber = Dictionary(stored.map { ($0.number, $0) }) { first, _ in first }
        return zip(ids, drafts).map { number, draft in
            let due = draft.deliver?.moment(since: stamp.timestamp) ?? stamp.timestamp
            return byNumber[number] ?? ScheduledDraft(number: number, due: due, draft: draft)
        }
    }
}
