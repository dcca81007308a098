import TandemRaft

/// An operator's request to force-promote a node.
final class SimulatedPromotion {
    let machine: Int
    /// The epoch that the operator saw.
    let epoch: UInt64
    let id: UInt64
    let policy: PromotionPolicy
    var attempts = 0
    /// The last index that the node reported as safe. The operator accepts the loss of later entries. Nil if the node
    /// reported no loss.
    var certain: LogIndex?
    /// The entry that the node appended for the promotion.
    var entry: EntryID?

    static let attemptsMax = 100

    init(machine: Int, epoch: UInt64, id: UInt64, policy: PromotionPolicy) {
        self.machine = machine
        self.epoch = epoch
        self.id = id
        self.policy = policy
    }

    /// Whether the epoch is this promotion's. After a loss, it has only the lower half of the ID.
    func began(_ epoch: Epoch) -> Bool { UInt32(truncatingIfNeeded: epoch.id) == UInt32(truncatingIfNeeded: id) }
}

// Quorum loss: an operator force-promotes a node if it has all entries, or if the operator accepts losing some.
extension World {
    func beginPromotion(of machine: Machine, _ policy: PromotionPolicy) {
        guard let epoch = machine.replica?.node.epoch.number else { return }
        let id = seeds.value(.administration, machine.number, Int(now.nanoseconds / 1000))
        pursue(SimulatedPromotion(machine: machine.number, epoch: epoch, id: id, policy: policy))
    }

    /// Whether the operator may promote this node. Operators remember earlier promotions, and never promote a node that
    /// may have been removed, because it could lack acknowledged writes.
    func mayPromote(_ promotion: SimulatedPromotion) -> Bool {
        let identity = machines[promotion.machine].identity
        return (promotion.policy == .unaware || promotion.epoch >= oracle.newestEpoch)
            && !removals.contains(identity.incarnation)
    }

    func retry(_ promotion: SimulatedPromotion) { schedule(.action { self.pursue(promotion) }, in: .milliseconds(50)) }

    private func pursue(_ promotion: SimulatedPromotion) {
        let replica = machines[promotion.machine].replica
        promotion.attempts += 1
        guard probe == nil, core.isEmpty, promotion.attempts < SimulatedPromotion.attemptsMax else { return }
        guard mayPromote(promotion) else { return }
        guard let replica else { return retry(promotion) }
        replica.receive(.request { $0.promote(promotion) })
    }
}
