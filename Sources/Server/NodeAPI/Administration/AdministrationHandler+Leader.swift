import HTTPAPI
import HTTPServer
import Node
import Raft
import Replica
import TandemAPI
import Threads

/// `POST /leader`: a planned leadership transfer.
extension AdministrationHandler {
    func transfer(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["to"], example: #"{"to":"b"}"#)
        let target = try fields.string("to").map { NodeID($0) }
        change(call) { pending in
            // If the target already leads, there is nothing to do, and any node can respond.
            if let target, replica.status.leader?.id == target { return answer(target, pending) }
            relay.onPrimary(pending) { transfer(to: target, for: pending) }
        }
    }

    private func transfer(to target: NodeID?, for pending: PendingRequest) {
        transferAfterPushes(to: target, for: pending) { outcome in
            guard target == nil, outcome.mayStillChangePrimary else { return settle(pending, to: target, outcome) }
            // Wait for the outcome. After an error the client would retry, and the next primary would transfer again.
            let wait = min(configuration.hold, pending.answerBy - .now)
            replica.awaitPrimary(otherThan: replica.status.nodeID, within: wait) { next in
                guard let next else { return settle(pending, to: target, outcome) }
                answer(next.id, pending)
            }
        }
    }

    /// Lets webhook requests in flight finish first, because only this primary can store their results.
    private func transferAfterPushes(
        to target: NodeID?,
        for pending: PendingRequest,
        completion: @escaping @Sendable (TransferOutcome) -> Void
    ) {
        guard let pusher else { return replica.transferLeadership(to: target, completion: completion) }
        Task {
            let timeLeft: Duration = pending.answerBy - .now
            let suspension = await pusher.suspend(for: timeLeft, waitingAtMost: timeLeft / 2)
            replica.transferLeadership(to: target) { outcome in
                Task { await pusher.resume(suspension) }
                completion(outcome)
            }
        }
    }

    private func settle(_ pending: PendingRequest, to target: NodeID?, _ outcome: TransferOutcome) {
        switch outcome {
        case .transferred(let successor): answer(successor, pending)
        case .notAccepted(let reason): relay.settle(pending, after: reason)
        case .noSuccessor: pending.exchange.refuse(noSuccessor(target))
        case .alreadyUnderWay:
            pending.exchange.refuse(Problem(.transferUnderWay, "A leadership transfer is in progress. Retry shortly."))
        case .timedOut:
            pending.exchange.refuse(
                Problem(.transferFailed, "The transfer timed out and the primary is unchanged. Retry it.")
            )
        }
    }

    private func answer(_ leader: NodeID, _ pending: PendingRequest) {
        let url = pending.exchange.request.clientURL(replica.status.members.first { $0.id == leader }?.url ?? "")
        pending.exchange.respond {
            .json(LeaderReport(leader: ClusterStatus.Leader(id: leader.rawValue, url: url)))
        }
    }

    private func noSuccessor(_ target: NodeID?) -> Problem {
        guard let target else {
            return Problem(.noSuccessor, "No other voter that stores messages is reachable. See /status.")
        }
        guard let member = replica.status.members.first(where: { $0.id == target }) else {
            return Problem(.noSuchMember, "Member \(target) not found. See /members.", .init(field: "to"))
        }
        let reason = member.kind == .voter ? "is unreachable" : "is a \(member.kind.name), not a voter"
        return Problem(.noSuccessor, "\(target) \(reason).", .init(field: "to"))
    }
}

extension TransferOutcome {
    /// Whether another node may be the primary already, or may still take over.
    fileprivate var mayStillChangePrimary: Bool {
        switch self {
        case .timedOut, .alreadyUnderWay, .notAccepted(.notPrimary), .notAccepted(.noPrimary): true
        case .transferred, .noSuccessor, .notAccepted: false
        }
    }
}
