import TandemRaft

// Split brain: two nodes were promoted independently, so both stop until an operator chooses one.
extension World {
    var acceptsLoss: Bool {
        scenario.faults.contains { if case .promote(_, .acceptsLoss) = $0.fault { true } else { false } }
    }

    /// Checks that both nodes detect the split brain once they can reach each other.
    func checkSplitBrain() {
        let newest = newestLines
        let unaware = machines.filter { machine in
            guard let replica = machine.replica else { return machine.isInUse && !machine.isLost }
            return newest.contains { $0.epoch == replica.node.epoch } && replica.node.divergence == nil
        }
        if unaware.isEmpty {
            statistics.promotedApart += 1
            isOver = true
        } else if now > apart + recoveryTimeout {
            oracle.violation(.noConvergence, "\(unaware.map(\.id)) know nothing of \(newest.map(\.epoch))")
        } else {
            schedule(.action(checkSplitBrain), in: .milliseconds(10))
        }
    }
}
