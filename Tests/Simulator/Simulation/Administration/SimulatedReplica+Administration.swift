import TandemRaft
import TandemReplica

// Passes operators' requests to the replica, and returns its responses.
extension SimulatedReplica {
    func administer(_ call: AdministrationCall) {
        guard node.role == .leader else { return call.respond(.unavailable("not the primary")) }
        let isCommitted = node.status.membershipIndex <= node.commit
        switch call.update.step(from: node.membership.members, isCommitted: isCommitted) {
        case .unsettled: call.respond(.unavailable("a change is in progress"))
        case .rejected(let rejection):
            if call.update.isRemoval { oracle.reached(call.update, at: node.commit, by: self) }
            call.respond(.refused("\(rejection)"))
        case .done(let member):
            oracle.reached(call.update, at: node.commit, by: self)
            call.respond(.member(of: node.cluster, member.kind))
        case .change(let change, let member, _):
            let last = node.status.last
            changes.append(call)
            let completions = completions
            let number = changes.count - 1
            core.handle(.change(change) { completions.enqueue(.change(number, member.kind, $0)) })
            if node.status.last > last { call.entry = node.status.last }
        }
    }

    var otherPrimary: Int? {
        guard let leader = node.leader, leader != machine.id, let member = node.membership[leader] else { return nil }
        return world.machine(of: member.identity).number
    }

    func conclude(_ call: AdministrationCall, _ kind: Membership.Member.Kind, _ outcome: MembershipOutcome) {
        switch outcome {
        case .changed(let index):
            world.statistics.membershipChanges += 1
            oracle.changed(call, at: LogIndex(index), by: self)
            return call.respond(.member(of: node.cluster, kind))
        case .refused(.unsettled), .refused(.lagging), .notAccepted: call.respond(.unavailable("retry"))
        case .refused(let refusal):
            call.respond(.refused("\(refusal)"))
        }
        oracle.refused(call)
    }

    func transfer(to target: NodeID?) {
        openTransfers += 1
        let completions = completions
        let term = node.term
        core.handle(.transfer(to: target) { completions.enqueue(.transfer(askedIn: term, $0)) })
    }

    func promote(_ promotion: SimulatedPromotion) {
        guard world.mayPromote(promotion) else { return }
        promotions.append(promotion)
        let last = node.status.last
        let asked = Promotion(epoch: promotion.epoch, id: promotion.id, acceptsLoss: promotion.certain != nil)
        let completions = completions
        let number = promotions.count - 1
        core.handle(.promote(asked) { completions.enqueue(.promotion(number, $0)) })
        if node.status.last > last { promotion.entry = node.status.last }
    }

    func conclude(_ promotion: SimulatedPromotion, _ outcome: PromotionOutcome) {
        switch outcome {
        case .promoted:
            world.statistics.promotions += 1
            if promotion.certain != nil { world.statistics.promotionsWithLoss += 1 }
        case .refused(.mayLoseMessages(let last)) where promotion.policy == .acceptsLoss:
            promotion.certain = last
            world.retry(promotion)
        case .refused(.lacksCarries) where promotion.policy == .acceptsLoss:
            promotion.certain = .zero
            world.retry(promotion)
        case .refused(.leaderKnown), .refused(.tooSoon):
            world.retry(promotion)
        case .refused, .notAccepted: break
        }
        oracle.concluded(promotion, outcome, by: self)
    }
}
