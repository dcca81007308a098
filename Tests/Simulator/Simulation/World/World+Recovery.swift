import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage

// Checks that a cluster that accepts writes again has recovered fully: each node has its intended role, or the primary
// reports what an operator must do first.
extension World {
    /// The first healthy node that lacks its role without such a report; nil if there is none.
    func findMissingRole() -> (rule: Violation.Rule, explanation: String)? {
        guard let primary = prevailingPrimary else { return (.roleMissing, "no node leads") }
        let status = primary.node.status
        for peer in status.peers {
            if let refusal = peer.voterRefusal { probe?.voterRefusals[peer.id] = refusal }
        }
        for machine in core.map({ machines[$0] }) where !awaitsOperator(machine) {
            guard let defect = defect(of: machine, seenIn: status) else { continue }
            return (.roleMissing, "\(machine.id) \(defect); the primary has \(status)")
        }
        return nil
    }

    /// The writes of a degraded pair can outgrow its backup's disk. An operator then adds the space that the primary
    /// asks for.
    func enlargeOutgrownBackup() {
        guard knobs.diskBytes > 0, let primary = prevailingPrimary,
            let backup = primary.node.pairBackup.map({ machine($0) }), let size = backup.diskBytes,
            primary.core.disk.isBackupOutOfSpace || primary.core.disk.isFullBackupOfPair(backup.id)
        else { return }
        // Tolerance: a pair without faults gets this help only if it continues degraded, because its backup has the
        // smaller disk.
        let hasSmallerDisk = size < primary.machine.diskBytes ?? .max
        guard !scenario.faults.isEmpty || (hasSmallerDisk && primary.node.status.isDegraded) else { return }
        trace("the operator enlarges the disk of \(backup.id)")
        backup.disk.setCapacity(max(size, backup.disk.usedBytes) + primary.core.disk.missingBytes(on: backup.id))
    }

    /// Ignores a leader of a superseded epoch, which continues on the other side of a promotion with loss.
    var prevailingPrimary: SimulatedReplica? {
        let line = prevailing
        let leaders = machines.filter { !$0.isForCopies && oracle(of: $0) === line }.compactMap(\.replica)
        return leaders.filter(\.node.isLeaderReady).max { $0.node.term < $1.node.term }
    }

    private func defect(of machine: Machine, seenIn status: RaftStatus) -> String? {
        let membership = prevailing.committed.membership
        // Tolerance: a new node need not get its role if its name or role does not fit the membership, because the
        // primary refuses its request.
        guard membership.recognizes(machine.identity) else { return canBeAdmitted(machine) ? "is not admitted" : nil }
        guard let peer = status.peers.first(where: { $0.id == machine.id }) else { return nil }
        if peer.isOut { return "is out of sync" }
        guard awaitsVote(machine), !isLearnerExplained(peer.id) else { return nil }
        return "remains a learner"
    }

    /// Whether the node has never been a member, and its name, address and role fit the membership.
    private func canBeAdmitted(_ machine: Machine) -> Bool {
        guard let request = machine.joining, roles(of: machine).isEmpty, !removals.contains(machine.incarnation) else {
            return false
        }
        var membership: Membership? = prevailing.committed.membership
        if request.replacesSameName, let namesake = membership?[machine.id], isDiskLost(of: namesake) {
            membership = try? membership?.changed(by: .remove(machine.id))
        }
        let change = MembershipChange.add(machine.member(request.kind == .witness ? .witness : .learner))
        return (try? membership?.changed(by: change)) != nil
    }

    private func isDiskLost(of member: Membership.Member) -> Bool {
        oracle.number(of: member).map { machines[$0].isLost } ?? false
    }

    /// Whether a voter has lost its disk, and the witness has a longer log than each one that is left. Only a forced
    /// promotion can then restore service.
    var isWitnessAheadOfSurvivors: Bool {
        let voters = machines.filter { $0.isInUse && $0.kind != .witness }
        guard machines.contains(where: { $0.isLost && $0.kind != .witness }) else { return false }
        let survivors = voters.filter { voter in
            !voter.isLost && oracle.records[voter.number].stored.membership[voter.id]?.kind == .voter
        }
        return machines.contains { witness in
            witness.kind == .witness && !witness.isLost
                && survivors.allSatisfy { oracle.lastStored(on: $0.number) < oracle.lastStored(on: witness.number) }
        }
    }

    /// Whether the node is a learner only because it is still joining, or because another node was promoted.
    private func awaitsVote(_ machine: Machine) -> Bool {
        let isJoining = machine.joining?.kind == .voter && !roles(of: machine).contains(.voter)
        return isJoining || prevailing.committed.membership.returning.contains(machine.id)
    }

    /// Whether the primary reports a reason that is true, and that only an operator can remove.
    private func isLearnerExplained(_ learner: NodeID) -> Bool {
        let refusal = probe?.voterRefusals[learner]
        let membership = prevailing.committed.membership
        guard let next = try? membership.changed(by: .makeVoter(learner)) else { return refusal == .witnessRules }
        // A vote that needs no larger quorum only adds fault tolerance, so an absent voter must not delay it.
        guard next.quorum > membership.quorum, case .lagging(let name, _) = refusal,
            let voter = membership.voters.first(where: { $0.id == name }).map({ machine(of: $0.identity) })
        else { return false }
        return !core.contains(voter.number) || awaitsOperator(voter)
    }

    /// Every role that the committed log has given the node.
    func roles(of machine: Machine) -> [Membership.Member.Kind] {
        let memberships = prevailing.committed.memberships.map(\.membership)
        return memberships.filter { $0.recognizes(machine.identity) }.compactMap { $0[machine.id]?.kind }
    }

    /// Whether the node has stopped, and reports why: it would have to truncate possibly acknowledged entries, has
    /// missed more than one promotion, or can't repair its log.
    func awaitsOperator(_ machine: Machine) -> Bool {
        machine.replica?.node.divergence != nil || isBeyondRepair(machine)
    }

    /// Whether the machine has corrupt entries, and the others trimmed past the end of its log while it was down. An
    /// operator must restart it with an empty directory.
    private func isBeyondRepair(_ machine: Machine) -> Bool {
        guard knobs.compacts, machine.replica == nil, let scrubber = machine.scrubber, !scrubber.isIntact else {
            return false
        }
        let last = scrubber.directory.log.summary.last.index
        let members = prevailing.committed.membership
        let others = machines.filter { other in
            other.number != machine.number && other.kind != .witness && members.recognizes(other.identity)
        }
        return others.allSatisfy { $0.scrubber.map { $0.directory.log.summary.base.index > last } ?? true }
    }
}
