import DequeModule
package import Messaging

/// The progress of a redrive of all dead messages. It takes several turns, so that it does not delay heartbeats.
struct Redrive {
    var call: UInt64
    var consumer: ExactText
    var discard: Bool
    var after: UInt64 = 0
    var count = 0
}

// Retries dead letters, moves them to `deadTo`, and returns them from there.
extension ConsumerDispatcher {
    func hasDeadLetters(_ name: ExactText) -> Bool {
        index.dead[name] != nil || state.open[name]?.packed.dead.isEmpty == false
    }

    private func deadIDs(of name: ExactText, after: UInt64 = 0, limit: Int) -> [UInt64] {
        let detailed = Array((index.dead[name] ?? IDSet()).ids(after: after).prefix(limit))
        let packed = state.open[name]?.packed.ids(.dead, after: after, limit: limit) ?? []
        return Array((detailed + packed).sorted().prefix(limit))
    }

    /// Arranges to move or pack the consumer's dead letters.
    func noticeDeadLetters(of consumer: Consumer) {
        guard hasDeadLetters(consumer.name) else { return }
        if consumer.settings.deadTo != nil {
            _ = activate(consumer)
        } else if hasExcessDetails(consumer.name) {
            packable.set(consumer.name, ())
        }
    }

    func continueRedrive() {
        guard var next = redrives.popFirst() else { return }
        let ids = deadIDs(of: next.consumer, after: next.after, limit: Self.stepsPerTurn)
        next.count += redrive(ids, of: next.consumer, discard: next.discard)
        if ids.count == Self.stepsPerTurn, let last = ids.last {
            next.after = last
            redrives.append(next)
        } else {
            batch.replies.append((next.call, .success(.count(next.count))))
        }
    }

    /// Makes messages available now, and resets the attempts of dead ones. Returns how many were dead or waiting.
    func redrive(_ ids: [UInt64], of name: ExactText, discard: Bool) -> Int {
        let retried = ids.compactMap { id -> OpenMessage? in
            guard var message = state.open[name]?[id], message.state != .leased else { return nil }
            // Discard only dead messages. An operator's list may be out of date, and include a job that will be
            // retried.
            guard message.state == .dead || !discard else { return nil }
            if message.state == .dead {
                message.attempt = 0
                message.stamp = .zero
                message.reason = nil
            }
            return message.entering(.waiting, at: now, until: now)
        }
        guard !retried.isEmpty else { return 0 }
        let packed = retried.map(\.id).filter { state.open[name]?.detailed[$0] == nil }
        write(discard ? .close(name, retried.map(\.id), isAck: false) : .open(name, retried))
        if !discard, !packed.isEmpty { write(.pack(name, packed)) }
        return retried.count
    }

    /// Moves dead messages to `recipient`: closes each one and sends a copy of it, in one atomic batch.
    func moveDead(of queue: DeliveryQueue, to recipient: ExactText) {
        guard hasDeadLetters(queue.name) else { return }
        queue.wasUsed = true
        let ids = deadIDs(of: queue.name, limit: 100)
        // Use the dead-letter queue's own retention period, which is usually longer than its source's.
        let target = state[recipient]?.settings
        let retention = Expiry.after(target?.retentionPeriod ?? .zero)
        // As in SQS, the period starts again in a FIFO queue.
        let restart = target?.retentionPeriod != nil && target?.ordered == true ? now : nil
        var moved: [UInt64] = []
        // Whether the message blocks retention. Only moving such a message may use the reserved disk space.
        func holdsRetention(_ id: UInt64) -> Bool {
            guard state.keeping[queue.name] != nil, let open = state.open[queue.name] else { return false }
            retentionHoldOfTurn = retentionHoldOfTurn ?? state.retentionHold?.after
            let isFirstOpen = open.ids(limit: moved.count + 1).last == id
            return isFirstOpen && retentionHoldOfTurn.map { $0 + 1 } == open.firstID
        }
        for id in ids {
            guard !batch.isFull else {
                queues.wake(queue)
                break
            }
            guard let message = queue.loaded[id], let open = state.open[queue.name]?[id] else {
                read(.ids(ids.filter { $0 >= id && queue.loaded[$0] == nil }), for: queue)
                break
            }
            let bytes = batch.byteCount + message.cachedBytes
            guard environment.hasSpace(bytes, false) || (holdsRetention(id) && environment.hasSpace(bytes, true)) else {
                break
            }
            var copy = Draft(copying: message)
            copy.recipient = recipient.text
            copy.expires = message.expires.map { .at(max($0, retention.moment(since: restart ?? message.timestamp))) }
            if writesFourthFormat {
                copy.dead = DeadLetter(
                    consumer: queue.name.text,
                    id: id,
                    recipient: message.recipient,
                    attempts: open.attempt,
                    reason: open.visibleReason
                )
            }
            batch.send([Command.unstampedPayload(of: copy)])
            moved.append(id)
            copiedBytes.add(message.cachedBytes, of: queue.name)
        }
        guard !moved.isEmpty else { return }
        write(.close(queue.name, moved, isAck: false))
        if writesFourthFormat { write(.moved(queue.name, moved)) }
    }

    /// Returns moved dead letters to their recipient, atomically deleting each copy. Returns the number deleted.
    func redriveMoved(_ copies: [Message], of consumer: Consumer, discard: Bool) throws(ConsumerError) -> Int {
        guard writesFourthFormat else {
            throw .invalid(field: "moved", rule: "requires data format 4; upgrade every node")
        }
        guard state.hasSpaceForDeletion else { throw .stateFull }
        var count = 0
        for copy in copies where consumer.hasMoved(copy) && isStored(copy.id) {
            delete(copy.id)
            count += 1
            guard !discard, let origin = copy.dead else { continue }
            var draft = Draft(copying: copy)
            draft.recipient = origin.recipient
            batch.send([Command.unstampedPayload(of: draft)])
        }
        return count
    }
}

extension Consumer {
    /// Whether the message is a dead letter that this consumer moved to `deadTo`.
    package func hasMoved(_ message: Message) -> Bool {
        guard let origin = message.dead else { return false }
        return ExactText(origin.consumer) == name && settings.filter.includes(recipient: origin.recipient)
    }
}
