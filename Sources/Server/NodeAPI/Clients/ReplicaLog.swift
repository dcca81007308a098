import Consumers
import HTTPAPI
import HTTPServer
import Messaging
import Node
import Raft
import Replica
import Threads

/// A node's replica as a `MessageLog`. It relays requests that the replica can't serve to the primary.
final class ReplicaLog: MessageLog {
    let configuration: APIConfiguration
    let replica: any ReplicaService
    let relay: Relay
    private let lifecycle: Lifecycle
    /// Admits 8 MiB of large writes to the replica at a time. Copying more in one turn would delay its heartbeats.
    private let proposalWindow = MemoryBudget(limit: 16 << 20)

    init(relay: Relay, lifecycle: Lifecycle) {
        configuration = relay.configuration
        replica = relay.replica
        self.relay = relay
        self.lifecycle = lifecycle
    }

    func append(_ write: MessageWrite) throws(Problem) {
        let copies = try copies(write.query)
        guard !lifecycle.isStopping else { return relay.settle(pending(write, copies: copies), after: .stopping) }
        // A fast path: most writes commit at the first attempt, and never need a `PendingRequest`.
        guard write.isPlainJSON, write.reply.body.payloadBytes <= MemoryBudget.exemptBytesMax else {
            let pending = pending(write, copies: copies)
            return pending.attempt(pending)
        }
        propose(write, copies: copies, pending: nil, admission: nil)
    }

    private func pending(_ write: MessageWrite, copies: Int) -> PendingRequest {
        let exchange = write.exchange
        var pending = PendingRequest(exchange, configuration: configuration, begun: write.begun) { [self] pending in
            admit(bytes: write.reply.body.payloadBytes, of: pending) { [self] in
                propose(write, copies: copies, pending: pending, admission: $0)
            }
        }
        if !write.isPlainJSON { pending.rewritten = rewrite(exchange.request, as: write.reply.body) }
        return pending
    }

    @inline(__always)
    private func propose(_ write: MessageWrite, copies: Int, pending: PendingRequest?, admission: MemoryReservation?) {
        let hold = pending?.hold ?? (write.exchange.request.isForwarded ? .zero : configuration.hold)
        let payloads = Command.adding(write.key, to: write.reply.body.payloads)
        replica.propose(payloads, key: write.key, isRepetition: write.isExpired, copies: copies, hold: hold) { [self] in
            admission?.correct(to: 0)
            switch $0 {
            case .committed(let ids, let firstStamp, let copies):
                write.respond(stored: ids, firstStamp: firstStamp, .synced(copies: copies))
            case .repeated(let ids, let copies): replay(write.reply, ids: ids, copies: copies, to: write.exchange)
            case .notAccepted(let reason):
                let pending = pending ?? self.pending(write, copies: copies)
                guard case .expired = reason else { return relay.settle(pending, after: reason) }
                pending.refuse(write.expiryProblem(at: replica.time))
            }
        }
    }

    /// Returns a function that gives the request to forward. A backup encodes the request now, outside the replica's
    /// turns. The primary encodes it only on demand.
    private func rewrite(_ request: Request, as body: MessageBody) -> @Sendable () -> Request {
        let limit = configuration.bodyBytesMax
        let prepared = replica.status.role == .leader ? nil : body.jsonRequest(replacing: request, limit: limit)
        return { prepared ?? body.jsonRequest(replacing: request, limit: limit) }
    }

    /// Waits until large messages fit into the primary's window for proposals.
    func admit(bytes: Int, of pending: PendingRequest, then next: @escaping @Sendable (MemoryReservation?) -> Void) {
        guard bytes > MemoryBudget.exemptBytesMax, replica.status.role == .leader else { return next(nil) }
        if let admission = proposalWindow.reserve(bytes, for: .requests) { return next(admission) }
        proposalWindow.reserve(bytes, for: .requests, within: (pending.answerBy - .now) / 2) { admission in
            guard let admission else { return pending.refuse(Problem(NotAccepted.overloaded)) }
            next(admission)
        }
    }

    /// Repeats the response to an earlier write with the same key.
    func replay(_ reply: SendResponse, ids: ClosedRange<UInt64>, copies: Int, to exchange: any Responder) {
        reply.replay(ids, from: replica, .synced(copies: copies), to: exchange) { [replica] in
            replica.schedules(ids) { result in
                guard case .success(let scheduled) = result, !scheduled.isEmpty else {
                    return replica.stub(at: ids.lowerBound) { result in
                        guard case .success(let stub?) = result else { return exchange.refuse(.timedOut) }
                        exchange.respond { reply.replay(from: stub, .synced(copies: copies), to: exchange.request) }
                    }
                }
                exchange.refuse(
                    Problem(.keyReused, "This Idempotency-Key was already used with deliver. Use a new key.")
                )
            }
        }
    }

    /// How many copies this write needs: the number that the client requested, but at least the operator's minimum.
    func copies(_ query: Query) throws(Problem) -> Int {
        let least = configuration.copiesMin
        let asked = try query.number("copies", in: 1...UInt64(UInt16.max)).map(Int.init)
        // Most requests use the default, and need no membership check.
        guard asked != nil || least > 1 else { return least }
        let holders = replica.status.members.count { $0.kind == .voter }
        if let asked, holders > 0, asked > holders {
            let most = holders == 1 ? "1 voter holds" : "\(holders) voters hold"
            throw Problem(
                .tooManyCopies,
                "\(asked) copies were requested, but only \(most) messages.",
                .init(parameter: "copies", limit: holders)
            )
        }
        if holders > 0, least > holders {
            throw Problem(
                .tooFewCopies,
                "This node requires \(least) copies of each message (--min-copies), but the cluster has too few "
                    + "voters: \(holders). Add a node, or restart the nodes with a smaller --min-copies."
            )
        }
        return max(asked ?? 1, least)
    }
}
