import TandemBroker
import TandemFormat
import TandemRaft
import TandemRetention
import TandemStateMachine

// Operator requests: leadership transfer, membership changes, retention and forced promotion.
extension RequestCoordinator {
    func transfer(to target: NodeID?, _ completion: @escaping @Sendable (TransferOutcome) -> Void) {
        context.step(.transferLeadership(register(.transfer(completion)), to: target))
    }

    func transferOutcome(_ rejection: Rejection) -> TransferOutcome {
        switch rejection {
        case .noSuccessor: .noSuccessor
        case .transferring: .alreadyUnderWay
        case .transferTimedOut: .timedOut
        case .notLeader, .noQuorum, .tooFewCopies, .overloaded, .change, .promotion: .notAccepted(notPrimary)
        }
    }

    func changeMembership(_ change: MembershipChange, _ completion: @escaping @Sendable (MembershipOutcome) -> Void) {
        context.step(.changeMembership(register(.change(completion)), change))
    }

    func revoke(_ revocation: Revocation, _ completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        guard !node.awaitsFormat else { return completion(.notAccepted(.noPrimary)) }
        retention.propose(.revoke(revocation), for: register(.directive(completion)))
    }

    func promote(_ promotion: Promotion, _ completion: @escaping @Sendable (PromotionOutcome) -> Void) {
        var promotion = promotion
        promotion.lacksCarries = applier.lacksCarries
        let mayLackAfter = node.mayLackAfter(promotion)
        promotion.skipsIDs = mayLackAfter != nil && IDSkip.isPossible(in: node.membership.format)
        context.step(.promote(register(.promote(completion, mayLackAfter: mayLackAfter)), promotion))
    }

    func promoted(mayLackAfter: LogIndex?) -> PromotionOutcome {
        shell.log(
            .warning,
            "an operator forced the promotion of this node",
            ["epoch": "\(node.epoch.number)", "after": "\(node.epoch.fork)"]
        )
        return .promoted(epoch: node.epoch.number, mayLackAfter: mayLackAfter?.rawValue)
    }

    var notPrimary: NotAccepted { peers.otherPrimary.map(NotAccepted.notPrimary) ?? .noPrimary }
}

extension NotAccepted {
    /// The client's error for a Raft rejection; nil if the next primary may accept the request.
    init?(_ rejection: Rejection) {
        switch rejection {
        case .noQuorum: self = .noQuorum
        case .tooFewCopies(let available): self = .tooFewCopies(available: available)
        case .overloaded: self = .overloaded
        case .notLeader, .transferring, .noSuccessor, .transferTimedOut, .change, .promotion: return nil
        }
    }
}
