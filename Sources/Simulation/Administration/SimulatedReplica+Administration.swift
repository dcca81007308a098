import Raft
import Replica

// Passes operators' requests to the replica, and its answers back.
extension SimulatedReplica {
    func administer(_ call: AdministrationCall) {
        guard node.role == .leader else { return world.answer(call, .notAccepted(primary: otherPrimary)) }
        // A membership that is in force but not committed may yet be cut off, so nobody can tell.
        guard node.status.membershipIndex <= node.commit else { return world.answer(call, .refused(isFinal: false)) }
        switch call.goal.step(in: node.membership, isNew: call.isNew) {
        case .done:
            oracle.reached(call.goal, by: self)
            world.answer(call, .done)
        case .refused: world.answer(call, .refused(isFinal: true))
        case .change(let change, let isLast):
            call.isLast = isLast
            let last = node.status.last
            changes.append(call)
            let (completions, number) = (completions, changes.count - 1)
            core.handle(.change(change) { completions.enqueue(.change(number, $0)) })
            if node.status.last > last { call.entry = node.status.last }
        }
    }

    private var otherPrimary: Int? {
        guard let leader = node.leader, leader != machine.id, let member = node.membership[leader] else { return nil }
        return world.machine(of: member.identity).number
    }

    func conclude(_ call: AdministrationCall, _ outcome: MembershipOutcome) {
        switch outcome {
        case .changed(let index):
            oracle.changed(call, at: LogIndex(index), by: self)
            world.answer(call, .changed(isLast: call.isLast))
        case .refused(.unsettled), .refused(.lagging):
            oracle.refused(call)
            world.answer(call, .refused(isFinal: false))
        case .refused:
            oracle.refused(call)
            world.answer(call, .refused(isFinal: true))
        case .notAccepted:
            oracle.refused(call)
            world.answer(call, .notAccepted(primary: otherPrimary))
        }
    }

    func transfer(to target: NodeID?) {
        openTransfers += 1
        let (completions, term) = (completions, node.term)
        core.handle(.transfer(to: target) { completions.enqueue(.transfer(askedIn: term, $0)) })
    }

    func promote(_ promotion: SimulatedPromotion) {
        guard world.mayPromote(promotion) else { return }
        promotions.append(promotion)
        let last = node.status.last
        let asked = Promotion(epoch: promotion.epoch, id: promotion.id, acceptsLoss: promotion.certain != nil)
        let (completions, number) = (completions, promotions.count - 1)
        core.handle(.promote(asked) { completions.enqueue(.promotion(number, $0)) })
        if node.status.last > last { promotion.entry = node.status.last }
    }

    func conclude(_ promotion: SimulatedPromotion, _ outcome: PromotionOutcome) {
        switch outcome {
        case .promoted:
            world.statistics.promotions += 1
            if promotion.certain != nil { world.statistics.promotionsWithLoss += 1 }
        case .refused(.mayLoseMessages(let last)) where promotion.care == .acceptsLoss:
            promotion.certain = last
            world.schedule(.promotion(promotion), in: .milliseconds(50))
        case .refused(.leaderKnown), .refused(.tooSoon):
            world.schedule(.promotion(promotion), in: .milliseconds(50))
        case .refused, .notAccepted: break
        }
        oracle.concluded(promotion, outcome, by: self)
    }
}
