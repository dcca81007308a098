import Raft
import Replica
import Storage

// What an operator should know, as `/status` shows it.
extension ReplicaCore {
    func problems(_ status: RaftStatus) -> [ReplicaStatus.Problem] {
        var found: [ReplicaStatus.Problem] = []
        if let teller = status.removedBy {
            let detail = "This node was removed from the cluster while it was away, as \(teller) says."
            found.append(.init(name: .notAMember, detail: detail + Self.wayBack))
            return found
        }
        if context.isRemoved {
            found.append(.init(name: .notAMember, detail: "This node was removed from the cluster." + Self.wayBack))
            return found
        }
        if let claim = requests.claim {
            found.append(claim.problem(for: context.identity.id, at: context.settings.url))
            return found
        }
        if let divergence = status.divergence {
            found.append(.init(name: .promotedApart, detail: promotedApart(divergence, status)))
            return found
        }
        if let difference = status.historyDifference {
            found.append(.init(name: .historyDiffers, detail: historyDiffers(difference)))
            if difference.verdict != .open { return found }
        }
        for peer in status.peers where peer.historyDiffers && status.historyDifference == nil {
            found.append(.init(name: .historyDiffers, detail: hasStopped(peer.id), member: peer.id))
        }
        if status.leader == nil { found.append(.init(name: .noPrimary, detail: noPrimary)) }
        if let reason = disk.diskSpace.lacking {
            found.append(.init(name: .overloaded, detail: reason + " Writes resume by themselves."))
        } else if !disk.diskSpace.acceptsProposals
            || status.role == .leader && (!disk.hasSpaceForClients || hasRefusedForSpace)
        {
            found.append(
                .init(
                    name: .diskFull,
                    detail:
                        "The disk is full: make room, or keep messages for less long (tandem retention set). Reads go "
                        + "on, and writes resume by themselves."
                )
            )
        } else if disk.diskSpace.isNearlyUsed(by: context.directory.log.storedBytes) {
            let left = (disk.diskSpace.freeBytes ?? 0) >> 20
            found.append(
                .init(
                    name: .diskFilling,
                    detail:
                        "The disk will soon be full: \(left) MiB are left. Make room, or keep messages for less long "
                        + "(tandem retention set)."
                )
            )
        }
        if let problem = health.problem { found.append(problem) }
        if let problem = clockProblem { found.append(problem) }
        for peer in status.peers where peer.isOut {
            found.append(.init(name: .degraded, detail: degraded(without: peer), member: peer.id))
        }
        if let detail = mixedVersions { found.append(.init(name: .mixedVersions, detail: detail)) }
        if status.role == .leader, lacksBackup { found.append(.init(name: .degraded, detail: withoutBackup)) }
        for peer in status.peers where !peer.isAvailable {
            found.append(.init(name: .memberUnreachable, detail: unreachable(peer.id), member: peer.id))
        }
        return found
    }

    /// Whether a write was refused for lack of room in the last ten seconds.
    private var hasRefusedForSpace: Bool { disk.lastRefusal.map { context.now.since($0) < .seconds(10) } ?? false }

    /// Which member keeps the cluster from using what this release can do, or can't read what the cluster writes.
    private var mixedVersions: String? {
        let format = context.node.membership.format
        let older = peers.formats.filter {
            $0.value < context.settings.raft.reads && context.node.membership[$0.key] != nil
        }.keys
        guard context.node.role == .leader, !older.isEmpty else { return nil }
        let names = older.map(\.rawValue).sorted().joined(separator: ", ")
        guard format < context.settings.raft.reads else {
            return "Nodes with an earlier version of tandem can't read what this cluster writes, and hold none of it: "
                + "\(names). Start them with this version."
        }
        return "Nodes with an earlier version of tandem: \(names). New features are off until they run this "
            + "version too. "
            + "Until then, you can also go back to the earlier version."
    }

    /// The old directory would make this node the removed member again.
    private static let wayBack =
        " Stop it. To take it back in, empty its data directory and start it with --join and the URL of a member."

    private var noPrimary: String {
        let voters = context.node.membership.voters
        let silent = voters.compactMap { voter in whyUnreachable(voter.id).map { "\(voter.id) at \($0)" } }
        let reasons = silent.isEmpty ? "" : " No answer from " + silent.joined(separator: "; ") + "."
        let needed =
            "No primary is known: writes wait. It takes \(context.node.membership.quorum) of \(voters.count) voters "
            + "to elect one.\(reasons) If their addresses have changed, restart this node with --voter ID=URL for "
            + "each. If too few of them will ever come back, tandem promote lets one go on alone."
        guard voters.contains(where: { $0.kind == .witness }) else { return needed }
        let waits =
            needed + " If the one that was lost worked without its backup, it alone has the newest messages: the "
            + "cluster waits for it."
        guard context.isWitness else { return waits }
        return waits + " If a node was promoted meanwhile, this witness is no member any more: stop it, empty its data "
            + "directory, and start it with --join and --witness."
    }

    private func promotedApart(_ divergence: Divergence, _ status: RaftStatus) -> String {
        let (other, here) = (divergence.peer, context.identity.id)
        let choice =
            " Choose whose messages to keep. To keep \(other)'s, stop \(here), set its data directory aside, "
            + "restart \(other), remove \(here) there, and let it join empty. To keep those of \(here), do that the "
            + "other way round."
        if let last = divergence.holding {
            return "\(other) was promoted, and may lack messages that were acknowledged: it went on alone after id "
                + "\(divergence.epoch.fork), and this node has others up to \(last)." + choice
        }
        guard divergence.epoch.number == status.epoch.number else {
            return "\(other) is in epoch \(divergence.epoch.number), which does not go on from this node's, "
                + "\(status.epoch.number): it was promoted without this node more than once." + choice
        }
        return "\(here) and \(other) were both promoted, each without the other. Both have stopped." + choice
    }

    private func degraded(without backup: RaftStatus.Peer) -> String {
        let held = backup.match == .zero ? "" : " It is known to hold everything up to \(backup.match)."
        return
            "Backup \(backup.id) is out: this node alone has the newest messages, and acknowledges more with copies=1, "
            + "but for those that must have two (--min-copies). If this node is lost now, the cluster waits for it. "
            + "Bring \(backup.id) back, or make room on its disk if that is full: it catches up by itself." + held
    }

    /// Whether a voter was removed from the pair beside a witness, and none has taken its place yet.
    var lacksBackup: Bool {
        let voters = context.node.membership.voters
        return voters.count == 2 && voters.contains { $0.kind == .witness }
    }

    private var withoutBackup: String {
        let only = "Beside its witness the cluster has one voter: messages are acknowledged with copies=1. "
        let learner = context.node.membership.members.first { $0.kind == .learner }
        guard let learner else { return only + "Start another node with --join." }
        return only + "\(learner.id) becomes the second once it has caught up; if it was made a learner by hand, "
            + "tandem member promote \(learner.id) makes it a voter again."
    }

    private func unreachable(_ peer: NodeID) -> String {
        let reason = whyUnreachable(peer).map { " at \($0)" } ?? ""
        return switch context.node.membership[peer]?.kind {
        case .witness: "The witness \(peer) does not answer\(reason). Until it does, losing a voter stops the cluster."
        case .voter, .learner, nil: "\(peer) does not answer\(reason). Until it does, one copy fewer is kept."
        }
    }

    /// Why a member does not answer, for people: where it was looked for, and what happened.
    private func whyUnreachable(_ member: NodeID) -> String? {
        peers.channels[member]?.route.failure.map { "\($0.url): \($0.reason)" }
    }
}
