package import TandemAPI
import TandemRaft
import TandemReplica

// The `health` and `summary` of `/status`.
extension ReplicaStatus {
    /// - Parameters:
    ///   - reported: the verdict in the primary's latest replication request; nil if it had none.
    ///   - reachesPrimary: false if this node can't forward requests.
    package func verdict(reported: HealthVerdict? = nil, reachesPrimary: Bool = true) -> HealthVerdict {
        if let outage = ownOutage { return addingProblems(to: HealthVerdict(.unavailable, outage)) }
        if let joinOutage { return HealthVerdict(.unavailable, joinOutage) }
        guard let primary = leader?.id else {
            let needs = "\(quorumText), including one with the newest messages"
            return HealthVerdict(.unavailable, "no primary is known; an election needs \(needs)")
        }
        guard reachesPrimary, !members.contains(where: { $0.id == primary && $0.reachable == false }) else {
            return HealthVerdict(.unavailable, "\(nodeID) can't reach the primary, \(primary)")
        }
        guard role != .leader else { return addingProblems(to: verdictAsPrimary) }
        return addingProblems(to: reported ?? verdict(of: primary, currentCopies: dataMembers.count))
    }

    /// Why a node that follows a primary can't forward requests to it yet.
    package var joinOutage: String? {
        guard let primary = unlistedPrimary, catchUpGoal != nil else { return nil }
        return "\(nodeID) is still copying the log from the primary, \(primary); use another node"
    }

    /// What a primary reports to the other members. They take its silence for `ok`.
    var verdictForPeers: HealthVerdict? {
        guard role == .leader else { return nil }
        let verdict = verdict()
        return verdict.health == .ok ? nil : verdict
    }

    /// Set on the voters of a pair without a witness. A single node's summary says that it has the only copy, and a
    /// voter that has only a witness reports `degraded`.
    var faultToleranceNotice: Problem? {
        func isPair(_ voters: [Membership.Member]) -> Bool {
            voters.count == 2 && voters.allSatisfy { $0.kind == .voter }
        }
        let possibleVoters = [voters.map(\.member), formerMembership?.voters ?? []]
        guard kind == .voter, let pair = possibleVoters.first(where: isPair) else { return nil }
        let detail =
            "A write needs both voters, \(pair[0].id) and \(pair[1].id), so writes stop if either fails. Add a "
            + "third voter or a witness with tandem serve --join."
        return Problem(name: .noFaultTolerance, detail: detail)
    }

    private func addingProblems(to verdict: HealthVerdict) -> HealthVerdict {
        guard !problems.isEmpty else { return verdict }
        let names = problems.map { $0.name.rawValue + ($0.member.map { " (\($0))" } ?? "") }
        return verdict.addingWarning("\(nodeID) reports " + Set(names).sorted().joined(separator: ", "))
    }

    /// Why this node serves no writes, even if the rest of the cluster does.
    private var ownOutage: String? {
        if has(.notAMember) { return "\(nodeID) is not a member of the cluster" }
        if has(.promotedApart) || historyDiffers { return "the log of \(nodeID) has diverged from another member's" }
        if role == .forming, isRestarting { return "\(nodeID) is starting" }
        if role == .forming { return "\(nodeID) has not formed or joined a cluster yet" }
        return stall == nil ? nil : "\(nodeID) has stopped applying entries"
    }

    private var verdictAsPrimary: HealthVerdict {
        let isPrimary = "\(nodeID) is the primary"
        if diskFull || has(.diskFull) {
            return HealthVerdict(.unavailable, "\(isPrimary), but refuses messages because a member's disk is full")
        }
        let voters = voters
        guard voters.count(where: \.isWorking) >= quorum else {
            return HealthVerdict(.unavailable, "\(isPrimary), but has no quorum; a write needs \(quorumText)")
        }
        if awaitsFormat {
            return HealthVerdict(.unavailable, "\(isPrimary), but holds writes until \(quorumText) are upgraded")
        }
        if let availableCopies, availableCopies < copiesMin {
            return HealthVerdict(.unavailable, "\(isPrimary), but can't store the \(copiesMin) copies of --min-copies")
        }
        let ofCopies = verdict(of: nodeID, currentCopies: dataMembers.count(where: isCurrent))
        // A slow voter may delay no write now, but the election and the writes after a failure can depend on it.
        return voters.filter(\.hasSlowDisk).reduce(ofCopies) { $0.addingWarning("the disk of \($1.id) is slow") }
    }

    private func verdict(of primary: NodeID, currentCopies: Int) -> HealthVerdict {
        let total = dataMembers.count
        let verb = currentCopies == 1 ? "is" : "are"
        let copies = total == 1 ? "it has the only copy" : "\(currentCopies) of \(total) copies \(verb) current"
        return HealthVerdict(currentCopies == total ? .ok : .warning, "\(primary) is the primary; \(copies)")
    }

    private func isCurrent(_ member: Member) -> Bool {
        let isOutOfSync = problems.contains { $0.name == .degraded && $0.member == member.id }
        return member.isWorking && !isOutOfSync && !member.lacksOlderCommits
    }

    private func has(_ name: StatusProblemName) -> Bool { problems.contains { $0.name == name } }

    private var dataMembers: [Member] { members.filter { $0.kind != .witness } }
    private var voters: [Member] { members.filter { $0.kind != .learner } }
    private var quorum: Int { members.count { $0.kind != .learner } / 2 + 1 }
    private var quorumText: String { "\(quorum) of \(voters.count) voters" }
}

extension ReplicaStatus.Member {
    fileprivate var isWorking: Bool { reachable != false && isStalled != true }
}
