import TandemAPI
import TandemRaft
import TandemReplica
import TandemStorage

// The problems of `/status` about disk space.
extension ReplicaCore {
    func spaceProblem(as role: RaftElection.Role) -> ReplicaStatus.Problem? {
        inodeProblem(as: role) ?? diskProblem(as: role)
    }

    private func inodeProblem(as role: RaftElection.Role) -> ReplicaStatus.Problem? {
        guard disk.diskSpace.lacksInodes else { return nil }
        let detail =
            "The disk has no inodes left (see df -i), so the log can't grow. Delete other programs' files from it. "
            + "Reads still work, and writes resume automatically."
        return .init(name: diskProblem(as: role)?.name ?? .diskFilling, detail: detail)
    }

    private func diskProblem(as role: RaftElection.Role) -> ReplicaStatus.Problem? {
        if let reason = disk.diskSpace.lacking {
            return .init(name: .overloaded, detail: reason + " Writes resume automatically.")
        }
        let remedy = "Free disk space, or see what uses it (tandem retention usage) and lower its limits."
        if !disk.diskSpace.acceptsProposals || (role == .leader && disk.isRefusingWrites) {
            let others = role == .leader ? disk.fullVoters.map(\.rawValue).joined(separator: " and ") : ""
            let subject = others.isEmpty ? "The disk" : "The disk of \(others), which writes need,"
            var detail = "\(subject) is full. \(remedy) Reads still work, and writes resume automatically."
            if role == .leader, others.isEmpty, disk.missingBytes(on: context.identity.id) > 0 {
                detail += " About \(missingSpace(on: context.identity.id)) are missing."
            }
            let canDegrade = !others.isEmpty && context.node.commitsNeedBackup && context.settings.copiesMin < 2
            if canDegrade { detail += " To write with one copy meanwhile, stop \(others)." }
            return .init(name: .diskFull, detail: detail)
        }
        let left = (disk.diskSpace.freeBytes ?? 0) >> 20
        if disk.diskSpace.isNearlyUsed(by: context.directory.log.storedBytes) {
            return .init(name: .diskFilling, detail: "The disk is almost full: \(left) MiB left. \(remedy)")
        }
        // A witness stores no messages, so no write needs a reserve on its disk.
        guard disk.isShortOfSpaceLocally, !context.isWitness else { return nil }
        let detail = "The disk is almost full: \(left) MiB left, including the reserve for compaction. \(remedy)"
        return .init(name: .diskFilling, detail: detail, isEarlyWarning: true)
    }

    /// The primary says how much space is missing on a voter that stops writes, or that is the backup of its pair.
    func missingSpaceProblem(of peer: RaftStatus.Peer) -> ReplicaStatus.Problem? {
        let countsAsDown = peer.id == context.node.pairBackup && disk.isBackupOutOfSpace
        let lacksSpace = countsAsDown || disk.isFullBackupOfPair(peer.id) || disk.fullVoters.contains(peer.id)
        guard peer.isAvailable, lacksSpace else { return nil }
        let detail =
            "Node \(peer.id) has too little disk space. Free about \(missingSpace(on: peer.id)) on \(peer.id), or "
            + "replace that node. If its disk has free space, see its own /status."
        return .init(name: .diskFilling, detail: detail, member: peer.id)
    }

    private func missingSpace(on member: NodeID) -> String { "\((disk.missingBytes(on: member) >> 20) + 1) MiB" }
}
