import TandemRaft
import TandemReplica

// Problem descriptions for diverged logs.
extension ReplicaCore {
    func historyDiffers(_ difference: HistoryDifference) -> String {
        let here = context.identity.id
        let peer = difference.peer
        let entry = difference.entry
        let seen =
            "The logs of \(here) and \(peer) have diverged: entry \(entry.index) of term \(entry.term) has chain "
            + "value \(difference.here) on \(here) and \(difference.there) on \(peer). "
        switch difference.verdict {
        case .majority:
            return seen + "\(here) has stopped serving because its log differs from the majority's. " + takeBack(here)
        case .nobody:
            return seen + "Neither log has a majority, so both nodes have stopped serving. Run tandem doctor."
        case .open:
            return seen + "Neither node serves until enough voters are reachable to decide: start the missing voters. "
                + "If they can't decide, run tandem doctor."
        }
    }

    /// The primary's description of a peer that stopped because its log diverged.
    func hasStopped(_ peer: NodeID) -> String {
        "\(peer) has stopped serving because its log differs from the majority's. " + takeBack(peer)
    }

    private func takeBack(_ node: NodeID) -> String {
        "Move the data directory of \(node) aside and start that node with --join URL --rejoin."
    }
}
