import TandemRaft
import TandemReplica

// Checks leadership transfers.
extension Oracle {
    /// C13: leadership is transferred only to a data-holding voter, and only after it has caught up (dissertation
    /// §3.10).
    func checkSuccessor(_ peer: NodeID, of replica: SimulatedReplica) {
        // Tolerance: a target that has lost its disk need not have caught up, because the primary may not know that
        // yet.
        guard let member = replica.node.membership[peer], let successor = number(of: member),
            !records[successor].isForgotten
        else { return }
        let last = records[replica.machine.number].written.lastEntry
        if member.kind != .voter || !records[successor].stored.holds(last) {
            violation(
                .successorUnfit,
                "\(replica.machine.id) tells \(member.kind) \(peer) to take over, which has "
                    + "\(lastStored(on: successor)) on disk, not \(last)"
            )
        }
    }

    /// Checks the transfer outcome reported to the operator.
    func transferred(_ outcome: TransferOutcome, askedIn term: Term, by replica: SimulatedReplica) {
        switch outcome {
        case .transferred(let id):
            replica.world.statistics.transfers += 1
            let isSelf = id == replica.machine.id
            let hasLed = leaders.contains { isSelf ? $0.key >= term : $0.key > term && machines[$0.value].id == id }
            if !hasLed {
                blame(replica, .operatorMisled, "says that \(id) took over after term \(term)")
            }
        case .timedOut:
            if replica.node.term == term, leaders[term] != replica.machine.number {
                blame(replica, .operatorMisled, "says that it leads on in term \(term)")
            }
        case .notAccepted, .noSuccessor, .alreadyUnderWay: break
        }
    }
}
