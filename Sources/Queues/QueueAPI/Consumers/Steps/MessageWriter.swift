package import TandemBroker
package import TandemConsumers
import TandemMessageQueries
import TandemNodeRuntime
import TandemReplica
import TandemSecurity
package import TandemSharedAPI

/// Stores, schedules and moves messages on behalf of the caller.
package struct MessageWriter: AttemptPart {
    let step: ConsumerAttempt

    /// Stores messages, or schedules all of them if any has `deliver`. `next` gets their ids or schedule numbers.
    ///
    /// A replay is not compared with the stored messages, so the request's idempotency key must depend on its body.
    package func store(_ drafts: [Draft], then next: @escaping @Sendable ([UInt64]) throws -> Void) throws(Problem) {
        if let problem = drafts.lazy.compactMap({ caller.denial(of: $0) }).first { throw problem }
        let key = try IdempotencyKey.read(from: request, scope: caller.token?.owner ?? "")
        guard drafts.allSatisfy({ $0.deliver == nil }) else {
            return schedule(drafts, key: key) { _, scheduled, _, _ in try next(scheduled.map(\.number)) }
        }
        let payloads = Command.unstampedPayloads(of: drafts, key: key)
        node.log.store(MessageProposal(payloads, key: key, copies: step.copies), for: pending) { stored in
            step.run { try next(Array(stored.ids)) }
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
                try caller.requireShareOfSentKeys(in: snapshot, meter: queues.sentKeyMeter)
            }
        }
        let payloads = drafts.map { (key: $0.key, payload: Command.unstampedPayload(of: $0.draft)) }
        step.perform(TypedOperation.sendOnce(payloads).on(name)) { ids, _ in try next(ids) }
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
            let change: TypedRequest<Keyed<[ScheduledDraft]>>
            if let ack {
                let operation = TypedOperation.ack(ack.handled, scheduling: timed)
                change = operation.on(ack.consumer, visible: caller.usableConsumers)
            } else {
                change = .schedule(timed)
            }
            step.acks.acknowledge(change, key: key, next: ack?.next) { replying, result, copies in
                switch result {
                case .new(let scheduled): try reply(replying, scheduled, copies, false)
                case .repeated(let numbers):
                    step.runAsync { try await reply(replying, readRepeated(numbers, of: drafts), copies, true) }
                }
            }
        }
        step.access.charge(caller.isLimited ? daysOfDelay(of: drafts) : 0, of: .schedules) {
            try step.access.requireShareOfSchedules(then: submit)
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

    /// Starts a move task within the caller's scopes, prefix and daily allowance.
    package func startMove(_ definition: MoveTask.Definition, of consumer: Consumer, in snapshot: ConsumerSnapshot)
        async throws -> MoveTask
    {
        var confined = definition
        confined.prefix = caller.prefix ?? ""
        // A second task is rejected, so don't charge for it.
        let isRunning = snapshot.moveTasks(of: consumer.name).first?.status == .running
        if caller.isLimited, !isRunning { try await chargeCopies(of: consumer, in: snapshot) }
        let start = TypedOperation.startMove(confined).on(consumer.name, visible: caller.usableConsumers)
        return try await step.commit(start).value
    }

    /// Takes the unhandled messages from the allowance `stored`, one page at a time. Otherwise one request could copy
    /// a whole queue for free, again and again.
    private func chargeCopies(of consumer: Consumer, in snapshot: ConsumerSnapshot) async throws {
        let firstOpen = snapshot.open(consumer.name, after: 0, limit: 1).first?.id ?? .max
        let after = min(consumer.after, firstOpen - 1)
        var query = MessageQuery.batch(consumer.filter, after: after, through: snapshot.log.applied)
        repeat {
            try step.requireTimeLeft()
            let unhandled = try await replica.nextPage(of: &query).filter { !snapshot.isHandled($0, by: consumer) }
            let bytes = unhandled.reduce(0) { $0 + $1.contentBytes + Authorizer.messageOverheadBytes }
            try node.authorizer?.take(bytes, of: .stored, from: caller)
        } while query.after < query.through
    }
}

/// An ack whose `send` has `deliver`.
typealias SchedulingAck = (consumer: ExactText, handled: HandledMessages, next: ConsumerOperation?)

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
