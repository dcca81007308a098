import DequeModule
import Messaging

/// The progress of a request to redrive all dead messages. In a single turn, it could delay heartbeats.
struct Redrive {
    var call: UInt64
    var consumer: ExactText
    var discard: Bool
    var after: UInt64 = 0
    var count = 0
}

extension ConsumerDispatcher {
    func continueRedrive() {
        guard var next = redrives.popFirst() else { return }
        let ids = Array((index.dead[next.consumer] ?? IDSet()).ids(after: next.after).prefix(Self.stepsPerTurn))
        next.count += redrive(ids, of: next.consumer, discard: next.discard)
        if ids.count == Self.stepsPerTurn, let last = ids.last {
            next.after = last
            redrives.append(next)
        } else {
            batch.replies.append((next.call, .success(.count(next.count))))
        }
    }

    /// Returns how many of the messages were dead.
    func redrive(_ ids: [UInt64], of name: ExactText, discard: Bool) -> Int {
        let fresh = ids.compactMap { id -> OpenMessage? in
            guard var message = state.open[name]?.byID[id], message.state == .dead else { return nil }
            (message.attempt, message.stamp, message.reason) = (0, .zero, nil)
            return message.entering(.waiting, at: now, until: now)
        }
        if !fresh.isEmpty { write(discard ? .close(name, fresh.map(\.id), isAck: false) : .open(name, fresh)) }
        return fresh.count
    }
}
