import TandemAPI
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI
import TandemThreads

/// `POST /leader`: a planned leadership transfer.
extension AdministrationHandler {
    func transfer(_ call: RoutedRequest) throws(Problem) {
        let fields = try messages.fields(of: call, ["to"], example: #"{"to":"b"}"#)
        let target = try fields.string("to").map { NodeID($0) }
        node.administer(call) { step in
            // If the target already leads, there is nothing to do, and any node can respond.
            if let target, replica.status.leader?.id == target { return report(target, to: step.request) }
            try await step.requirePrimary()
            let outcome = try await transferAfterPushes(to: target, within: step.pending.answerBy - .now)
            if target == nil, outcome.mayStillChangePrimary {
                // Wait for the outcome. After an error the client would retry, and the next primary would transfer too.
                let wait = min(configuration.hold, step.pending.answerBy - .now)
                let next = try await awaiting {
                    replica.awaitPrimary(otherThan: replica.status.nodeID, within: wait, completion: $0)
                }
                if let next { return report(next.id, to: step.request) }
            }
            let problem: Problem
            switch outcome {
            case .transferred(let successor): return report(successor, to: step.request)
            case .notAccepted(let reason): throw reason
            case .noSuccessor: problem = noSuccessor(target)
            case .alreadyUnderWay:
                problem = Problem(.transferUnderWay, "A leadership transfer is in progress. Retry shortly.")
            case .timedOut:
                problem = Problem(.transferFailed, "The transfer timed out and the primary is unchanged. Retry it.")
            }
            return problem.response(to: step.request)
        }
    }

    /// Lets webhook requests in flight finish first, because only this primary can store their results.
    private func transferAfterPushes(to target: NodeID?, within limit: Duration) async throws -> TransferOutcome {
        let resume = await queues?.suspendPushes(for: limit, waitingAtMost: limit / 2)
        let outcome = try await awaiting { replica.transferLeadership(to: target, completion: $0) }
        await resume?()
        return outcome
    }

    private func report(_ leader: NodeID, to request: Request) -> Response {
        let url = request.clientURL(replica.status.members.first { $0.id == leader }?.url ?? "")
        return .json(LeaderReport(leader: ClusterStatus.Leader(id: leader.rawValue, url: url)))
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
