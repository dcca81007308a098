package import Consumers
import HTTPAPI
import MessageQueries
import Messaging
import Node
import Security
import Threads

extension ConsumerAttempt {
    /// Starts a move task within the caller's scopes, prefix and daily allowance.
    package func startMove(
        _ definition: MoveTask.Definition,
        of consumer: Consumer,
        in snapshot: ConsumerSnapshot,
        then next: @escaping @Sendable (ConsumerResult) throws -> Void
    ) {
        var confined: MoveTask.Definition = definition
        confined.prefix = caller.prefix ?? ""
        let request = ConsumerRequest.consumer(consumer.name, .startMove(confined), visible: caller.visibleFilters)
        let start: @Sendable () -> Void = { perform(request) { result, _ in try next(result) } }
        // A second task is rejected, so don't charge for it.
        guard caller.isLimited, snapshot.moveTasks(of: consumer.name).first?.status != .running else { return start() }
        let firstOpen: UInt64 = snapshot.open(consumer.name, after: 0, limit: 1).first?.id ?? .max
        chargeCopies(of: consumer, after: min(consumer.after, firstOpen - 1), in: snapshot, then: start)
    }

    /// Takes the unhandled messages from the allowance `stored`, one page at a time. Otherwise one request could copy
    /// a whole queue for free, again and again.
    private func chargeCopies(
        of consumer: Consumer,
        after: UInt64,
        in snapshot: ConsumerSnapshot,
        then next: @escaping @Sendable () -> Void
    ) {
        guard .now < pending.answerBy else { return pending.refuse(.timedOut) }
        let query = MessageQuery(
            consumer.settings.filter,
            after: after,
            through: snapshot.log.applied,
            limit: ConsumerLimits.batchMax,
            bytesMax: CandidateRead.bytesMax
        )
        replica.page(query) { result in
            run {
                let page = try result.get()
                let unhandled: [Message] = page.messages.filter { !snapshot.isHandled($0, by: consumer) }
                let bytes: Int = unhandled.reduce(0) { $0 + $1.contentBytes + Authorizer.messageOverheadBytes }
                try handler.authorizer?.take(bytes, of: .stored, from: caller)
                guard page.more else { return next() }
                chargeCopies(of: consumer, after: page.scannedThrough, in: snapshot, then: next)
            }
        }
    }
}
