import HTTPServer
import Messaging
import Node
import Replica

/// A validated `POST /messages` until it is answered. It is a class so that its callbacks capture one reference.
final class PendingWrite: Sendable {
    private let handler: ClientHandler
    private let reply: SendResponse
    private let payloads: [[UInt8]]
    private let key: IdempotencyKey?
    private let isRepetition: Bool
    private let copies: Int

    init(_ handler: ClientHandler, reply: SendResponse, key: IdempotencyKey?, isRepetition: Bool, copies: Int) {
        self.handler = handler
        self.reply = reply
        self.key = key
        self.isRepetition = isRepetition
        self.copies = copies
        payloads = Command.adding(key, to: reply.body.payloads)
    }

    func propose(for pending: PendingRequest) {
        handler.admit(bytes: reply.body.payloadBytes, of: pending) { [self] in submit(for: $0, admission: $1) }
    }

    private func submit(for pending: PendingRequest, admission: MemoryReservation?) {
        handler.replica.propose(payloads, key: key, isRepetition: isRepetition, copies: copies, hold: pending.hold) {
            [self] outcome in
            admission?.correct(to: 0)
            switch outcome {
            case .committed(let ids, let stamps, let copies):
                precondition(
                    ids.count == payloads.count && stamps.count == payloads.count,
                    "\(payloads.count) messages were committed as \(ids), \(stamps)"
                )
                pending.exchange.respond { [self] in reply.response(ids: ids, stamps: stamps, copies: copies) }
            case .repeated(let ids, let copies):
                handler.repeatReply(reply, ids: ids, copies: copies, to: pending.exchange)
            case .notAccepted(.expired):
                // This says which message it is.
                pending.refuse(reply.body.overdue(at: handler.replica.time) ?? Problem(.expired))
            case .notAccepted(let reason): handler.relay.settle(pending, after: reason)
            }
        }
    }
}

extension ClientHandler {
    /// Waits until large messages fit into the primary's window for proposals.
    func admit(
        bytes: Int,
        of pending: PendingRequest,
        then next: @escaping @Sendable (PendingRequest, MemoryReservation?) -> Void
    ) {
        guard bytes > MemoryBudget.exemptBytesMax, replica.status.role == .leader else { return next(pending, nil) }
        if let admission = proposalWindow.reserve(bytes, for: .requests) { return next(pending, admission) }
        proposalWindow.reserve(bytes, for: .requests, within: (pending.answerBy - .now) / 2) { admission in
            guard let admission else { return pending.refuse(Problem(NotAccepted.overloaded)) }
            next(pending, admission)
        }
    }
}
