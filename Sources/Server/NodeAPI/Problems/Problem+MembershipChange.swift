import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI

extension Problem {
    /// Names the unreachable voters if the cluster has a majority, which only the change would cost it.
    init(noQuorumToChange changed: NodeID, among members: [ReplicaStatus.Member]) {
        self.init(NotAccepted.noQuorum)
        let voters = members.filter { $0.kind != .learner }
        let hasMajority = voters.count { $0.reachable == true } > voters.count / 2
        let missing = voters.filter { $0.reachable == false && $0.id != changed }.map(\.id.rawValue)
        guard hasMajority, !missing.isEmpty else { return }
        detail =
            "Too few voters would be available after this change, because the primary can't reach "
            + "\(missing.joined(separator: " or ")). Start or remove each unreachable voter first."
    }

    /// The problem for a refused membership change.
    init(_ refusal: MembershipChange.Refusal) {
        switch refusal {
        case .unknownMember:
            self.init(.noSuchMember, "Member not found. See /members.")
        case .duplicateMember:
            self.init(.memberExists, "Another member uses this name, incarnation or URL.")
        case .wrongKind:
            self.init(.membershipRefused, "Only learners can be promoted, only voters demoted.")
        case .lastVoter:
            self.init(.membershipRefused, "This is the last voter that stores messages. Add another first.")
        case .witnessRules:
            self.init(
                .membershipRefused,
                "A cluster with a witness must have exactly two voters, and at most three nodes that store messages. "
                    + "To replace a voter, start the new node (tandem serve --join), then remove the old one. To "
                    + "change the number of voters, remove the witness first."
            )
        case .unsettled:
            self.init(.changeUnderWay, "An earlier membership or leader change is not committed yet. Retry shortly.")
        case .lagging(let node, let entries):
            self.init(.memberBehind, "\(node) lags by \(entries) entries or is unresponsive. Retry when it catches up.")
        }
    }
}
